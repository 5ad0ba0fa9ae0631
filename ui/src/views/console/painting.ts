// Colour and size a result's nodes by a column or a property, such as a community and a rank.

import { PALETTE } from '../../graph/colours';
import { OTHERS, type GraphNode } from '../../graph/elements';
import type { Elements } from './requests';

type Nodes = Elements['nodes'];

/** One colour is left for all rarer values. */
const GROUPS_MAX = 9;
const [RADIUS_MIN, RADIUS_MAX] = [5, 18];

/** Return a node's values as text. A column hides a property of the same name. */
const valuesOf = ({ properties, columns }: Nodes[number]) =>
  new Map([...properties.map(([key, literal]) => [key, literal] as const), ...Object.entries(columns)]);

/** Return the names of the columns and properties, and those that hold numbers. */
export function choices(nodes: Nodes): { all: string[]; numeric: string[] } {
  const values = nodes.map(valuesOf);
  const all = [
    ...new Set([...nodes.flatMap(({ columns }) => Object.keys(columns)), ...values.flatMap((one) => [...one.keys()])]),
  ];
  return { all, numeric: all.filter((key) => values.some((one) => Number.isFinite(Number(one.get(key))))) };
}

/** Group the nodes by one value, and let the area of their circles grow with another. An empty name changes nothing. */
export function painted(nodes: Nodes, colourBy: string, sizeBy: string): GraphNode[] {
  const values = nodes.map(valuesOf);
  const groups = values.map((one) => one.get(colourBy));
  const counts = new Map<string, number>();
  for (const group of groups) if (group !== undefined) counts.set(group, (counts.get(group) ?? 0) + 1);
  const common = [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)!).slice(0, GROUPS_MAX);
  const sizes = values.map((one) => Number(one.get(sizeBy)));
  const [low, high] = [Math.min, Math.max].map((extreme) => extreme(...sizes.filter(Number.isFinite)));
  return nodes.map((node, i) => {
    const share = Number.isFinite(sizes[i]) && high > low ? (sizes[i] - low) / (high - low) : 0;
    return {
      ...node,
      group: !counts.size ? node.group : common.includes(groups[i]!) ? `${colourBy} ${groups[i]}` : OTHERS,
      colour: PALETTE[common.indexOf(groups[i]!)],
      radius: high >= low ? Math.sqrt(RADIUS_MIN ** 2 + share * (RADIUS_MAX ** 2 - RADIUS_MIN ** 2)) : undefined,
    };
  });
}

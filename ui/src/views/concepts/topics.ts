// What `topics` answers, and the graph that several answers make.

import type { Answer, Item } from '../../lib/api';
import type { GraphEdge, GraphNode } from '../../graph/layout';
import { count } from '../../lib/words';

/** The number of neighbours that one click adds. */
export const STEP = 9;

export const GROUPS = { entity: 'Person, place or thing', concept: 'Subject', word: 'Frequent word' };

/** In pixels, so that a circle's area follows its number of memories. */
export const radiusOf = (memories: number, most: number) => 5 + 13 * Math.sqrt(memories / most);

type Topic = Item<Topics['topics']>;

export type Topics = Answer<'topics'>;

/** Join the neighbourhoods of the opened topics. */
export function graphOf(opened: Topics[]): { nodes: GraphNode[]; edges: GraphEdge[] } {
  const shown = new Map<string, Topic>();
  const edges = new Map<string, GraphEdge>();
  for (const { centre, topics = [] } of opened) {
    if (!centre) continue;
    shown.set(centre.name, centre);
    for (const topic of topics) {
      const [from, to] = [centre.name, topic.name].sort();
      shown.set(topic.name, topic);
      edges.set(JSON.stringify([from, to]), { from, to, width: Math.min(4, Math.sqrt(topic.shared)) });
    }
  }
  const most = Math.max(1, ...[...shown.values()].map(({ memories }) => memories));
  const nodes = [...shown.values()].map(({ name, kind, memories }) => ({
    id: name,
    label: name,
    description: `${name}, ${count(memories, 'memory', 'memories')}`,
    radius: radiusOf(memories, most),
    group: kind === 'entity' ? GROUPS.entity : GROUPS.concept,
  }));
  return { nodes, edges: [...edges.values()] };
}

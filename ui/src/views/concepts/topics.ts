// What `topics` answers, and the graph that several answers make.

import { PALETTE } from '../../graph/colours';
import { pairOf, type GraphEdge, type GraphNode } from '../../graph/elements';
import { call, type Answer, type Item } from '../../lib/api';
import { count } from '../../lib/words';

/** The number of neighbours that one click adds. */
export const STEP = 9;

const GROUPS: Record<string, string> = { person: 'Person', entity: 'Name', concept: 'Tag', name: 'Name', word: 'Word' };
/** These groups are not labels, so they neither take colours from the console nor get its less distinct ones. */
const COLOURS = new Map([...new Set(Object.values(GROUPS))].map((group, place) => [group, PALETTE[place]]));
const LOWER_CASE_WORD = /(^| )\p{Ll}/u;

/** Imports store the titles of notes as entities, so only an entity that is written as a name is called one. */
const groupOf = (kind: string, name: string) =>
  kind === 'entity' && LOWER_CASE_WORD.test(name) ? GROUPS.concept : GROUPS[kind];

export type Topics = Answer<'topics'>;
type Topic = Item<Topics['topics']>;

export const askTopics = (inputs: object) => call('topics', { ...inputs, mentions: true });

/** Draw a map, or join the neighbourhoods of the opened topics. */
export function graphOf(answers: Topics[]): { nodes: GraphNode[]; edges: GraphEdge[] } {
  // Two answers can spell a word differently. The first spelling stays.
  const shown = new Map<string, Topic>();
  const edges = new Map<string, GraphEdge>();

  function add(topic: Topic): string {
    const key = topic.name.toLowerCase();
    const { name, kind } = shown.get(key) ?? topic;
    shown.set(key, { ...topic, name, kind });
    return name;
  }
  function join(from: string, to: string, shared: number) {
    const id = pairOf({ from, to });
    const description = `${from} and ${to}, ${count(shared, 'memory', 'memories')} in common`;
    edges.set(id, { id, from, to, description, width: Math.min(3, 1 + Math.log10(shared)) });
  }

  for (const { centre, topics = [], links = [] } of answers) {
    const hub = centre && add(centre);
    const names = topics.map(add);
    if (hub) topics.forEach(({ shared }, place) => join(hub, names[place], shared));
    else links.forEach(({ first, second, shared }) => join(names[first], names[second], shared));
  }
  const most = Math.max(1, ...[...shown.values()].map(({ memories }) => memories));
  const nodes = [...shown.values()].map(({ name, kind, memories }) => ({
    id: name,
    label: name,
    description: `${name}, ${count(memories, 'memory', 'memories')}`,
    radius: 5 + 15 * Math.sqrt(memories / most),
    group: groupOf(kind, name),
    colour: COLOURS.get(groupOf(kind, name)),
  }));
  return { nodes, edges: [...edges.values()] };
}

// Find the relationships among nodes that a statement returned.

import { results, type Elements } from './requests';

export interface Connections {
  edges: Elements['edges'];
  /** How many there are. `edges` has the first ones. */
  total: number;
}

const AMONG = 'MATCH (a)-[r]->(b) WHERE id(a) IN $ids AND id(b) IN $ids AND NOT id(r) IN $known';
const SCRIPT = `${AMONG} RETURN count(r); ${AMONG} RETURN id(r), id(a), id(b), type(r) LIMIT $limit`;

/** Whether a statement's nodes may be those of another database or time, whose relationships are not today's. */
export const mayReadElsewhere = (statement: string) => /\b(USE|AS\s+OF)\s/i.test(statement);

/** Return up to `limit` relationships among the nodes `ids`, other than those that are `known`. */
export async function connect(ids: string[], known: string[], limit: number, signal: AbortSignal) {
  const parameters = `{"ids": [${ids}], "known": [${known}], "limit": ${limit}}`;
  const [counted, listed] = await results({ text: SCRIPT, parameters }, signal);
  const edges = (listed.rows as string[][]).map(([id, from, to, label]) => ({ id, from, to, label }));
  return { edges, total: Number(counted.rows[0][0]) } satisfies Connections;
}

// Find the relationships among nodes that a statement returned.

import { results, type Elements } from './requests';

export interface Connections {
  edges: Elements['edges'];
  /** How many there are. `edges` has the first ones. */
  total: number;
}

/** As many as the server sends of a result. */
const EDGES_MAX = 3_000;
const AMONG = 'MATCH (a)-[r]->(b) WHERE id(a) IN $ids AND id(b) IN $ids AND NOT id(r) IN $known';
const SCRIPT = `${AMONG} RETURN count(r); ${AMONG} RETURN r LIMIT $limit`;

/** Whether a statement's nodes may be those of another database or time, whose relationships are not today's. */
export const mayReadElsewhere = (statement: string) => /\b(USE|AS\s+OF)\s/i.test(statement);

/** Return the relationships among a result's nodes that the result lacks, as far as the picture has room. */
export async function connect({ nodes, edges }: Elements, signal: AbortSignal): Promise<Connections> {
  const [ids, known] = [nodes, edges].map((elements) => elements.map(({ id }) => id));
  const parameters = `{"ids": [${ids}], "known": [${known}], "limit": ${EDGES_MAX - edges.length}}`;
  const [counted, listed] = await results({ text: SCRIPT, parameters }, signal);
  return { edges: listed.graph.edges, total: Number(counted.rows[0][0]) };
}

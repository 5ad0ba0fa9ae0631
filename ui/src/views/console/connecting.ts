// Read what a result's rows lack: the endpoints of its relationships, and the relationships among its nodes.

import { isStored, readFrom, type Elements, type Result } from './requests';

export interface Connections {
  edges: Elements['edges'];
  /** How many there are. `edges` has the first ones. */
  total: number;
}

/** As many as the server sends of a result. */
const EDGES_MAX = 3_000;
const AMONG = 'MATCH (a)-[r]->(b) WHERE id(a) IN $ids AND id(b) IN $ids AND NOT id(r) IN $known';
const SCRIPT = `${AMONG} RETURN count(r); ${AMONG} RETURN r LIMIT $limit`;
const NODES = 'MATCH (n) WHERE id(n) IN $ids RETURN n';

const idsOf = (elements: { id: string }[]) => `[${elements.filter(isStored).map(({ id }) => id)}]`;

/** Return the relationships among a result's nodes that the result lacks, as far as the picture has room. */
export async function connect({ graph: { nodes, edges }, source }: Result, signal: AbortSignal): Promise<Connections> {
  const parameters = `{"ids": ${idsOf(nodes)}, "known": ${idsOf(edges)}, "limit": ${EDGES_MAX - edges.length}}`;
  const [counted, listed] = await readFrom(source, { text: SCRIPT, parameters }, signal);
  return { edges: listed.graph.edges, total: Number(counted.rows[0][0]) };
}

/** Return the nodes of which a result has only the ids, with their labels and properties. */
export async function readEndpoints({ graph, source }: Result, signal: AbortSignal): Promise<Elements['nodes']> {
  const parameters = `{"ids": ${idsOf(graph.nodes.filter((node) => node.is_endpoint))}}`;
  const [found] = await readFrom(source, { text: NODES, parameters }, signal);
  return found.graph.nodes;
}

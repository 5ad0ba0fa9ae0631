// What is drawn of a result: its own elements, the relationships among them, and the neighbours that the user opened.

import { SvelteMap, SvelteSet } from 'svelte/reactivity';
import { touches } from '../../graph/elements';
import type { Connections } from './connecting';
import { isStored, readFrom, type Elements, type Result, type Source } from './requests';

/** Relationships that one expansion adds. */
const STEP = 25;
/** Leaves room to expand the largest result that the server sends. */
const NODES_MAX = 1_500;
const KINDS = `
  MATCH (n) WHERE id(n) = $id OPTIONAL MATCH (n)-[r]-()
  RETURN type(r) AS type, startNode(r) = n AS isOutgoing, count(r) AS total ORDER BY total DESC, type, isOutgoing`;
const NEIGHBOURS = `
  MATCH (n)-[r]-(m) WHERE id(n) = $id AND NOT id(r) IN $shown
    AND ($type IS NULL OR type(r) = $type AND (startNode(r) = n) = $isOutgoing)
  RETURN n, r, m LIMIT ${STEP}`;

/** A node's relationships of one type and direction. A loop counts as outgoing. */
export interface Kind {
  type: string;
  isOutgoing: boolean;
  total: number;
}

const distinct = <T extends { id: string }>(items: T[]) => [...new Map(items.map((item) => [item.id, item])).values()];

export class Exploration {
  connections = $state.raw<Connections>();
  /** The nodes of which the result has only the ids, once they are read. */
  endpoints = $state.raw<Elements['nodes']>();
  readonly hidden = new SvelteSet<string>();
  /** The relationships in the database, for the nodes that were chosen. */
  readonly kinds = new SvelteMap<string, Kind[]>();

  #result: Elements;
  /** All reads go there, since an id means another element in another database or at another time. */
  #source: Source;
  #expansions = $state.raw<(Elements & { by: string })[]>([]);

  constructor({ graph, source }: Result) {
    this.#result = graph;
    this.#source = source;
  }

  readonly nodes = $derived.by(() => {
    const own = distinct([...this.#result.nodes, ...(this.endpoints ?? [])]);
    const returned = new Map(own.map((node) => [node.id, node]));
    // Neighbours take the caption of the result's nodes with their labels.
    const groupKeys = new Map(own.map(({ group, key }) => [group, key]));
    return distinct([...own, ...this.#expansions.flatMap((part) => part.nodes)])
      .filter(({ id }) => !this.hidden.has(id))
      .map((node) => {
        const first = returned.get(node.id);
        return { ...node, columns: first?.columns ?? {}, key: first?.key ?? groupKeys.get(node.group) ?? node.key };
      });
  });

  readonly edges = $derived.by(() => {
    const all = [this.#result, this.connections, ...this.#expansions].flatMap((part) => part?.edges ?? []);
    return distinct(all).filter(({ from, to }) => !this.hidden.has(from) && !this.hidden.has(to));
  });

  /** Return the stored relationships of a node that are drawn. */
  edgesOf = (id: string) => this.edges.filter((edge) => touches(edge, id) && isStored(edge));
  edgesOfKind = (id: string, { type, isOutgoing }: Kind) =>
    this.edgesOf(id).filter(({ label, from }) => label === type && (from === id) === isOutgoing);
  isExpanded = (id: string) => this.#expansions.some(({ by }) => by === id);

  /** Return the neighbours that are drawn with no other node than this one. */
  leavesOf(id: string): string[] {
    const leaves = new Set(this.edges.filter((edge) => touches(edge, id)).flatMap(({ from, to }) => [from, to]));
    leaves.delete(id);
    for (const edge of this.edges) {
      if (touches(edge, id)) continue;
      leaves.delete(edge.from);
      leaves.delete(edge.to);
    }
    return [...leaves];
  }

  async countRelationships(id: string) {
    const [{ rows }] = await readFrom(this.#source, { text: KINDS, parameters: `{"id": ${id}}` });
    if (!rows.length) throw new Error('This node no longer exists.');
    const kinds = rows.map(([type, side, total]) => ({
      type: type!,
      isOutgoing: side === 'true',
      total: Number(total),
    }));
    this.kinds.set(
      id,
      kinds.filter(({ total }) => total),
    );
  }

  /** Add some of a node's relationships, of one kind or of any. */
  async expand(id: string, kind?: Kind) {
    if (this.nodes.length >= NODES_MAX) throw new Error('The picture is full. Hide something to see more.');
    const shown = this.edgesOf(id).map((edge) => edge.id);
    const only = `"type": ${JSON.stringify(kind?.type ?? null)}, "isOutgoing": ${kind?.isOutgoing ?? null}`;
    const parameters = `{"id": ${id}, "shown": [${shown}], ${only}}`;
    const [{ graph }] = await readFrom(this.#source, { text: NEIGHBOURS, parameters });
    for (const node of graph.nodes) this.hidden.delete(node.id);
    if (graph.edges.length) this.#expansions = [...this.#expansions, { ...graph, by: id }];
  }

  /** Remove what a node has opened, and what was opened from there. */
  collapse(id: string) {
    const others = this.#expansions.filter(({ by }) => by !== id);
    const reached = new Set(this.#result.nodes.map((node) => node.id));
    // A loop over a set also visits the items that are added meanwhile.
    for (const opener of reached) {
      const opened = others.filter(({ by }) => by === opener).flatMap((part) => part.nodes);
      for (const node of opened) reached.add(node.id);
    }
    this.#expansions = others.filter(({ by }) => reached.has(by));
  }

  hide(ids: string[]) {
    for (const id of ids) this.hidden.add(id);
  }
}

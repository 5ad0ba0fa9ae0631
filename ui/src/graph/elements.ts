/** What `Graph.svelte` draws. */

export interface GraphNode {
  id: string;
  label: string;
  /** For screen readers and the tooltip; the label by default. */
  description?: string;
  /** In pixels. By default it grows with the number of edges. */
  radius?: number;
  /** Nodes of a group share a colour, which the legend names. */
  group?: string;
  /** For a group that exists only in this drawing. Other groups keep one colour in all drawings. */
  colour?: string;
}

/** The group of the nodes whose values are too rare for a colour of their own. */
export const OTHERS = 'Others';

export interface GraphEdge {
  /** Needed to show the edge as chosen. */
  id?: string;
  from: string;
  to: string;
  label?: string;
  /** For screen readers and the tooltip; the labels of the edge and its endpoints by default. */
  description?: string;
  /** In pixels. */
  width?: number;
}

export interface Point {
  x: number;
  y: number;
}

export interface Size {
  width: number;
  height: number;
}

/** Return a key that all edges between the same two nodes share, whatever their direction. */
export const pairOf = ({ from, to }: GraphEdge) => JSON.stringify([from, to].sort());

export const touches = ({ from, to }: GraphEdge, id?: string) => from === id || to === id;

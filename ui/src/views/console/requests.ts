// The console's requests, which server/http/console.py answers.

import type { GraphEdge, GraphNode } from '../../graph/elements';
import { post } from '../../lib/api';
import { saveFile } from '../../lib/files';

export interface Query {
  text: string;
  parameters: string;
  mode?: 'EXPLAIN' | 'PROFILE';
}

export interface Place {
  from: number;
  to: number;
  line: number;
}

export interface Problem {
  severity: 'error' | 'warning' | 'info';
  message: string;
  place?: Place | null;
}

/** The string properties, without quotes and escapes. */
export type Texts = [key: string, text: string][];

export interface Elements {
  nodes: (GraphNode & {
    group: string;
    /** The property that the label shows. */
    key: string | null;
    properties: [key: string, literal: string, caption: string][];
    texts: Texts;
    /** The numbers of the first row whose first node it is. */
    columns: Record<string, string>;
  })[];
  edges: (GraphEdge & { id: string; properties: [key: string, literal: string][]; texts: Texts })[];
  /** How many rows were searched for elements. */
  rows: number;
  /** The elements in those rows. `nodes` and `edges` have the first ones. */
  total_nodes: number;
  total_edges: number;
  /** Whether a long list was cut, whose further elements are not counted. */
  is_clipped: boolean;
}

export interface Operator {
  operator: string;
  details: string;
  depth: number;
  rows_estimated?: number | null;
  rows?: number;
  time_ms?: number;
  children: Operator[];
}

export interface Rows {
  /** `ranks` has each row's place in the order of that column. Without it, the column cannot be sorted. */
  columns: { name: string; numeric: boolean; ranks?: number[] }[];
  /** The first rows; the summary counts all. */
  rows: (string | null)[][];
}

export interface Result extends Rows {
  /** The statement. */
  text: string;
  /** The same rows with a column for each property, if a column holds nodes or relationships. */
  by_property: Rows | null;
  graph: Elements;
  summary: {
    query_type: string;
    rows: number;
    time_ms: number;
    counters: Record<string, number>;
    plan_tree?: Operator;
  };
}

/** Whether a result is best shown as a graph. A single node is easier to read in the table. */
export const isGraph = ({ graph }: Result) => graph.edges.length > 0 || graph.nodes.length > 1;

export interface Names {
  labels: [string, number][];
  types: [string, number][];
  keys: string[];
  keywords: string[];
}

interface Diagram {
  /** `written` is the name as a statement writes it. */
  labels: { name: string; written: string; total: number; properties: [key: string, types: string][] }[];
  edges: GraphEdge[];
  partial: boolean;
}

const action =
  <Answer>(name: string) =>
  async (query?: Query, signal?: AbortSignal): Promise<Answer> =>
    JSON.parse(await post(`console/${name}`, JSON.stringify(query ?? {}), signal));

export const run = action<{ results: Result[]; problems: Problem[] }>('run');
export const complete = action<{ from: number; words: string[] }>('complete');
export const diagram = action<Diagram>('diagram');
export const schema = action<Names>('schema');

/** Run a script like `run`, but throw if a statement fails. */
export async function results(query: Query, signal?: AbortSignal): Promise<Result[]> {
  const answer = await run(query, signal);
  const error = answer.problems.find(({ severity }) => severity === 'error');
  if (error) throw new Error(error.message);
  return answer.results;
}

/** Run a reading statement again, and download all its rows. */
export async function download(query: Query, format: string): Promise<void> {
  const text = await post(`console/${format}`, JSON.stringify(query));
  const mark = format === 'csv' ? '\ufeff' : ''; // spreadsheets recognise UTF-8 by it
  saveFile(`result.${format}`, mark + text);
}

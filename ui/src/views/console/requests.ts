// The console's requests, which server/http/console.py answers.

import type { GraphEdge, GraphNode } from '../../graph/elements';
import { databasePath } from '../../lib/account';
import { post, send } from '../../lib/api';
import { saveFile } from '../../lib/files';

export interface Query {
  text: string;
  parameters: string;
  mode?: 'EXPLAIN' | 'PROFILE';
  /** A random name, by which `cancel` finds the script. */
  id?: string;
}

/** What a statement has read. */
export interface Source {
  /** The name in its USE, or null for the page's database. */
  database: string | null;
  /** The log position of its AS OF, or null for the present. */
  as_of: number | null;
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
    /** Whether the result has only its id, as the endpoint of a relationship. */
    is_endpoint: boolean;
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

/** Whether an element is in the database. A virtual one, as from `db.schema.visualization()`, has a negative id. */
export const isStored = ({ id }: { id: string }) => !id.startsWith('-');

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
  source: Source;
  /** Whether it was only planned. */
  is_explained: boolean;
  has_written: boolean;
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

/** What has become of a script. */
export interface Outcome {
  /** Those of the statements that finished, which are the first ones. */
  results: Result[];
  problems: Problem[];
  /** How many the script has. */
  statements: number;
  /** Also true if a statement has failed after some batches, or with an unknown outcome. */
  may_have_written: boolean;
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

export const run = action<Outcome>('run');
export const complete = action<{ from: number; words: string[] }>('complete');
export const diagram = action<Diagram>('diagram');
export const schema = action<Names>('schema');

/** Stop a script, whose answer then tells how far it got. Return false if the server could not be told. */
export const cancel = (id: string): Promise<boolean> =>
  send(`api/console/run?id=${id}`, { method: 'DELETE' }).then(JSON.parse, () => false);

/** Return a script's results, or throw if a statement has failed. */
export function resultsOf({ results, problems }: Outcome): Result[] {
  const error = problems.find(({ severity }) => severity === 'error');
  if (error) throw new Error(error.message);
  return results;
}

/** Run a script on the database and the state that an earlier statement has read. Throws if a statement fails. */
export async function readFrom({ database, as_of }: Source, query: Query, signal?: AbortSignal): Promise<Result[]> {
  const root = database === null ? '' : databasePath(database);
  const url = `${root}api/console/run${as_of === null ? '' : `?as_of=${as_of}`}`;
  return resultsOf(JSON.parse(await send(url, { method: 'POST', body: JSON.stringify(query), signal })));
}

/** Run a reading statement again, and download all its rows. */
export async function download(query: Query & { by_property: boolean }, format: string, signal: AbortSignal) {
  const text = await post(`console/${format}`, JSON.stringify(query), signal);
  const mark = format === 'csv' ? '\ufeff' : ''; // spreadsheets recognise UTF-8 by it
  saveFile(`result.${format}`, mark + text);
}

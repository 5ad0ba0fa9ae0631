// The audit trail: reading it, wording it and saving it.

import { call, type Answer, type Item } from '../../lib/api';
import { who } from '../../lib/captions';
import { saveFile } from '../../lib/files';
import { count, quote } from '../../lib/words';
import { withoutHeading } from '../memories/memory';

type Logged = Item<Answer<'activity'>['entries']>;
type Question = NonNullable<Logged['question']>;
type Change = NonNullable<Logged['change']>;
export type Mentioned = Item<Question['memories']>;

/** A question or a change. */
export type Entry = Pick<Logged, 'kind'> & (Question | Change) & Partial<Question & Change>;

/** Read up to `limit` entries. One request scans only part of the log, so this sends up to `requests`. */
export async function read(filters: object, cursor: string | undefined, limit: number, requests: number) {
  const entries: Entry[] = [];
  let page: Answer<'activity'>, memql;
  do {
    page = await call('activity', { ...filters, cursor, limit: Math.min(limit - entries.length, 200) });
    for (const { kind, question, change } of page.entries ?? []) entries.push({ kind, ...(question ?? change)! });
    memql ??= page.memql;
    cursor = page.next;
  } while (cursor && entries.length < limit && --requests);
  return { ...page, entries, memql };
}

const BY_OPERATION = new Map(
  Object.entries({
    remind: 'was reminded',
    briefing: 'was briefed',
    move: 'moved',
    share: 'shared',
    renameProject: 'renamed the project of',
    joinNames: 'joined names',
    splitName: 'split a name',
    query: 'queried',
    resource: 'read',
    recent: 'listed the latest',
    statistics: 'counted',
    undo: 'undid',
    undoSince: 'undid',
    undoSpan: 'undid',
    split: 'split',
    declare: 'declared',
    facts: 'looked up facts',
    undoSession: 'undid',
    undoRun: 'undid',
    why: 'asked why',
    impact: 'asked what rests on a memory',
    stale: 'listed stale decisions',
    markChecked: 'checked',
    expire: 'changed the expiry of',
    summarise: 'summarised',
    merge: 'merged',
    decide: 'decided on',
    keepAll: 'kept everything up to',
  }),
);
const BY_EFFECT = Object.entries({
  erased: 'erased something for good',
  aged: 'deleted old memories',
  content: 'corrected',
  hidden: 'removed',
  retracted: 'removed',
  archived: 'removed',
  ended: 'replaced',
  repeated: 'repeated',
  deleted: 'deleted',
  pinned: 'pinned',
  unpinned: 'unpinned',
  held: 'put on hold',
  unheld: 'released',
  locked: 'locked',
  unlocked: 'unlocked',
});

export function verb({ kind, operation, effects = [], total }: Entry): string {
  if (kind === 'stored' && total > 1) return kind;
  return BY_OPERATION.get(operation) ?? BY_EFFECT.find(([effect]) => effects.includes(effect))?.[1] ?? kind;
}

/** The setting that an operation changes. Such an entry may have no memory to show. */
const SETTINGS = new Map(
  Object.entries({
    setPolicy: 'what needs approval',
    setRetention: 'the rules of retention',
    recordQuestions: 'the query log',
    model: 'the choice of language model',
    reembed: 'the embeddings of memories',
    declare: 'whether a kind of fact has one value at a time',
    followRepository: 'which project a repository belongs to',
  }),
);

export const settingOf = ({ operation }: Entry) => SETTINGS.get(operation);

/** A change in one sentence, by which Undo names it. */
export function describe(entry: Entry): string {
  const [first] = entry.memories ?? [];
  const others = entry.total > 1 ? ` and ${count(entry.total - 1, 'other memory', 'other memories')}` : '';
  const memories = first?.content ? quote(withoutHeading(first)) + others : count(entry.total, 'memory', 'memories');
  const deed = entry.operation.startsWith('undo') ? 'undid a change to' : verb(entry);
  return `${who(entry.client)} ${deed} ${settingOf(entry) ?? memories}.`;
}

/** What undoing several changes at once did. */
export const describeUndone = ({ undone = [], ids = [] }: Answer<'undoSince' | 'undoSpan'>) =>
  `Undid ${count(undone.length, 'change')}${ids.length ? ` to ${count(ids.length, 'memory', 'memories')}` : ''}.`;

const COLUMNS = 'at client kind operation number question inputs reply transaction reason effects undone total';

/** Save all entries that pass the filters. CSV has a row for each memory of an entry. */
export async function save(filters: object, format: 'csv' | 'jsonl'): Promise<void> {
  const { entries } = await read(filters, undefined, Infinity, Infinity);
  if (format === 'jsonl')
    return saveFile('activity.jsonl', entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
  const columns = COLUMNS.split(' ') as (keyof Entry)[];
  const rows = entries.flatMap((entry) =>
    (entry.memories ?? [undefined]).map((memory) => [
      ...columns.map((name) => entry[name]),
      memory?.id,
      memory?.content,
    ]),
  );
  saveFile('activity.csv', csv([[...columns, 'memory', 'content'], ...rows]));
}

/** Quote a value. An apostrophe keeps spreadsheets from running text as a formula. */
function cell(value: unknown = ''): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return `"${/^(\s*[-=+@－＝＋＠]|[\t\r\n])/.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`;
}

/** Spreadsheets recognise UTF-8 by the byte order mark. */
const csv = (rows: unknown[][]) => `\ufeff${rows.map((row) => `${row.map(cell).join()}\r\n`).join('')}`;

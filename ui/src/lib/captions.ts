// Who said a memory, where and when, and the titles of sessions. All that one page shows are read in one request.

import { inBackground, isRefreshing } from './api';
import { askStore } from './store.svelte';

/** The server decides whose words a memory has. Here they only get their wording. */
export interface Caption {
  author?: 'user' | 'assistant' | 'notes' | 'instructions' | 'other';
  /** Absent for plain messages and imported passages. */
  type?: string;
  /** Says which of its evidence has changed. */
  stale?: string;
  speaker?: string;
  client?: string;
  /** The heading path of a note's item. */
  heading?: string;
  /** The title of its conversation or note. */
  title?: string;
  /** The title of its source. */
  source?: string;
  /** The id of its conversation or note under Sources. */
  document?: string;
  space?: string;
  project?: string;
  at?: string;
}

function batched<Found>(action: string) {
  let batch: { ids: Set<string>; answer: Promise<Map<string, Found>> } | undefined;

  async function send(isRefresh: boolean) {
    await Promise.resolve(); // the other components of this page add their ids meanwhile
    const ids = [...batch!.ids];
    batch = undefined;
    const ask = () => askStore<Record<string, Found>>(action, { ids });
    return new Map(Object.entries(await (isRefresh ? inBackground(ask) : ask())));
  }
  return async (id: string) => {
    batch ??= { ids: new Set(), answer: send(isRefreshing()) };
    batch.ids.add(id);
    return (await batch.answer).get(id);
  };
}

export const captionOf = batched<Caption>('captions');
export const titleOf = batched<string>('titles');

const COMMANDS = 'memoradb ';
const OWN_CLIENTS = new Map([
  ['window', 'You'],
  [`${COMMANDS}memory`, 'The terminal'],
  [`${COMMANDS}memory hook`, 'Capture'],
  [`${COMMANDS}install`, 'The installer'],
]);
const AUTHORS = {
  user: 'You',
  assistant: 'Assistant',
  notes: 'Your notes',
  instructions: 'Instructions',
  other: 'Somebody else',
};

export const who = (client = '') => OWN_CLIENTS.get(client) ?? (client || 'A program');
/** The assistant or program that stored a memory, unless that was the user's own tool. */
export const storedBy = ({ client }: { client?: string }) =>
  client === 'window' || client?.startsWith(COMMANDS) ? undefined : client;

export function whoSaid(caption: Caption): string {
  const { author, speaker, client, source } = caption;
  if (speaker) return speaker;
  if (!author) return source ? 'Imported' : who(client);
  return (author === 'assistant' && !source && storedBy(caption)) || AUTHORS[author];
}

/** Whether a source, which is often a file, is named after the conversation or note in it. */
export function isNamedAfter(source = '', title = ''): boolean {
  const stem = source.replace(/( \(\d+\))?\.\w+$/, '');
  return [source, stem].some((name) => name.toLowerCase() === title.toLowerCase());
}

/** The places of a memory beyond its conversation or note, from the narrowest to the widest. */
export function placesOf(caption: Caption): string[] {
  const { source, project, space, heading, title } = caption;
  const [client, folder] = [storedBy(caption), project?.split(/[/\\]/).findLast(Boolean)];
  const way = source ?? (client && client !== whoSaid(caption) ? `via ${client}` : '');
  const isRepeated = isNamedAfter(source, heading?.split(/ > |\n/)[0] ?? title) && !!source;
  return [!isRepeated && way, folder && folder !== source && `project ${folder}`, space && `space ${space}`].filter(
    (place) => !!place,
  ) as string[];
}

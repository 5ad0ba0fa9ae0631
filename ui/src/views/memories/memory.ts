// What the operations answer, and the words for stored values.

import type { Answer, Item } from '../../lib/api';
import { withFences } from '../../lib/fields';

export type Listed = Item<Answer<'browse'>['memories']>;

/** A memory of which a view knows at least this much. */
export type Known = Pick<Listed, 'id' | 'content'> & Partial<Listed>;

export type Page = Answer<'browse'>;

export type Wording = Item<Inspected['wordings']>;

export type Inspected = Answer<'inspect'>;

const SOURCES: Record<string, [short: string, long: string]> = {
  '': ['Unknown origin', 'Its origin was not given.'],
  user_input: ['Said by a person', 'A person said it in a conversation.'],
  llm_inference: ['Concluded', 'The assistant concluded it.'],
  system_observation: ['Noticed at work', 'The assistant noticed it while working.'],
  external_tool: ['Somebody else’s text', 'The assistant read it in a text that somebody else wrote.'],
  external_api: ['From a service', 'The assistant got it from another service.'],
  computed: ['Computed', 'It was computed from other data.'],
  memory_transfer: ['Imported', 'It was imported.'],
  human_curation: ['You wrote it', 'You wrote it yourself.'],
};
export const STATES: Record<string, string> = {
  current: 'In use',
  proposed: 'Proposed',
  pending: 'Held back',
  conflict: 'Contradicted',
  pinned: 'Pinned',
  locked: 'Locked',
  archived: 'Outdated',
  retracted: 'Wrong',
  hidden: 'Not to be kept',
  ended: 'Replaced or expired',
  all: 'Everything',
};
export const TRUST = ['', 'Very low trust', 'Low trust', 'Medium trust', 'High trust', 'Very high trust'];

type Voice = Pick<Listed, 'source' | 'speaker' | 'author' | 'first_speaker'>;

export function sourceWords({ source = '', speaker, author, first_speaker }: Voice): [short: string, long: string] {
  if (first_speaker) {
    const corrected = `${author ?? 'You'} corrected it`;
    return [corrected, `${corrected}. ${first_speaker} said its first wording.`];
  }
  if (author && !(speaker && source === 'user_input'))
    return [`From ${speaker ?? author}`, `It comes from ${speaker ?? author}, so it does not count as your words.`];
  if (speaker && speaker !== 'user') {
    if (source === 'user_input') return [`${speaker} said it`, `${speaker} said it in a conversation.`];
    if (source === 'external_tool')
      return [SOURCES[source][0], `${speaker} said it, so it counts as somebody else’s text.`];
  }
  return SOURCES[source] ?? [source, `Its origin is “${source}”.`];
}
export const stateWords = ({ status }: Listed) => STATES[status] ?? status;
export const isWaiting = ({ status }: { status: string }) => status === 'proposed' || status === 'conflict';
export const isCurrent = (memory: { status: string }) => memory.status === 'active' || isWaiting(memory);
/** One that waits for approval is neither current nor removed. Reviving it would approve it unseen. */
export const isRemoved = (memory: { status: string }) => !isCurrent(memory) && memory.status !== 'pending';

interface Text {
  content: string;
  heading?: string;
  is_cut?: boolean;
}

/** The text of a note's item without its heading path, which is shown as a caption. */
export function withoutHeading({ content, heading, is_cut }: Text): string {
  const path = heading && [`${heading}\n`, `${heading} > `].find((start) => content.startsWith(start));
  return content.slice(path?.length) + (is_cut ? '…' : '');
}

/** That text as Markdown to render. A note's front matter stands right below its title. */
export function ownText(memory: Text): string {
  const text = withoutHeading(memory);
  return memory.heading && !memory.heading.includes(' > ') ? withFences(text) : text;
}

// What the list of sources, one source and the import dialog share.

import type { Answer, Item } from '../../lib/api';
import { isNamedAfter } from '../../lib/captions';
import { count, date, figure, moment } from '../../lib/words';

export type Source = Item<Answer<'sources'>['sources']>;

/** The source that the import dialog replaces, while it is open for that. */
export const again = $state({ source: undefined as Source | undefined });

/** The id of a conversation or note begins with that of its source. */
export const sourceIn = (id: string) => id.split('/')[0];

/** A part of a chat also names that chat, unless the title of the `whole` source does. */
export function summary({ id, name, title, memories, removed, others, at }: Source, whole?: string): string {
  const parts = [
    id !== sourceIn(id) && name !== title && !isNamedAfter(whole, name) && name,
    (memories || !removed) && `${count(memories, 'memory', 'memories')} in use`,
    removed && `${figure(removed)} removed`,
    others && `${figure(others)} no longer in use`,
    at && (id === sourceIn(id) ? `imported ${moment(at)}` : date(at)),
  ];
  return parts.filter(Boolean).join(' · ');
}

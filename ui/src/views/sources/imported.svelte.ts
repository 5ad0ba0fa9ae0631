// What the list of sources, one source and the import dialog share.

import type { Answer, Item } from '../../lib/api';
import { count, figure, moment } from '../../lib/words';

export type Source = Item<Answer<'sources'>['sources']>;

/** The source that the import dialog replaces, while it is open for that. */
export const again = $state({ source: undefined as Source | undefined });

export function summary({ memories, removed, others, at }: Source): string {
  const parts = [
    (memories || !removed) && `${count(memories, 'memory', 'memories')} in use`,
    removed && `${figure(removed)} removed`,
    others && `${figure(others)} no longer in use`,
    at && `imported ${moment(at)}`,
  ];
  return parts.filter(Boolean).join(' · ');
}

// What `why`, `impact` and `stale` answer, and the words for it.

import type { Answer, Item } from '../../lib/api';
import { change } from '../../lib/changes.svelte';
import { quote } from '../../lib/words';

type Source = Item<Answer<'why'>['memories']>;
/** A memory in any of these answers. Those of `why` have the most fields. */
export type Linked = Pick<Source, 'id' | 'content' | 'source' | 'trust'> & Partial<Source>;

export const PROBLEMS: Record<string, string> = {
  corrected: 'Corrected since',
  ended: 'Replaced',
  expired: 'Expired',
  retracted: 'Wrong',
  hidden: 'Not to be kept',
};

export const markChecked = ({ id, content }: Pick<Linked, 'id' | 'content'>) =>
  change('markChecked', { ids: [id], reason: 'It is still valid' }, ({ ids }) =>
    ids?.length ? `Marked ${quote(content)} as still valid.` : `Nothing changed: ${quote(content)} is not stale.`,
  );

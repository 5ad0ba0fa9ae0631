// What `why`, `impact` and `stale` answer, and the words for it.

import { change } from '../../lib/changes.svelte';

export interface Linked {
  id: string;
  content: string;
  source?: string;
  trust: number;
  type?: string;
  status?: string;
  at?: string;
  via?: string;
  problem?: string;
  ended_by?: string;
  stale?: boolean;
  episodes?: { text: string; raw: boolean; at?: string }[];
  steps?: { task?: string; thought?: string; tool?: string; arguments?: string; result?: string; ok?: boolean }[];
  because?: Linked[];
}
export type Answer = { memories: Linked[] };

export const PROBLEMS: Record<string, string> = {
  corrected: 'Corrected since',
  ended: 'Replaced',
  expired: 'Expired',
  retracted: 'Marked wrong',
};

export const markChecked = (id: string) =>
  change('markChecked', { ids: [id], reason: 'It still holds' }, 'Marked as checked.');

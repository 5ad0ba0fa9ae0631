// Unsaved edits by memory id. They survive opening another page, and a reload.

import { call, inBackground, type Failure } from '../../lib/api';
import { holdsPassword } from '../../lib/passwords';
import { storageKey } from '../../lib/storage';
import type { Inspected } from './memory';

export interface Draft {
  /** The stored text and fact value from which the edit started. */
  base: { text: string; object?: string };
  text: string;
  object?: string;
  reason: string;
}

/** Set a draft's text. If that replaces just the fact's value, the value follows, unless it was edited itself. */
export function setText(draft: Draft, text: string): void {
  if (draft.object === valueIn(draft.text, draft.base)) draft.object = valueIn(text, draft.base);
  draft.text = text;
}

function valueIn(edited: string, { text, object }: Draft['base']): string | undefined {
  if (!object) return object;
  const [before, after, ...more] = text.split(object);
  if (after === undefined || more.length || !edited.startsWith(before) || !edited.endsWith(after)) return object;
  const value = edited.slice(before.length, edited.length - after.length).trim();
  const onlyAddsWords = value.includes(object) && /\s/.test(value.replace(object, ''));
  return value && !onlyAddsWords ? value : object;
}

const KEY = storageKey('drafts');
export const drafts: Record<string, Draft> = $state(JSON.parse(sessionStorage.getItem(KEY) ?? '{}'));
sessionStorage.removeItem(KEY); // it is only there during a reload, so an erasure need not reach it

/** Discard the drafts of memories that have been erased or deleted, by any client. */
export function dropOrphanedDrafts(): void {
  for (const id of Object.keys(drafts))
    inBackground(() => call('lifecycle', { id })).catch(({ status }: Failure) => status === 404 && delete drafts[id]);
}

/** Begin to edit a memory, unless it has a draft already. */
export function beginDraft({ memory, text, details }: Inspected): void {
  const base = { text, object: details?.object };
  drafts[memory.id] ??= { base, ...base, reason: '' };
}

addEventListener('beforeunload', (event) => {
  const kept = Object.entries(drafts).filter(([, { base, text }]) => !holdsPassword({ text: `${base.text}\n${text}` }));
  if (kept.length < Object.keys(drafts).length) event.preventDefault(); // the browser asks before one is lost
  try {
    sessionStorage.setItem(KEY, JSON.stringify(Object.fromEntries(kept)));
  } catch {
    event.preventDefault(); // too long to keep, so the browser asks
  }
});

// What the browser keeps for each user and database: history, saved queries and captions, and each tab's draft.

import { say } from '../../lib/changes.svelte';
import { holdsPassword } from '../../lib/passwords';
import { storageKey } from '../../lib/storage';
import type { Query } from './requests';

export const isSame = (a: Query, b: Query) => a.text === b.text && a.parameters === b.parameters;

/** Distinct queries, newest first. */
export class Kept {
  queries = $state.raw<Query[]>([]);
  #key: string;

  constructor(
    private storage: Storage,
    name: string,
    private limit = Infinity,
  ) {
    this.#key = storageKey(name);
    const read = () => (this.queries = JSON.parse(storage.getItem(this.#key) ?? '[]'));
    addEventListener('storage', read); // another tab has written
    read();
  }

  /** Put a query at a place in the list, by default first. Return whether it is kept. */
  add(query: Query, place = 0): boolean {
    if (holdsPassword(query)) return false;
    const others = this.queries.filter((other) => !isSame(other, query));
    return this.#write(others.toSpliced(place, 0, query).slice(0, this.limit));
  }

  /** Keep only this query, or none if it must not be kept. */
  replace(query: Query) {
    this.#write(holdsPassword(query) ? [] : [query]);
  }

  remove(query: Query) {
    this.#write(this.queries.filter((other) => !isSame(other, query)));
  }

  #write(queries: Query[]): boolean {
    try {
      this.storage.setItem(this.#key, JSON.stringify(queries));
      this.queries = queries;
      return true;
    } catch {
      say('The browser has no room to keep this query. Remove some from the history.');
      return false;
    }
  }
}

export const history = new Kept(localStorage, 'history', 100);
export const saved = new Kept(localStorage, 'saved');
export const draft = new Kept(sessionStorage, 'draft');

const CAPTIONS = storageKey('captions');
let captions = $state.raw(new Map<string, string>(JSON.parse(localStorage.getItem(CAPTIONS) ?? '[]')));

/** Return the property chosen to name a group's nodes, or '' for the server's guess. */
export const captionKey = (group: string) => captions.get(group) ?? '';

export function setCaptionKey(group: string, key: string) {
  captions = new Map(captions).set(group, key);
  localStorage.setItem(CAPTIONS, JSON.stringify([...captions]));
}

// The names under which the browser keeps things. They belong to the user and the database, whatever the address.

import { account } from './account';
import { holdsPassword } from './passwords';

/** Return the key of an item in `localStorage` or `sessionStorage`. */
export const storageKey = (name: string) => `${account.key}/${name}`;

/** Drop the kept queries, and any other item of a stored list, that have one of the texts of an erasure. */
export function dropErased(texts: (string | undefined)[]): void {
  const erased = texts.filter((text) => text !== undefined).map((text) => text.toLowerCase());
  const isErased = (value: unknown) => erased.some((text) => String(value).toLowerCase().includes(text));
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage)) {
      const stored = storage.getItem(key)!;
      if (!key.startsWith(storageKey('')) || !stored.startsWith('[')) continue;
      const items: object[] = JSON.parse(stored);
      storage.setItem(key, JSON.stringify(items.filter((item) => !Object.values(item).some(isErased))));
    }
  }
  dispatchEvent(new StorageEvent('storage')); // as another tab's write does, so that the lists are read again
}

/** Move what version 0.9.0 has stored for this user and database to the present keys. */
export function adoptOldItems(): void {
  for (const storage of [localStorage, sessionStorage]) {
    for (const oldKey of Object.keys(storage)) {
      const start = account.old_keys?.find((start) => oldKey.startsWith(start));
      if (!start) continue;
      const key = storageKey(oldKey.slice(start.length));
      try {
        storage.setItem(key, merged(storage.getItem(key), storage.getItem(oldKey)!));
        storage.removeItem(oldKey);
      } catch {
        // The storage is full, or the item is damaged. It stays where it is.
      }
    }
  }
}

/** Lists are joined. Of other values, the present one wins. */
function merged(present: string | null, old: string): string {
  if (!old.startsWith('[')) return present ?? old;
  const items = [...JSON.parse(present ?? '[]'), ...JSON.parse(old)].filter((item) => !holdsPassword(item));
  return `[${[...new Set(items.map((item) => JSON.stringify(item)))].join()}]`;
}

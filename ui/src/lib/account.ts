// Who has signed in, and to which database. `main.ts` asks before it loads anything that reads the browser's storage.

import { get } from './api';

export interface Account {
  /** The name of the user or token. Null if the server asks for no credential. */
  user: string | null;
  has_databases: boolean;
  administers: boolean;
  /** Empty on a server with one database. */
  database?: string;
  /** Why the database in the address cannot be used. */
  problem?: string;
  /** Stands for the user and the database in the browser's storage. Missing if there is no database to show. */
  key?: string;
  /** What version 0.9.0 used in its place. */
  old_keys?: string[];
}

export const account: Account = { user: null, has_databases: false, administers: false };

export const readAccount = async () => Object.assign(account, await get<Account>('account'));

const [, root, prefix] = /^(\/window\/\w+)(\/db\/[^/]+|)/.exec(location.pathname) ?? ['', '', ''];

/** The path of the server's own routes for this page's database. Its root is the sign-in form. */
export const serverPath = `${prefix}/`;

/** Return the `href` of the web UI for a database, under the same sign-in. */
export const databasePath = (name: string) => `${root}/db/${encodeURIComponent(name)}/`;

const tabs = new BroadcastChannel('sign-out');
const leave = () => location.replace('/');

/** End all sign-ins of this browser, and take its tabs to the sign-in form. Return whether the server has done it. */
export async function signOut(): Promise<boolean> {
  const response = await fetch('sign-out', { method: 'POST' }).catch(() => undefined);
  if (!response?.ok) return false;
  tabs.postMessage('');
  leave();
  return true;
}

tabs.onmessage = leave;
// Back may restore a page from the browser's memory, with all that it showed to a user who has signed out since.
addEventListener('pageshow', ({ persisted }) => persisted && account.user && location.reload());

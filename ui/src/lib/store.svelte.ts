// What the open store is, and which of the dialogs that every page offers is open.

import { post } from './api';
import { route } from './route.svelte';

export interface About {
  /** Missing if the store is only in memory. */
  name?: string;
  /** Whether it is the user's default store. */
  is_own: boolean;
  path?: string;
  /** The space that a restricted caller writes to. */
  home?: string;
  /** The name of its time zone. */
  zone: string;
  writes: boolean;
  administers: boolean;
  has_memories: boolean;
  has_facts: boolean;
  has_graph: boolean;
  /** The other machines that the store syncs with, each with the time at which it was last heard. */
  machines: [string, string][];
  /** The name and title of each assistant that gets a briefing. Those in use come first. */
  assistants: [string, string][];
  /** If a `project` was asked for: what a hook reports when it works there. */
  place?: { current_project: string[]; branches: string[]; is_repository: boolean };
}

/** Stands for a missing value, because the address drops empty ones. */
export const NONE = '-';

export const store = $state({
  about: undefined as About | undefined,
  dialog: '' as '' | 'add' | 'pin' | 'import' | 'connect' | 'palette' | 'databases',
});

export const askStore = async <Answer>(action: string, inputs: object = {}): Promise<Answer> =>
  JSON.parse(await post(`store/${action}`, JSON.stringify(inputs)));

/** A filter in the address: undefined if it is not set, and empty for the memories without such a value. */
export const chosen = (name: string) => (route.params[name] === NONE ? '' : route.params[name]);

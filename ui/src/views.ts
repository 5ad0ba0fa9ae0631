import type { Component } from 'svelte';

const files = import.meta.glob<{ default: Component }>(
  './views/*/{Memories,Review,Timeline,Concepts,Activity,Console}.svelte',
);
const view = (path: string) => () => files[`./views/${path}.svelte`]?.() ?? new Promise<never>(() => {});

/** The pages of the menu. `name` is the first part of the address, and `key` follows G. */
export const views = [
  { name: 'memories', label: 'Memories', key: 'm', load: view('memories/Memories') },
  { name: 'review', label: 'Review', key: 'r', load: view('review/Review') },
  { name: 'timeline', label: 'Timeline', key: 't', load: view('timeline/Timeline') },
  { name: 'concepts', label: 'Topics', key: 'o', load: view('concepts/Concepts') },
  { name: 'activity', label: 'Activity', key: 'a', load: view('activity/Activity') },
  { name: 'console', label: 'Console', key: 'c', load: view('console/Console') },
] as const;

/** The pages of the menu. `name` is the first part of the address, and `key` follows G. */
export const views = [
  { name: 'memories', label: 'Memories', key: 'm', load: () => import('./views/memories/Memories.svelte') },
  { name: 'sources', label: 'Sources', key: 'u', load: () => import('./views/sources/Sources.svelte') },
  { name: 'review', label: 'Review', key: 'r', load: () => import('./views/review/Review.svelte') },
  { name: 'stale', label: 'Stale', key: 's', load: () => import('./views/provenance/Stale.svelte') },
  { name: 'briefing', label: 'Briefing', key: 'b', load: () => import('./views/briefing/Briefing.svelte') },
  { name: 'facts', label: 'Facts', key: 'f', load: () => import('./views/facts/Facts.svelte') },
  { name: 'timeline', label: 'Timeline', key: 't', load: () => import('./views/timeline/Timeline.svelte') },
  { name: 'concepts', label: 'Topics', key: 'o', load: () => import('./views/concepts/Concepts.svelte') },
  { name: 'activity', label: 'Activity', key: 'a', load: () => import('./views/activity/Activity.svelte') },
  { name: 'insight', label: 'Insight', key: 'i', load: () => import('./views/lifecycle/Insight.svelte') },
  { name: 'console', label: 'Console', key: 'c', load: () => import('./views/console/Console.svelte') },
] as const;

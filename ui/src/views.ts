// The places of the menu, each with its views, which are its tabs.

import type { Component } from 'svelte';
import { call } from './lib/api';
import type { Name } from './lib/Icon.svelte';
import { address } from './lib/route.svelte';
import { chosen, store } from './lib/store.svelte';

export interface View {
  /** The first part of the address. It stays as it was released, whatever the label becomes. */
  name: string;
  label: string;
  /** The key that follows G. */
  key: string;
  load: () => Promise<{ default: Component }>;
  /** Whether a link to it keeps the chosen space. */
  keepsSpace?: boolean;
  /** Count what waits there for the user. */
  waiting?: () => Promise<number | undefined>;
  /** Whether it has nothing to show, given its count. It then has no tab, but keeps its key and address. */
  isEmpty?: (waiting: number) => boolean;
}

export interface Place {
  label: string;
  icon: Name;
  /** The menu leads to the first one. */
  views: View[];
}

const countWaiting = async () => (await call('review', { limit: 0 })).total;
const countStale = async () => (await call('stale', { all_spaces: true, limit: 100 })).memories?.length;

// prettier-ignore
export const places: Place[] = [
  { label: 'Memories', icon: 'memories', views: [
    { name: 'memories', label: 'List', key: 'm', load: () => import('./views/memories/Memories.svelte'), keepsSpace: true },
    { name: 'concepts', label: 'Topics', key: 'o', load: () => import('./views/concepts/Concepts.svelte') },
    { name: 'facts', label: 'Facts', key: 'f', load: () => import('./views/facts/Facts.svelte'), keepsSpace: true, isEmpty: () => !store.about?.has_facts },
    { name: 'timeline', label: 'Timeline', key: 't', load: () => import('./views/timeline/Timeline.svelte') },
  ] },
  { label: 'Sources', icon: 'sources', views: [
    { name: 'sources', label: 'Sources', key: 'u', load: () => import('./views/sources/Sources.svelte') },
  ] },
  { label: 'Review', icon: 'review', views: [
    { name: 'review', label: 'Waiting', key: 'r', load: () => import('./views/review/Review.svelte'), waiting: countWaiting },
    { name: 'stale', label: 'Stale', key: 's', load: () => import('./views/provenance/Stale.svelte'), waiting: countStale, isEmpty: (waiting) => !waiting },
  ] },
  { label: 'Activity', icon: 'activity', views: [
    { name: 'activity', label: 'Sessions', key: 'a', load: () => import('./views/activity/Sessions.svelte'), keepsSpace: true },
    { name: 'log', label: 'Log', key: 'l', load: () => import('./views/activity/Log.svelte') },
    { name: 'briefing', label: 'Briefing', key: 'b', load: () => import('./views/briefing/Briefing.svelte'), keepsSpace: true },
    { name: 'insight', label: 'Statistics', key: 'i', load: () => import('./views/lifecycle/Insight.svelte') },
  ] },
  { label: 'Console', icon: 'console', views: [
    { name: 'console', label: 'Console', key: 'c', load: () => import('./views/console/Console.svelte') },
  ] },
];

export const views = places.flatMap((place) => place.views);
export const placeOf = (view: View) => places.find((place) => place.views.includes(view))!;
export const linkTo = ({ name, keepsSpace }: View) => address(name, '', keepsSpace ? { space: chosen('space') } : {});

/** What a view is called outside its place: the first one goes by the place's name. */
export function titleOf(view: View): string {
  const place = placeOf(view);
  return place.views[0] === view ? place.label : view.label;
}

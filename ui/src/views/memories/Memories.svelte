<!-- @component The first page: the list of memories and, beside it, the open one. -->
<script lang="ts" module>
  let isLogIndexed = false;
</script>

<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { SvelteMap } from 'svelte/reactivity';
  import { call, type Failure } from '../../lib/api';
  import { say } from '../../lib/changes.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import Pages from '../../lib/Pages.svelte';
  import Query from '../../lib/Query.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import { keepsScroll } from '../../lib/scrolling';
  import { chosen as filter, store } from '../../lib/store.svelte';
  import { count, figure, group, moment } from '../../lib/words';
  import Start from '../start/Start.svelte';

  import { askToErase } from './erasing.svelte';
  import Filters, { inputs, isAsking } from './Filters.svelte';
  import type { Listed } from './memory';
  import Memory from './Memory.svelte';
  import Recalled from './Recalled.svelte';
  import { askToRemove } from './removing.svelte';
  import Row from './Row.svelte';
  import Selection from './Selection.svelte';
  import { isNew, lastVisit } from './visit';

  const LIMIT = 50;
  const SELECTED_MAX = 10_000;
  const number = $derived(Math.max(1, parseInt(route.params.page ?? '') || 1));
  const skip = $derived((number - 1) * LIMIT);
  const page = load(() => call('browse', { ...inputs(), skip, limit: LIMIT }));
  const rows = $derived(page.value?.memories ?? []);
  const total = $derived(page.value?.total ?? 0);
  const states = $derived(page.value?.counts?.state ?? {});
  const waiting = $derived((states.proposed ?? 0) + (states.conflict ?? 0));
  let recalledIds = $state.raw<string[]>([]);
  /** The memories on the screen, through which Next and Previous lead. */
  const shownIds = $derived(isAsking() ? recalledIds : rows.map(({ id }) => id));
  const position = $derived(shownIds.indexOf(route.id));
  const place = $derived.by(() => {
    if (position < 0) return '';
    return isAsking() ? `${position + 1} of ${shownIds.length}` : `${figure(skip + position + 1)} of ${figure(total)}`;
  });
  /** Equal for all pages and orders of one search. */
  const search = $derived(
    JSON.stringify([isAsking(), { ...route.params, page: undefined, order: undefined, as: undefined }]),
  );
  const isFiltered = $derived(Object.keys(route.params).some((name) => !['order', 'page', 'as'].includes(name)));
  const isNewStore = $derived(store.about?.has_memories === false && !isFiltered && !route.id && !states.all);
  /** The filters by which an erasure can search the history too, unless another one narrows the list. */
  const erasable = $derived.by(() => {
    const { q: text, about, session, space, order, page, as, state = 'all', ...others } = route.params;
    const isPlain = !isAsking() && state === 'all' && !Object.keys(others).length;
    return isPlain && (text || about || session || filter('space'))
      ? { text, about, session, space: filter('space') }
      : undefined;
  });
  const isByTime = $derived(route.params.order ? ['newest', 'oldest'].includes(route.params.order) : !route.params.q);
  const headings = $derived(isByTime ? rows.map(({ at }) => group(at) || 'Without a date') : []);

  /** The selection, which may span the pages of one search. */
  const chosen = new SvelteMap<string, Listed>();
  const selected = $derived([...chosen].map(([id, memory]) => rows.find((row) => row.id === id) ?? memory));
  const isAllChosen = $derived(rows.every(({ id }) => chosen.has(id)));
  let lastChosen = '';
  let lastPosition = 0;
  let scroller = $state<HTMLElement>();

  $effect(() => {
    if (position >= 0) lastPosition = position;
  });
  $effect(() => {
    void [search, route.params.order, skip];
    scroller?.scrollTo(0, 0);
    lastPosition = 0;
  });
  $effect(() => {
    void search;
    untrack(() => chosen.clear());
  });
  load(() => untrack(followSelection));
  // The last page has lost its rows.
  $effect(() => {
    if (page.loading || rows.length || !skip || page.error) return;
    const last = Math.ceil(total / LIMIT);
    untrack(() => go('memories', route.id, { ...route.params, page: last > 1 ? last : undefined }, true));
  });
  // A server indexes its log when it is first asked for a history. Have that done before a memory is opened.
  $effect(() => {
    if (isLogIndexed || !rows[0] || route.id) return;
    isLogIndexed = true;
    fetch('api/memory/history', { method: 'POST', body: JSON.stringify({ id: rows[0].id, limit: 0 }) }).catch(() => {});
  });

  const linkOf = (id: string) => document.getElementById(`row-${id}`);

  function move(by: 1 | -1) {
    // If the open memory has left the list, the next one has moved up into its place.
    const id = shownIds[position >= 0 ? position + by : Math.max(0, lastPosition + Math.min(by, 0))];
    if (!id) return;
    go('memories', id, route.params, !!route.id);
    tick().then(() => linkOf(id)?.scrollIntoView({ block: 'nearest' }));
  }

  function close() {
    const link = linkOf(route.id);
    go('memories', '', route.params);
    tick().then(() => link?.focus());
  }

  function choose(some: Listed[], isChosen: boolean) {
    for (const row of some) isChosen ? chosen.set(row.id, row) : chosen.delete(row.id);
  }

  /** Return the hits of all pages, or undefined if the search has changed meanwhile. */
  async function readHits(): Promise<Listed[] | undefined> {
    const asked = search;
    const { memories = [] } = await call('browse', { ...inputs(), limit: SELECTED_MAX });
    return asked === search ? memories : undefined;
  }

  /** After a change, drop what is no longer a hit. One whose text has changed keeps its version, so actions refuse it. */
  async function followSelection() {
    const before = [...chosen.keys()];
    const hits = before.length ? await readHits() : undefined;
    if (!hits) return;
    const byId = new Map(hits.map((hit) => [hit.id, hit]));
    for (const id of before) {
      const hit = byId.get(id);
      if (!hit) chosen.delete(id);
      else if (hit.content === chosen.get(id)?.content) chosen.set(id, hit);
    }
  }

  function withHits(take: (hits: Listed[]) => void) {
    readHits().then(
      (hits) => hits?.length && take(hits),
      (failure: Failure) => say(failure.message),
    );
  }
  const chooseAll = () => withHits((hits) => choose(hits, true));
  const removeAll = () => withHits((hits) => askToRemove(hits, () => chosen.clear()));

  function toggle(place: number, isRange = false) {
    const last = rows.findIndex(({ id }) => id === lastChosen);
    const from = isRange && last >= 0 ? last : place;
    lastChosen = rows[place].id;
    choose(rows.slice(Math.min(from, place), Math.max(from, place) + 1), !chosen.has(lastChosen));
  }

  keys('Memories', () => ({
    'j ArrowDown': ['Open the next', () => move(1)],
    'k ArrowUp': ['Open the previous', () => move(-1)],
    x: ['Select the open one', () => position >= 0 && !isAsking() && toggle(position)],
    Escape: ['Select none, or close', () => (chosen.size ? chosen.clear() : close())],
  }));
</script>

{#if isNewStore}<Start />{:else}
  <div class={['split', { open: route.id }]}>
    <section aria-label="List of memories">
      <header class="top">
        {#if !route.id}
          <h1>What your assistants remember</h1>
          <p class="lead">
            {#if isAsking()}The best answers first, with the reasons.{:else if page.value}{count(
                total,
                'memory',
                'memories',
              )}
              {isFiltered ? 'found' : 'in use'}.{/if}
            {#if !isFiltered && rows.some(isNew)}
              <a href={address('memories', '', { days: 'visit' })}>
                <span class="new"></span>New since you were here {moment(lastVisit)}.
              </a>
            {/if}
            {#if waiting && !isAsking()}
              <a href={address('review')}><mark>{count(waiting, 'is', 'are')} in doubt</mark></a>
            {/if}
          </p>
        {/if}
        <Filters counts={page.value?.counts} {isFiltered} />
        {#if page.value?.is_widened && total && !isAsking()}
          <p class="note waiting">No memory has all of these words, so these have at least one of them.</p>
        {/if}
        {#if page.error?.status}<p class="error" role="alert">{page.error.message}</p>{/if}
      </header>

      <div class="rows" bind:this={scroller} {@attach keepsScroll('rows')}>
        {#if isAsking()}<Recalled bind:ids={recalledIds} />
        {:else if rows.length}
          <ol>
            {#each rows as memory, place (memory.id)}
              {#if headings[place] !== headings[place - 1]}<li><h2>{headings[place]}</h2></li>{/if}
              <Row
                {memory}
                above={rows[place - 1]}
                isChosen={chosen.has(memory.id)}
                onchoose={(isRange) => toggle(place, isRange)}
              />
            {/each}
          </ol>
        {:else if page.value && (store.about || isFiltered)}
          <div class="empty">
            <h2>No memories here</h2>
            <p>
              Try other words or fewer filters, or look at <a href={address('memories', '', { state: 'all' })}>
                everything that was kept
              </a>.
            </p>
          </div>
        {:else if !page.error}<Loading />
        {/if}
      </div>

      {#if chosen.size}
        <Selection memories={selected} clear={() => chosen.clear()} />
      {/if}
      <footer hidden={isAsking() || (!rows.length && !erasable && !skip)}>
        {#if rows.length}<input
            type="checkbox"
            aria-label="Select the whole page"
            title="Select the whole page"
            checked={isAllChosen}
            onchange={() => choose(rows, !isAllChosen)}
          /><span>{figure(skip + 1)} to {figure(skip + rows.length)} of {figure(total)}</span>{/if}
        <Pages previous={number > 2 ? number - 1 : undefined} next={skip + LIMIT < total ? number + 1 : undefined} />
        {#if chosen.size && isAllChosen && chosen.size < Math.min(total, SELECTED_MAX)}
          <button onclick={chooseAll}>
            Select {total > SELECTED_MAX ? 'the first' : 'all'}
            {figure(Math.min(total, SELECTED_MAX))}
          </button>
        {/if}
        <span class="space"></span>
        {#if isFiltered && total}<button class="quiet" onclick={removeAll}>Remove all…</button>{/if}
        {#if erasable}
          <button
            class="quiet"
            title="Search the history too, and first show what would go"
            onclick={() => askToErase(erasable)}
          >
            Erase every trace…
          </button>
        {/if}
        <Query text={page.value?.memql} />
      </footer>
    </section>

    {#if route.id}
      {#key route.id}
        <Memory
          id={route.id}
          row={rows.find(({ id }) => id === route.id)}
          {place}
          {move}
          {close}
          hasSelection={chosen.size > 0}
        />
      {/key}
    {/if}
  </div>
{/if}

<style>
  .split {
    --side: 24px;

    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    height: 100%;
  }
  .open {
    --side: 16px;
    grid-template-columns: clamp(320px, 38%, 500px) minmax(0, 1fr);
  }
  section {
    container-type: inline-size;
    display: flex;
    flex-direction: column;
  }
  .open section {
    border-right: 1px solid var(--line);
  }
  .open .top {
    padding: 10px var(--side) 0;
  }
  .top {
    gap: 0;
  }
  .lead {
    min-height: 1lh;
    margin: 2px 0 12px;
  }
  .note {
    margin-bottom: 10px;
  }
  .lead a {
    margin-left: 6px;
    text-decoration: none;
  }
  .rows {
    position: relative;
    flex: 1;
    overflow: auto;
    border-top: 1px solid var(--line);
  }
  footer input {
    width: 15px;
    height: 15px;
    margin: 0 6px 0 0;
  }
  li h2 {
    padding: 14px var(--side) 2px;
    font-size: 12px;
    font-weight: 650;
    color: var(--soft);
  }
  footer:not([hidden]) {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
    padding: 5px calc(var(--side) - 10px) 5px var(--side);
    border-top: 1px solid var(--line);
    font-size: 13px;
    color: var(--soft);
  }
  footer span {
    margin-right: 6px;
  }
  footer .space {
    margin: 0;
  }
  @media (max-width: 900px) {
    .open {
      grid-template-columns: minmax(0, 1fr);
    }
    .open section {
      display: none;
    }
  }
  @media (max-width: 720px) {
    .split {
      --side: 16px;
    }
  }
</style>

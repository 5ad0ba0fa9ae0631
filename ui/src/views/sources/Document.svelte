<!-- @component The memories of a conversation or note in reading order, page by page. The address's `at` names one to turn to and mark, and `q` has words to find. -->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import Pages from '../../lib/Pages.svelte';
  import { go, route } from '../../lib/route.svelte';
  import { date, figure } from '../../lib/words';
  import Passages, { type Passage } from './Passages.svelte';
  import Search from './Search.svelte';

  const PAGE = 200;
  const SEARCHED_AT_ONCE = 1000;
  /** `title` is that of the page, and is not repeated. */
  let { id, title }: { id: string; title: string } = $props();
  const skip = $derived(Number(route.params.page) || 0);
  const read = load(() => call('readSource', { id, skip, limit: PAGE + 1 }));
  const items = $derived(read.value?.memories ?? []);
  const isMarkedShown = $derived(items.slice(0, PAGE).some((item) => item.id === route.params.at));

  const found = load(async () => {
    const search = route.params.q;
    const answer = search?.trim() ? await call('readSource', { id, search, limit: SEARCHED_AT_ONCE }) : undefined;
    return { search, ids: answer?.memories?.map((item) => item.id) ?? [] };
  });
  const matches = $derived(
    route.params.q?.trim() && found.value?.search === route.params.q ? found.value.ids : undefined,
  );
  const shownMatch = $derived(matches?.indexOf(route.params.at ?? '') ?? -1);

  /** A note's title and the headings below it, or the day of a message. */
  function headings({ heading, at }: Passage): string[] {
    if (!heading) return ['', date(at)];
    const [first, ...below] = heading.split(' > ');
    return [first === title ? '' : first, below.join(' › ')];
  }

  async function find(at: string) {
    const { q } = route.params;
    for (let skipped = 0; route.id === id; skipped += SEARCHED_AT_ONCE) {
      const { memories } = await call('readSource', { id, skip: skipped, limit: SEARCHED_AT_ONCE });
      const place = memories.findIndex((item) => item.id === at);
      const page = skipped + place - (place % PAGE);
      if (route.id !== id || route.params.q !== q) return;
      if (place >= 0) return go('sources', id, { q, at, page }, true);
      if (memories.length < SEARCHED_AT_ONCE) return;
    }
  }

  // If this fails, so does reading the page, which says why.
  const turnTo = (at: string) => find(at).catch(() => {});

  if (route.params.at && !route.params.page) turnTo(route.params.at);
  $effect(() => {
    if (matches?.length && !route.params.at) untrack(() => turnTo(matches[0]));
  });
  $effect(() => {
    if (!route.params.at || !isMarkedShown) return;
    tick().then(() => document.querySelector('main .marked')?.scrollIntoView({ block: 'center' }));
  });
</script>

<Search {id} label="Search this text" placeholder="Search this text" />
{#if matches}
  <div class="matches">
    <span role="status">
      {#if !matches.length}Nothing matches.{:else if shownMatch >= 0}
        Match {figure(shownMatch + 1)} of {figure(matches.length)}{matches.length < SEARCHED_AT_ONCE ? '' : ' or more'}
      {/if}
    </span>
    {#if matches.length > 1}
      <button onclick={() => turnTo(matches.at(Math.max(shownMatch, 0) - 1)!)}>Previous match</button>
      <button onclick={() => turnTo(matches[(shownMatch + 1) % matches.length])}>Next match</button>
    {/if}
  </div>
{/if}
{#if read.error?.status}<p class="error" role="alert">{read.error.message}</p>
{:else if !read.value}<Loading />{/if}
<Passages items={items.slice(0, PAGE)} {headings} marked={route.params.at} />
<p><Pages next={items.length > PAGE ? skip + PAGE : undefined} /></p>

<style>
  .matches {
    position: sticky;
    top: 0;
    z-index: 1;
    display: flex;
    flex-wrap: wrap;
    gap: 6px 10px;
    align-items: center;
    margin-inline: -10px;
    padding: 6px 10px;
    background: var(--paper);
  }
  p {
    margin-top: 16px;
  }
</style>

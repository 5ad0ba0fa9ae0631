<!-- @component The memories of a conversation or note in reading order, page by page. The address's `at` names one to turn to and mark. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import Pages from '../../lib/Pages.svelte';
  import { go, route } from '../../lib/route.svelte';
  import { date } from '../../lib/words';
  import Passages, { type Passage } from './Passages.svelte';

  const PAGE = 200;
  const SEARCHED_AT_ONCE = 1000;
  /** `title` is that of the page, and is not repeated. */
  let { id, title }: { id: string; title: string } = $props();
  const skip = $derived(Number(route.params.page) || 0);
  const read = load(() => call('readSource', { id, skip, limit: PAGE + 1 }));
  const items = $derived(read.value?.memories ?? []);
  const isMarkedShown = $derived(items.slice(0, PAGE).some((item) => item.id === route.params.at));

  /** A note's title and the headings below it, or the day of a message. */
  function headings({ heading, at }: Passage): string[] {
    if (!heading) return ['', date(at)];
    const [first, ...below] = heading.split(' > ');
    return [first === title ? '' : first, below.join(' › ')];
  }

  async function turnTo(at: string) {
    for (let skipped = 0; route.id === id; skipped += SEARCHED_AT_ONCE) {
      const { memories } = await call('readSource', { id, skip: skipped, limit: SEARCHED_AT_ONCE });
      const place = memories.findIndex((item) => item.id === at);
      const page = skipped + place - (place % PAGE);
      if (place >= 0 && route.id === id) return go('sources', id, { at, page }, true);
      if (memories.length < SEARCHED_AT_ONCE) return;
    }
  }

  // If this fails, so does reading the page, which says why.
  if (route.params.at && !route.params.page) turnTo(route.params.at).catch(() => {});
  $effect(() => {
    if (isMarkedShown) tick().then(() => document.querySelector('main .marked')?.scrollIntoView({ block: 'center' }));
  });
</script>

{#if read.error?.status}<p class="error" role="alert">{read.error.message}</p>
{:else if !read.value}<Loading />{/if}
<Passages items={items.slice(0, PAGE)} {headings} marked={route.params.at} />
<p><Pages next={items.length > PAGE ? skip + PAGE : undefined} /></p>

<style>
  p {
    margin-top: 16px;
  }
</style>

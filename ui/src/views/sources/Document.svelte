<!-- @component The memories of a source in reading order, with each title and heading once. Each links to its page. -->
<script lang="ts">
  import { call, type Answer, type Item } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import Pages from '../../lib/Pages.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Speaker from '../../lib/Speaker.svelte';
  import { date } from '../../lib/words';
  import { isCurrent, ownText, STATES } from '../memories/memory';

  const PAGE = 200;
  const CHARACTERS_MAX = 2000;
  let { id }: { id: string } = $props();
  const skip = $derived(Number(route.params.page) || 0);
  const read = load(() => call('readSource', { id, skip, limit: PAGE + 1 }));
  const items = $derived(read.value?.memories ?? []);

  /** A note's title and the headings below it, or a conversation and its day. */
  function headings(item?: Item<Answer<'readSource'>['memories']>): [string, string] {
    if (!item) return ['', ''];
    if (!item.heading) return [item.session ?? 'Memories', date(item.at)];
    const [title, ...below] = item.heading.split(' > ');
    return [title, below.join(' › ')];
  }
</script>

{#if read.error?.status}<p class="error" role="alert">{read.error.message}</p>
{:else if !read.value}<Loading />{/if}
{#each items.slice(0, PAGE) as item, place}
  {const [title, below] = $derived(headings(item))}
  {const [lastTitle, lastBelow] = $derived(headings(items[place - 1]))}
  {const text = $derived(ownText(item))}
  {#if title !== lastTitle}<h2 dir="auto">{title}</h2>{/if}
  {#if title === lastTitle ? below !== lastBelow : below}<h3 dir="auto">{below || title}</h3>{/if}
  <p dir="auto">
    <a class={['said', { former: !isCurrent(item) }]} href={address('memories', item.id)}>
      <Speaker name={item.speaker} />{text.slice(0, CHARACTERS_MAX)}{text.length > CHARACTERS_MAX ? '…' : ''}
    </a>
    {#if item.status !== 'active'}<span class="tag">{STATES[item.status] ?? 'Removed'}</span>{/if}
  </p>
{/each}
<p><Pages next={items.length > PAGE ? skip + PAGE : undefined} /></p>

<style>
  h2 {
    margin-top: 24px;
    padding-top: 16px;
    border-top: 1px solid var(--line);
    font-size: 19px;
  }
  h3 {
    margin-top: 16px;
    color: var(--soft);
  }
  p {
    margin-top: 6px;
  }
  a {
    font-size: 16px;
    color: var(--ink);
  }
  a:not(:hover) {
    text-decoration: none;
  }
  .former {
    color: var(--faint);
  }
</style>

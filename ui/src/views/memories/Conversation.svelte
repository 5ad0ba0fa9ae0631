<!-- @component A memory, marked among those just before and after it in its note or conversation. -->
<script lang="ts">
  import { captionOf } from '../../lib/captions';
  import { load } from '../../lib/load.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Passages, { type Passage } from '../sources/Passages.svelte';
  import type { Inspected } from './memory';

  let { found }: { found: Inspected } = $props();
  const { id, heading } = $derived(found.memory);
  const caption = load(() => captionOf(id));
  const document = $derived(caption.value?.document);
  const whole = $derived(
    heading && document
      ? address('sources', document, { at: id })
      : address('memories', '', { session: found.session, order: 'oldest', state: 'all' }),
  );
  const items = $derived(found.conversation ?? []);
  const headings = (item: Passage) => ['', item.heading?.split(' > ').slice(1).at(-1) ?? ''];
</script>

<div>
  <p>
    <b dir="auto">{caption.value?.title ?? heading?.split(' > ')[0]}</b>
    {#if caption.value}<a href={whole}>The whole {heading ? 'note' : 'conversation'}</a>{/if}
  </p>
  <Passages {items} {headings} marked={id} params={route.params} isExcerpt />
</div>

<style>
  div {
    padding: 12px 18px 14px;
    border: 1px solid var(--line);
    border-radius: 10px;
  }
  p {
    display: flex;
    flex-wrap: wrap;
    gap: 0 12px;
    justify-content: space-between;
    margin-bottom: 8px;
    font-size: 13px;
  }
  b {
    font-weight: 550;
  }
  a {
    color: var(--soft);
  }
</style>

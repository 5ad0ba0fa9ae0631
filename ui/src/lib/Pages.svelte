<!-- @component Turns the pages of a list, also with [ and ]. It sets the address's `page` to the cursor `next`. -->
<script lang="ts">
  import Icon from './Icon.svelte';
  import { keys } from './keys.svelte';
  import { go, route } from './route.svelte';

  let { next }: { next?: string | number } = $props();
  /** The cursor before each visited one. After a reload, the way back leads to the first page. */
  const before = new Map<string | undefined, string | undefined>();

  function turn(page?: string) {
    go(route.view, route.id, { ...route.params, page });
    document.querySelector('main')?.scrollTo(0, 0);
  }
  function forward() {
    if (!next || String(next) === route.params.page) return;
    before.set(String(next), route.params.page);
    turn(String(next));
  }
  const back = () => turn(before.get(route.params.page));

  keys('Pages', () => ({ '[': ['Previous page', back], ']': ['Next page', forward] }));
</script>

{#if next || route.params.page}
  <button class="only" aria-label="Previous page" disabled={!route.params.page} onclick={back}>
    <Icon name="back" />
  </button>
  <button class="only" aria-label="Next page" disabled={!next} onclick={forward}><Icon name="next" /></button>
{/if}

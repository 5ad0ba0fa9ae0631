<!-- @component Turns the pages of a list, also with [ and ]. It sets the address's `page` to the cursor `next`. -->
<script lang="ts">
  import Icon from './Icon.svelte';
  import { keys } from './keys.svelte';
  import { go, route } from './route.svelte';
  import { storageKey } from './storage';

  /** Without `previous`, the way back is the way that the user came. */
  let { previous, next }: { previous?: number; next?: string | number } = $props();
  /** The key under which the tab keeps the cursor before a visited one, also over a reload. */
  const keyOf = (cursor?: string) => storageKey(`page/${route.view}/${cursor}`);

  function turn(page?: string | number) {
    go(route.view, route.id, { ...route.params, page });
    document.querySelector('main')?.scrollTo(0, 0);
  }
  function forward() {
    if (!next || String(next) === route.params.page) return;
    sessionStorage.setItem(keyOf(String(next)), route.params.page ?? '');
    turn(String(next));
  }
  const back = () => turn(previous ?? sessionStorage.getItem(keyOf(route.params.page)) ?? undefined);

  keys('Pages', () => ({ '[': ['Previous page', back], ']': ['Next page', forward] }));
</script>

{#if next || route.params.page}
  <button class="only" aria-label="Previous page" disabled={!route.params.page} onclick={back}>
    <Icon name="back" />
  </button>
  <button class="only" aria-label="Next page" disabled={!next} onclick={forward}><Icon name="next" /></button>
{/if}

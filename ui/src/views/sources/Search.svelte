<!-- @component A field that keeps its words in the address's `q`, on the page of the source `id`. -->
<script lang="ts">
  import { go, route } from '../../lib/route.svelte';

  const TYPING_MS = 150;
  let { id, label, placeholder }: { id?: string; label: string; placeholder: string } = $props();
  let timer: ReturnType<typeof setTimeout>;

  function search(q: string) {
    clearTimeout(timer);
    timer = setTimeout(() => go('sources', id, { q }, true), TYPING_MS);
  }
  $effect(() => () => clearTimeout(timer));
</script>

<input
  class="field"
  type="search"
  dir="auto"
  aria-label={label}
  {placeholder}
  value={route.params.q ?? ''}
  oninput={({ currentTarget }) => search(currentTarget.value)}
/>

<style>
  input {
    margin-block: 14px;
  }
</style>

<!-- @component The number of things that wait on a page, for the menu. -->
<script lang="ts">
  import { load } from './lib/load.svelte';

  let { read }: { read: () => Promise<number | undefined> } = $props();
  const counted = load(() => read());
  const total = $derived(counted.value);
</script>

{#if total}<b>{total > 99 ? '99+' : total} <span class="hidden">waiting</span></b>{/if}

<style>
  b {
    margin-left: auto;
    padding: 0 6px;
    border-radius: 10px;
    background: var(--marker);
    color: var(--marker-ink);
    font: 600 12px/20px var(--sans);
  }
  @media (max-width: 1100px) {
    b {
      position: absolute;
      top: 2px;
      left: calc(50% + 8px);
      padding: 0 5px;
      font: 600 10px/16px var(--sans);
    }
  }
</style>

<!-- @component The number of things that wait in a place or view. -->
<script lang="ts">
  let { total }: { total: number } = $props();
</script>

{#if total}<b>{total > 99 ? '99+' : total} <span class="hidden">waiting</span></b>{/if}

<style>
  b {
    padding: 0 6px;
    border-radius: 10px;
    background: var(--marker);
    color: var(--marker-ink);
    font: 600 11px/18px var(--sans);
  }
</style>

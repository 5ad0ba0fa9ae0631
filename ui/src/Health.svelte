<!-- @component What keeps the store from taking what it is told, above every view. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { health, readHealth } from './lib/health.svelte';

  const REFRESH_MS = 30_000;

  onMount(() => {
    readHealth();
    const timer = setInterval(readHealth, REFRESH_MS);
    return () => clearInterval(timer);
  });
</script>

{#each health.problems as problem}
  <p role="alert">{problem}</p>
{/each}

<style>
  p {
    padding: 8px 16px;
    text-align: center;
    background: var(--marker-soft);
    border-bottom: 1px solid var(--line);
  }
</style>

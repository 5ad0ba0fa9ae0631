<!-- @component What keeps the store from taking what it is told, its backlog of vectors and its time zone, above every view. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { health, readHealth } from './lib/health.svelte';
  import { store } from './lib/store.svelte';
  import { figure, isBrowserZone, zone } from './lib/words';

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
{#if health.unembedded}
  <p class="aside">
    Memories that the model has yet to embed: {figure(health.unembedded)}. Recall finds them by their words.
  </p>
{/if}
{#if store.about && !isBrowserZone()}
  <p class="aside">Times are in the database’s zone, {zone()}.</p>
{/if}

<style>
  p {
    padding: 8px 16px;
    text-align: center;
    background: var(--marker-soft);
    border-bottom: 1px solid var(--line);
  }
  .aside {
    padding-block: 3px;
    font-size: 12px;
    color: var(--soft);
    background: none;
  }
</style>

<!-- @component The store's copies and when each last followed. Stopped sync shows without opening the list. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { inBackground, post } from './lib/api';
  import { moment } from './lib/words';

  const REFRESH_MS = 30_000;
  const text = `CALL db.copies() YIELD kind, name, state, followed, problem
    RETURN kind, name, state, coalesce(toString(followed), '') AS time, coalesce(problem, '') AS why`;
  let copies = $state<string[][]>([]);
  const hasStopped = $derived(copies.some(([kind, , status]) => kind === 'sync target' && status === 'stopped'));

  async function read() {
    try {
      const { results } = JSON.parse(await inBackground(() => post('console/run', JSON.stringify({ text }))));
      copies = results[0]?.rows ?? [];
    } catch {
      // The window reports a lost connection elsewhere.
    }
  }

  onMount(() => {
    read();
    const timer = setInterval(read, REFRESH_MS);
    return () => clearInterval(timer);
  });
</script>

{#if copies.length}
  <details ontoggle={read}>
    <summary>
      {#if hasStopped}<strong role="alert">Sync has stopped</strong>{:else}Copies: {copies.length}{/if}
    </summary>
    <ul>
      {#each copies as [kind, name, status, time, problem]}
        <li>
          <b>{kind} {name}</b>: {status === 'pending' ? 'may hold erased data' : status}.
          {#if time}Last followed {moment(time)}.{/if}
          {problem}
        </li>
      {/each}
      <li>If one is gone for good: <code>memoradb status --give-up NAME</code></li>
    </ul>
  </details>
{/if}

<style>
  summary {
    cursor: pointer;
    white-space: nowrap;
  }
  ul {
    position: fixed;
    right: 12px;
    z-index: 10;
    display: grid;
    gap: 8px;
    max-width: min(520px, 90vw);
    padding: 14px;
    border: 1px solid var(--edge);
    border-radius: 8px;
    background: Canvas;
    list-style: none;
    overflow-wrap: anywhere;
  }
</style>

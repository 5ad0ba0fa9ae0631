<!-- @component The words that recur in memories without a topic, such as lines of conversation. Each leads to a search. -->
<script lang="ts">
  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import { askStore } from '../../lib/store.svelte';
  import { figure } from '../../lib/words';

  /** Whether there is room for more than one line. */
  let { wraps }: { wraps: boolean } = $props();
  const words = load(() => askStore<[string, number][]>('words'));
</script>

{#if words.value?.length}
  <div class={{ wraps }} role="group" aria-label="Frequent in memories without a topic">
    <small>Frequent in memories without a topic</small>
    {#each words.value as [q, memories]}
      <a class="chip" href={address('memories', '', { q })}><bdi>{q}</bdi> <small>{figure(memories)}</small></a>
    {/each}
  </div>
{/if}

<style>
  div {
    display: flex;
    align-items: center;
    gap: 6px;
    margin: -8px -4px 0;
    padding: 4px 4px 12px;
    overflow-x: auto;
    white-space: nowrap;
  }
  .wraps {
    flex-wrap: wrap;
  }
</style>

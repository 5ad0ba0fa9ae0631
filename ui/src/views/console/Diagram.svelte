<!-- @component The schema as a picture: a circle for each label, and an arrow for each type between two labels. -->
<script lang="ts">
  import Graph from '../../graph/Graph.svelte';
  import { load } from '../../lib/load.svelte';
  import { count } from '../../lib/words';
  import Frame from './Frame.svelte';
  import { diagram } from './requests';

  let { onrun }: { onrun: (text: string) => void } = $props();

  const schema = load(diagram);
  let chosen = $state<string>();

  const labels = $derived(schema.value?.labels ?? []);
  const label = $derived(labels.find(({ name }) => name === chosen));
  const most = $derived(Math.max(1, ...labels.map(({ total }) => total)));
  const nodes = $derived(
    labels.map(({ name, total }) => ({
      id: name,
      label: name,
      description: `${name}, ${count(total, 'node')}`,
      radius: 9 + 13 * Math.sqrt(total / most),
    })),
  );
</script>

{#if schema.error}
  <p class="error" role="alert">{schema.error.message}</p>
{:else if schema.value && nodes.length}
  {const { edges, partial } = $derived(schema.value)}
  <h2>Schema</h2>
  <Frame label="Chosen label">
    {#snippet picture()}
      <Graph label="The schema as a diagram" {nodes} {edges} {chosen} directed onchoose={(id) => (chosen = id)} />
    {/snippet}
    {#snippet panel()}
      {#if label}
        <b>{label.name}</b>
        <p role="status">{count(label.total, 'node')}</p>
        <button onclick={() => onrun(`MATCH (n:${label.written}) OPTIONAL MATCH p = (n)--() RETURN n, p LIMIT 25`)}>
          Show examples
        </button>
        <dl>
          {#each label.properties as [key, types]}<dt>{key}</dt>
            <dd>{types}</dd>{/each}
        </dl>
      {:else}
        <p>Choose a label to see its properties and examples.</p>
        {#if partial}<p>Only the largest labels and types are drawn.</p>{/if}
      {/if}
    {/snippet}
  </Frame>
{:else if schema.value}
  <p class="empty">No node has a label yet. Write a query, or load a table with <code>memoradb import</code>.</p>
{/if}

<style>
  h2 {
    padding: 10px 0 8px;
    font-size: 15px;
  }
</style>

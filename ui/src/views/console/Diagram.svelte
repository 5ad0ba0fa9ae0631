<!-- @component The schema as a picture: a circle for each label, and an arrow for each type between two labels. -->
<script lang="ts">
  import { MediaQuery } from 'svelte/reactivity';
  import { coloursOf } from '../../graph/colours';
  import Graph from '../../graph/Graph.svelte';
  import { load } from '../../lib/load.svelte';
  import { count } from '../../lib/words';
  import Frame from './Frame.svelte';
  import { diagram } from './requests';
  import Tree from './Tree.svelte';

  let { onrun }: { onrun: (text: string) => void } = $props();

  const schema = load(diagram);
  const isNarrow = new MediaQuery('max-width: 720px');
  let chosen = $state<string>();

  const labels = $derived(schema.value?.labels ?? []);
  const label = $derived(labels.find(({ name }) => name === chosen));
  const most = $derived(Math.max(1, ...labels.map(({ total }) => total)));
  const colours = $derived(coloursOf(labels.map(({ name }) => name)));
  const nodes = $derived(
    labels.map(({ name, total }) => ({
      id: name,
      label: name,
      colour: colours.get(name),
      description: `${name}, ${count(total, 'node')}`,
      radius: 9 + 13 * Math.sqrt(total / most),
    })),
  );
  const onchoose = (id?: string) => (chosen = id);
  const onclear = () => onchoose();
</script>

{#snippet details()}
  {#if label}
    <button onclick={() => onrun(`MATCH (n:${label.written}) OPTIONAL MATCH p = (n)--() RETURN n, p LIMIT 25`)}>
      Show examples
    </button>
    <dl>
      {#each label.properties as [key, types]}<dt>{key}</dt>
        <dd>{types}</dd>{/each}
    </dl>
  {/if}
{/snippet}

{#if schema.error}
  <p class="error" role="alert">{schema.error.message}</p>
{:else if schema.value && nodes.length}
  {const { edges, partial } = $derived(schema.value)}
  <h2>Schema of the whole graph <small>Choose a label to see its properties and examples.</small></h2>
  {#if partial}<p class="lead">Only the largest labels and types are drawn.</p>{/if}
  {#if isNarrow.current}
    <Tree label="The schema as a diagram" {nodes} {edges} {chosen} {details} {onchoose} />
  {:else}
    <Frame label={label && 'Chosen label'} title={label?.name} onclose={onclear}>
      {#snippet picture(tools)}
        <Graph label="The schema as a diagram" {nodes} {edges} {chosen} directed {onchoose} {onclear} {tools} />
      {/snippet}
      <p role="status">{count(label?.total ?? 0, 'node')}</p>
      {@render details()}
    </Frame>
  {/if}
{:else if schema.value}
  <div class="empty">
    <p>No node has a label yet. Write a query, or load a table with <code>memoradb import</code>.</p>
  </div>
{/if}

<style>
  h2 {
    padding: 10px 0 8px;
    font-size: 15px;
  }
  small {
    margin-left: 6px;
  }
</style>

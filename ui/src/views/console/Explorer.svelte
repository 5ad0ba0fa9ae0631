<!-- @component A result's graph. Choosing a node shows its properties and adds a few of its relationships. -->
<script lang="ts">
  import Graph from '../../graph/Graph.svelte';
  import { count } from '../../lib/words';
  import Frame from './Frame.svelte';
  import { captionKey, setCaptionKey } from './kept.svelte';
  import { choices, painted } from './painting';
  import { results, type Elements } from './requests';

  let { graph }: { graph: Elements } = $props();

  const STEP = 9;
  const NODES_MAX = 300;
  const NEIGHBOURS = `
    MATCH (n) WHERE id(n) = $id RETURN n, COUNT { (n)--() };
    MATCH (n)-[r]-(m) WHERE id(n) = $id AND NOT id(r) IN $shown RETURN n, r, m LIMIT ${STEP}`;

  let added = $state.raw<(Elements & { by: string })[]>([]);
  let degrees = $state<Record<string, number>>({});
  let chosen = $state<string>();
  let failure = $state('');
  let colourBy = $state('');
  let sizeBy = $state('');

  const distinct = <T extends { id: string }>(items: T[]) => [
    ...new Map(items.map((item) => [item.id, item])).values(),
  ];
  const columns = $derived(new Map(graph.nodes.map((node) => [node.id, node.columns])));
  const withColumns = (node: Elements['nodes'][number]) => ({ ...node, columns: columns.get(node.id) ?? {} });
  const nodes = $derived(distinct([graph, ...added].flatMap((part) => part.nodes)).map(withColumns));
  const offered = $derived(choices(nodes));
  const edges = $derived(distinct([graph, ...added].flatMap((part) => part.edges)));
  const node = $derived(nodes.find(({ id }) => id === chosen));
  const captioned = $derived(
    nodes.map((node) => {
      const wanted = captionKey(node.group);
      return { ...node, label: node.properties.find(([key]) => key === wanted)?.[2] ?? node.label };
    }),
  );
  /** The property keys of each group's nodes. */
  const groups = $derived.by(() => {
    const found = new Map<string, Set<string>>();
    for (const { group, properties } of nodes) {
      for (const [key] of properties) found.set(group, (found.get(group) ?? new Set<string>()).add(key));
    }
    return found;
  });
  const edgesOf = (id: string) => edges.filter(({ from, to }) => from === id || to === id).map((edge) => edge.id);
  const isOpen = (id: string) => added.some(({ by }) => by === id);

  function choose(id: string) {
    chosen = id;
    failure = '';
    if (!isOpen(id)) grow(id);
  }

  async function grow(id: string) {
    try {
      const [own, near] = await results({ text: NEIGHBOURS, parameters: `{"id": ${id}, "shown": [${edgesOf(id)}]}` });
      if (!own.rows.length) throw new Error('This node no longer exists.');
      degrees[id] = Number(own.rows[0][1]);
      if (nodes.length >= NODES_MAX) throw new Error('The picture is full. Hide something to see more.');
      added = [...added, { ...(near.rows.length ? near : own).graph, by: id }];
      failure = '';
    } catch (error) {
      failure = (error as Error).message;
    }
  }
</script>

{#if nodes.length}
  <Frame label="Chosen node">
    {#snippet picture()}
      <Graph
        label="The result as a graph"
        nodes={painted(captioned, colourBy, sizeBy)}
        {edges}
        {chosen}
        directed
        onchoose={choose}
      />
    {/snippet}
    {#snippet panel()}
      <details open={!node}>
        <summary>Captions</summary>
        {#each groups as [group, keys] (group)}
          <label>
            {group}
            <select
              value={captionKey(group)}
              onchange={({ currentTarget }) => setCaptionKey(group, currentTarget.value)}
            >
              <option value="">Automatic</option>
              {#each keys as key}<option value={key}>{key}</option>{/each}
            </select>
          </label>
        {/each}
      </details>
      <details open={!node}>
        <summary>Colours and sizes</summary>
        <label>
          Colour by
          <select bind:value={colourBy}>
            <option value="">Label</option>
            {#each offered.all as key}<option value={key}>{key}</option>{/each}
          </select>
        </label>
        <label>
          Size by
          <select bind:value={sizeBy}>
            <option value="">Nothing</option>
            {#each offered.numeric as key}<option value={key}>{key}</option>{/each}
          </select>
        </label>
      </details>
      {#if node}
        {const shown = $derived(edgesOf(node.id).length)}
        <b>{node.group}</b>
        <p role="status">
          {#if failure}{failure}{:else if node.id in degrees}{shown} of {count(degrees[node.id], 'relationship')} shown{/if}
        </p>
        {#if shown < degrees[node.id]}<button onclick={() => grow(node.id)}>Show more</button>{/if}
        {#if added.some((part) => part.by === chosen && part.edges.length)}
          <button onclick={() => (added = added.filter(({ by }) => by !== chosen))}>Hide what it opened</button>
        {/if}
        <dl>
          {#each [...Object.entries(node.columns), ...node.properties] as [key, text]}<dt>{key}</dt>
            <dd dir="auto">{text}</dd>{/each}
        </dl>
      {:else}
        <p>Choose a node to see its properties and neighbours.</p>
        {#if graph.partial}<p>Only the first part of the result is drawn.</p>{/if}
      {/if}
    {/snippet}
  </Frame>
{:else}
  <p>These rows hold no nodes. To see a graph, return nodes, relationships or paths.</p>
{/if}

<style>
  button {
    margin: 4px 0;
  }
  details {
    margin-bottom: 10px;
  }
  label {
    display: grid;
    margin-top: 6px;
    color: var(--soft);
    font-size: 12px;
  }
  select {
    width: 100%;
    min-width: 0;
  }
</style>

<!-- @component A result's graph. Choosing a node shows its properties and adds a few of its relationships. -->
<script lang="ts">
  import { getAbortSignal } from 'svelte';
  import Graph from '../../graph/Graph.svelte';
  import { count, figure } from '../../lib/words';
  import { connect, mayReadElsewhere, type Connections } from './connecting';
  import Frame from './Frame.svelte';
  import { captionKey, setCaptionKey } from './kept.svelte';
  import { choices, painted } from './painting';
  import { results, type Elements, type Result } from './requests';

  let { result }: { result: Result } = $props();
  const graph = $derived(result.graph);

  const STEP = 9;
  const NODES_STEP = 100;
  const NODES_MAX = 300;
  const EDGES_PER_NODE = 3;
  const NEIGHBOURS = `
    MATCH (n) WHERE id(n) = $id RETURN n, COUNT { (n)--() };
    MATCH (n)-[r]-(m) WHERE id(n) = $id AND NOT id(r) IN $shown RETURN n, r, m LIMIT ${STEP}`;

  let limit = $state(NODES_STEP);
  const canConnect = $derived(!mayReadElsewhere(result.text));
  // A statement that returns relationships has chosen them, as a shortest path does.
  let connects = $derived(canConnect && !graph.total_edges);
  let connections = $state.raw<Connections>();
  let connectionFailure = $state('');
  let added = $state.raw<(Elements & { by: string })[]>([]);
  let degrees = $state<Record<string, number>>({});
  let chosen = $state<string>();
  let failure = $state('');
  let colourBy = $state('');
  let sizeBy = $state('');

  const distinct = <T extends { id: string }>(items: T[]) => [
    ...new Map(items.map((item) => [item.id, item])).values(),
  ];
  const returned = $derived(graph.nodes.slice(0, limit));
  const returnedById = $derived(new Map(returned.map((node) => [node.id, node])));
  const returnedEdges = $derived(
    graph.edges
      .filter(({ from, to }) => returnedById.has(from) && returnedById.has(to))
      .slice(0, EDGES_PER_NODE * limit),
  );
  /** Neighbours take the caption of the result's nodes with their labels. */
  const groupKeys = $derived(new Map(graph.nodes.map(({ group, key }) => [group, key])));
  const nodes = $derived(
    distinct([...returned, ...added.flatMap((part) => part.nodes)]).map((node) => {
      const first = returnedById.get(node.id);
      return { ...node, columns: first?.columns ?? {}, key: first?.key ?? groupKeys.get(node.group) ?? node.key };
    }),
  );
  const offered = $derived(choices(nodes));
  const resultEdges = $derived(distinct([...returnedEdges, ...(connections?.edges ?? [])]));
  const edges = $derived(distinct([...resultEdges, ...added.flatMap((part) => part.edges)]));
  const totalEdges = $derived(graph.total_edges + (connections?.total ?? 0));
  const hasMoreRows = $derived(result.rows.length < result.summary.rows);
  const isPartial = $derived(returned.length < graph.total_nodes || resultEdges.length < totalEdges);
  const node = $derived(nodes.find(({ id }) => id === chosen));
  const captioned = $derived(
    nodes.map((node) => {
      const textOf = (wanted: string | null) => node.properties.find(([key]) => key === wanted)?.[2];
      return { ...node, label: textOf(captionKey(node.group)) ?? textOf(node.key) ?? node.label };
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

  $effect(() => {
    connectionFailure = '';
    if (!connects || !returned.length) {
      connections = undefined;
      return;
    }
    const signal = getAbortSignal();
    const known = graph.edges.map(({ id }) => id);
    connect([...returnedById.keys()], known, EDGES_PER_NODE * limit - returnedEdges.length, signal).then(
      (found) => (connections = found),
      (error) => (connectionFailure = signal.aborted ? '' : error.message),
    );
  });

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
  {#if connectionFailure}<p class="error" role="alert">The nodes could not be connected. {connectionFailure}</p>{/if}
  {#if isPartial || hasMoreRows || graph.is_clipped}
    <p class="lead drawn" role="status">
      {figure(returned.length)} of {graph.is_clipped ? 'at least' : ''}
      {count(graph.total_nodes, 'node')} drawn, with
      {#if resultEdges.length < totalEdges}{figure(resultEdges.length)} of{/if}
      {count(totalEdges, 'relationship')}.
      {#if hasMoreRows}They are from the first {figure(result.rows.length)} of {count(result.summary.rows, 'row')}.{/if}
      {#if isPartial && limit < NODES_MAX}
        <button class="link" onclick={() => (limit += NODES_STEP)}>Draw more</button>
      {:else}
        To see others, use <code>WHERE</code> or <code>SKIP</code>.
      {/if}
    </p>
  {/if}
  <Frame label="Chosen node">
    {#snippet picture()}
      <!-- Placed nodes hardly move, so new connections need a new layout. -->
      {#key connections?.edges.length ?? 0}
        <Graph
          label="The result as a graph"
          nodes={painted(captioned, colourBy, sizeBy)}
          {edges}
          {chosen}
          directed
          onchoose={choose}
        />
      {/key}
    {/snippet}
    {#snippet panel()}
      {#if canConnect}
        <label class="connect"><input type="checkbox" bind:checked={connects} /> Connect the result's nodes</label>
      {/if}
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
  .connect {
    display: flex;
    align-items: center;
    gap: 4px;
    margin: 0 0 10px;
  }
  .drawn {
    margin-bottom: 8px;
  }
  select {
    width: 100%;
    min-width: 0;
  }
</style>

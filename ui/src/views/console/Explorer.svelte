<!-- @component A result's graph. Choosing a node or a relationship shows its properties. -->
<script lang="ts">
  import { getAbortSignal } from 'svelte';
  import { shorten } from '../../graph/captions';
  import Graph from '../../graph/Graph.svelte';
  import { count, figure } from '../../lib/words';
  import { connect, readEndpoints } from './connecting';
  import { Exploration, type Kind } from './exploration.svelte';
  import Frame from './Frame.svelte';
  import { captionKey } from './kept.svelte';
  import { painted } from './painting';
  import { isStored, type Result, type Texts } from './requests';
  import Settings from './Settings.svelte';

  let { result }: { result: Result } = $props();

  const graph = $derived(result.graph);
  const drawn = $derived(new Exploration(result));
  // A statement that returns relationships has chosen them, as a shortest path does.
  let connects = $derived(!graph.total_edges);
  let connectionFailure = $state('');
  let endpointFailure = $state('');
  /** What the panel shows. */
  let chosen = $state.raw<{ node?: string; edge?: string; settings?: boolean }>({});
  /** New nodes may land anywhere, so the panel then gets a place of its own until it closes. */
  let hasExpanded = $state(false);
  let failure = $state('');
  let colourBy = $state('');
  let sizeBy = $state('');

  const nodes = $derived(
    drawn.nodes.map((node) => {
      const textOf = (wanted: string | null) => node.properties.find(([key]) => key === wanted)?.[2];
      return { ...node, label: textOf(captionKey(node.group)) ?? textOf(node.key) ?? node.label };
    }),
  );
  const nodeOf = (id?: string) => nodes.find((node) => node.id === id);
  const node = $derived(nodeOf(chosen.node));
  const edge = $derived(drawn.edges.find(({ id }) => id === chosen.edge));
  const panel = $derived(chosen.settings ? 'Settings' : node ? 'Chosen node' : edge && 'Chosen relationship');
  const title = $derived(node?.label ?? edge?.label ?? 'Settings');

  const resultEdges = $derived(graph.edges.length + (drawn.connections?.edges.length ?? 0));
  const totalEdges = $derived(graph.total_edges + (drawn.connections?.total ?? 0));
  const hasMoreRows = $derived(graph.rows < result.summary.rows);
  const isPartial = $derived(graph.nodes.length < graph.total_nodes || resultEdges < totalEdges);
  const isConnecting = $derived(connects && !drawn.connections && !connectionFailure);
  const hasEndpoints = $derived(graph.nodes.some((node) => node.is_endpoint));
  const isWaiting = $derived(isConnecting || (hasEndpoints && !drawn.endpoints && !endpointFailure));

  $effect(() => {
    if (!hasEndpoints) return;
    const signal = getAbortSignal();
    readEndpoints(result, signal).then(
      (found) => (drawn.endpoints = found),
      (error) => (endpointFailure = signal.aborted ? '' : error.message),
    );
  });

  $effect(() => {
    connectionFailure = '';
    drawn.connections = undefined;
    if (!connects || !graph.nodes.length) return;
    const signal = getAbortSignal();
    connect(result, signal).then(
      (found) => (drawn.connections = found),
      (error) => (connectionFailure = signal.aborted ? '' : error.message),
    );
  });

  function attempt(request: Promise<void>) {
    failure = '';
    request.catch((error) => (failure = error.message));
  }

  function choose(id: string) {
    chosen = { node: id };
    if (isStored({ id })) attempt(drawn.countRelationships(id));
  }

  function expand(id: string, kind?: Kind) {
    if (!isStored({ id })) return;
    hasExpanded = true;
    attempt(drawn.expand(id, kind));
  }

  function clear() {
    chosen = {};
    hasExpanded = false;
  }
</script>

{#snippet properties(element: { properties: string[][]; texts: Texts; columns?: Record<string, string> })}
  {const texts = $derived(new Map(element.texts))}
  <dl>
    {#each Object.entries(element.columns ?? {}) as [name, number]}
      <dt>{name}</dt>
      <dd>{number}</dd>
    {/each}
    {#each element.properties as [key, literal]}
      <dt>{key}</dt>
      <dd dir="auto" class={{ text: texts.has(key) }}>{texts.get(key) ?? literal}</dd>
    {/each}
  </dl>
  {#if !element.properties.length}<p>No properties.</p>{/if}
{/snippet}

{#snippet endpoint(id: string)}
  <button class="link" onclick={() => choose(id)}><bdi>{shorten(nodeOf(id)!.label.trim() || id)}</bdi></button>
{/snippet}

{#if graph.nodes.length}
  {#if connectionFailure}<p class="error" role="alert">The nodes could not be connected. {connectionFailure}</p>{/if}
  {#if endpointFailure}<p class="error" role="alert">The nodes could not be read. {endpointFailure}</p>{/if}
  {#if result.source.database !== null || result.source.as_of !== null}
    {const { database, as_of } = $derived(result.source)}
    <p class="lead source">
      Like the statement, the drawing reads the database {database ?? ''}
      {as_of === null ? 'as it is now' : 'as it was then'}.
    </p>
  {/if}
  {#if isPartial || hasMoreRows || graph.is_clipped}
    <p class="lead drawn" role="status">
      {figure(graph.nodes.length)} of {graph.is_clipped || hasMoreRows ? 'at least' : ''}
      {count(graph.total_nodes, 'node')} drawn, with
      {#if resultEdges < totalEdges}{figure(resultEdges)} of{/if}
      {count(totalEdges, 'relationship')}.
      {#if hasMoreRows}They are from the first {figure(graph.rows)} of {count(result.summary.rows, 'row')}.{/if}
      To see others, use <code>WHERE</code> or <code>SKIP</code>.
    </p>
  {/if}
  <Frame label={panel} {title} isBeside={hasExpanded} onclose={clear}>
    {#snippet picture(fullScreen)}
      <!-- Placed nodes do not move, so they are placed only once their connections are known. -->
      <Graph
        label="The result as a graph"
        nodes={isWaiting ? [] : painted(nodes, colourBy, sizeBy)}
        edges={isWaiting ? [] : drawn.edges}
        chosen={node?.id}
        chosenEdge={edge?.id}
        directed
        onchoose={choose}
        onchooseedge={({ id }) => (chosen = { edge: id })}
        onexpand={expand}
        onclear={clear}
      >
        {#snippet tools()}
          <span>
            {#if isWaiting}<small>Connecting the nodes…</small>{/if}
            {#if drawn.hidden.size}
              <button class="quiet" onclick={() => drawn.hidden.clear()}>
                Show {figure(drawn.hidden.size)} hidden
              </button>
            {/if}
            <button
              class="quiet"
              aria-expanded={!!chosen.settings}
              onclick={() => (chosen = { settings: !chosen.settings })}
            >
              Settings
            </button>
            {@render fullScreen()}
          </span>
        {/snippet}
      </Graph>
    {/snippet}
    {#if node}
      {const shown = $derived(drawn.edgesOf(node.id).length)}
      {const kinds = $derived(drawn.kinds.get(node.id))}
      {const degree = $derived(kinds?.reduce((sum, { total }) => sum + total, 0))}
      {const leaves = $derived(drawn.leavesOf(node.id))}
      <p>{node.group}</p>
      <p role="status">
        {#if !isStored(node)}This node is virtual. Only the result has it.{:else if failure}{failure}{:else if degree !== undefined}{figure(
            shown,
          )} of {count(degree, 'relationship')} shown{/if}
      </p>
      <div class="buttons">
        {#if shown < (degree ?? 0)}<button onclick={() => expand(node.id)}>Show more</button>{/if}
        {#if drawn.isExpanded(node.id)}
          <button onclick={() => drawn.collapse(node.id)}>Hide what it opened</button>
        {:else if leaves.length}
          <button onclick={() => drawn.hide(leaves)}>Hide {count(leaves.length, 'neighbour')}</button>
        {/if}
        <button onclick={() => drawn.hide([node.id])}>Hide node</button>
      </div>
      {#if kinds?.length}
        <ul class="kinds" aria-label="Relationships by type and direction">
          {#each kinds as kind}
            {const drawnOfKind = $derived(drawn.edgesOfKind(node.id, kind).length)}
            <li>
              <button class="quiet" disabled={drawnOfKind >= kind.total} onclick={() => expand(node.id, kind)}>
                <span>
                  <bdi>{shorten(kind.type)}</bdi>, {kind.isOutgoing ? 'outgoing' : 'incoming'}: {figure(drawnOfKind)} of
                  {figure(kind.total)}
                </span>
              </button>
            </li>
          {/each}
        </ul>
      {/if}
      {@render properties(node)}
    {:else if edge}
      <p role="status">From {@render endpoint(edge.from)} to {@render endpoint(edge.to)}</p>
      {@render properties(edge)}
    {:else}
      <label><input type="checkbox" bind:checked={connects} /> Connect the result's nodes</label>
      <Settings {nodes} bind:colourBy bind:sizeBy />
    {/if}
  </Frame>
{:else}
  <p>These rows hold no nodes. To see a graph, return nodes, relationships or paths.</p>
{/if}

<style>
  .buttons,
  label {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px;
    margin-top: 8px;
    font-size: 13px;
  }
  .kinds {
    max-height: 180px;
    margin: 8px 0 0;
    padding: 0;
    overflow-y: auto;
    list-style: none;
    font-size: 13px;
  }
  .kinds button {
    height: auto;
    text-align: start;
    white-space: normal;
  }
  dd.text {
    font: 14px/1.4 var(--serif);
    white-space: pre-wrap;
  }
  .source,
  .drawn {
    margin-bottom: 8px;
  }
</style>

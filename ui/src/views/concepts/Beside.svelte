<!-- @component A graph that fills the page and, beside it, the memories of the chosen topic or line. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { GraphEdge, GraphNode } from '../../graph/elements';
  import Graph from '../../graph/Graph.svelte';
  import Reading from './Reading.svelte';

  interface Props {
    label: string;
    nodes: GraphNode[];
    edges: GraphEdge[];
    chosen: string;
    onchoose: (name: string) => void;
    actions?: Snippet;
    /** Says what the graph leaves out, and offers more. */
    note: Snippet;
  }
  let { chosen, onchoose, actions, note, ...graph }: Props = $props();
  let line = $state.raw<GraphEdge>();
  const name = $derived(line?.from ?? chosen);

  let beside: HTMLElement;

  /** On a narrow screen the memories are below the graph, so the page scrolls until both are in sight. */
  function read(edge?: GraphEdge) {
    line = edge;
    beside.scrollIntoView({ block: 'start' });
  }

  function choose(topic: string) {
    read();
    onchoose(topic);
  }
</script>

<div class="beside" bind:this={beside}>
  <div class="drawing">
    <Graph
      {...graph}
      searchable={false}
      chosen={line ? undefined : chosen}
      chosenEdge={line?.id}
      onchoose={choose}
      onchooseedge={read}
      onclear={line && (() => (line = undefined))}
    />
    <p>{@render note()}</p>
  </div>
  {#key line?.id ?? chosen}
    <section aria-label="The chosen topic"><Reading {name} other={line?.to} {actions} /></section>
  {/key}
</div>

<style>
  .beside {
    flex: 1;
    min-height: 0;
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr) 340px;
    border-top: 1px solid var(--line);
  }
  .drawing {
    display: grid;
    grid-template: minmax(0, 1fr) auto / minmax(0, 1fr);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 8px;
    padding: 4px 12px 8px;
    font-size: 12px;
    color: var(--soft);
  }
  section {
    padding: 16px;
    border-left: 1px solid var(--line);
    overflow: auto;
  }
  @media (max-width: 900px) {
    .beside {
      --graph-height: clamp(340px, 50dvh, 440px);
      flex: none;
      grid-template: auto minmax(50dvh, auto) / minmax(0, 1fr);
    }
    section {
      border-left: 0;
      border-top: 1px solid var(--line);
    }
  }
</style>

<!-- @component The schema for a narrow screen: one label below the other, each with the arrows that leave it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { GraphEdge, GraphNode } from '../../graph/elements';

  interface Props {
    label: string;
    nodes: GraphNode[];
    edges: GraphEdge[];
    chosen?: string;
    onchoose: (id?: string) => void;
    /** What is shown below the chosen one. */
    details: Snippet;
  }
  let { label, nodes, edges, chosen, onchoose, details }: Props = $props();

  function targetsByType(from: string) {
    const targets = new Map<string | undefined, string[]>();
    for (const edge of edges) {
      if (edge.from === from) targets.set(edge.label, [...(targets.get(edge.label) ?? []), edge.to]);
    }
    return targets;
  }
</script>

<div role="group" aria-label={label}>
  {#each nodes as { id, description } (id)}
    <button class="chip" aria-expanded={id === chosen} onclick={() => onchoose(id === chosen ? undefined : id)}>
      {description}
    </button>
    <ul>
      {#each targetsByType(id) as [type, targets]}<li><small>{type} →</small> {targets.join(', ')}</li>{/each}
    </ul>
    {#if id === chosen}<div class="note">{@render details()}</div>{/if}
  {/each}
</div>

<style>
  div {
    overflow-wrap: anywhere;
  }
  button {
    margin-top: 8px;
    border-color: var(--edge);
    white-space: normal;
  }
  ul {
    margin-left: 14px;
    border-left: 1px solid var(--edge);
  }
  li {
    padding: 4px 0 0 12px;
  }
  .note {
    margin: 8px 0;
  }
  .note :global(dd) {
    margin-bottom: 6px;
    font: 12px/1.5 var(--mono);
    color: var(--soft);
  }
</style>

<!-- @component The colours of a drawing's groups, and its relationship types. Pressing a type highlights its lines. -->
<script lang="ts">
  import { figure } from '../lib/words';
  import { shorten } from './captions';
  import type { GraphEdge } from './elements';

  interface Props {
    groups: [group: string, colour: string][];
    edges: GraphEdge[];
    chosenType?: string;
  }
  let { groups, edges, chosenType = $bindable() }: Props = $props();

  /** How many groups, and how many types, are listed until the user asks for all. */
  const LISTED_MAX = 12;
  let showsAll = $state(false);

  /** Each type with its number of edges, the most frequent first. */
  const types = $derived.by(() => {
    const counts = new Map<string, number>();
    for (const { label } of edges) if (label) counts.set(label, (counts.get(label) ?? 0) + 1);
    return [...counts].sort(([a, many], [b, others]) => others - many || a.localeCompare(b));
  });
  const listed = <T,>(all: T[]) => (showsAll ? all : all.slice(0, LISTED_MAX));
  const unlisted = $derived(groups.length + types.length - listed(groups).length - listed(types).length);
</script>

<div class="legend" role="group" aria-label="Legend">
  {#each listed(groups) as [group, colour]}
    <span><i style:background={colour}></i> <bdi>{shorten(group)}</bdi></span>
  {/each}
  {#each listed(types) as [type, total] (type)}
    <button
      class="quiet"
      title="Highlight this type"
      aria-pressed={type === chosenType}
      onclick={() => (chosenType = type === chosenType ? undefined : type)}
    >
      → <bdi>{shorten(type)}</bdi>
      {figure(total)}
    </button>
  {/each}
  {#if unlisted}<button class="quiet" onclick={() => (showsAll = true)}>and {figure(unlisted)} more</button>{/if}
</div>

<style>
  .legend {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    min-height: 32px;
    max-height: 104px;
    overflow-y: auto;
    gap: 0 12px;
    padding: 2px 12px 6px;
    font-size: 12px;
    color: var(--soft);
  }
  button {
    min-height: 24px;
    margin: 0 -4px;
    padding: 0 4px;
    font-size: inherit;
  }
  i {
    display: inline-block;
    width: 9px;
    height: 9px;
    border-radius: 50%;
  }
</style>

<!-- @component Choose the properties that caption, colour and size a result's nodes. -->
<script lang="ts">
  import { captionKey, setCaptionKey } from './kept.svelte';
  import { choices } from './painting';
  import type { Elements } from './requests';

  interface Props {
    nodes: Elements['nodes'];
    colourBy: string;
    sizeBy: string;
  }
  let { nodes, colourBy = $bindable(), sizeBy = $bindable() }: Props = $props();

  const offered = $derived(choices(nodes));
  /** The property keys of each group's nodes. */
  const groups = $derived.by(() => {
    const found = new Map<string, Set<string>>();
    for (const { group, properties } of nodes) {
      for (const [key] of properties) found.set(group, (found.get(group) ?? new Set<string>()).add(key));
    }
    return found;
  });
</script>

{#snippet options(usual: string, keys: Iterable<string>)}
  <option value="">{usual}</option>
  {#each keys as key}<option value={key}>{key}</option>{/each}
{/snippet}

<fieldset>
  <legend>Colours and sizes</legend>
  <label class="choice">Colour by <select bind:value={colourBy}>{@render options('Label', offered.all)}</select></label>
  <label class="choice">
    Size by <select bind:value={sizeBy}>{@render options('Relationships', offered.numeric)}</select>
  </label>
</fieldset>
{#if groups.size}
  <fieldset>
    <legend>Captions</legend>
    {#each groups as [group, keys] (group)}
      <label class="choice">
        {group}
        <select bind:value={() => captionKey(group), (key) => setCaptionKey(group, key)}>
          {@render options('Automatic', keys)}
        </select>
      </label>
    {/each}
  </fieldset>
{/if}

<style>
  fieldset {
    margin-top: 10px;
    font-size: 13px;
  }
  legend {
    padding: 0;
    font-weight: 600;
  }
  label {
    display: grid;
    grid-template-columns: 1fr 130px;
    align-items: center;
    gap: 8px;
    margin-top: 4px;
  }
  .choice select {
    border: 1px solid var(--line);
  }
</style>

<!-- @component The fields `space` and `project` of a form. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import { store } from '../../lib/store.svelte';
  import type { Place } from './place';

  /** With `isKept`, an empty field leaves the memories where they are. */
  let { place = $bindable(), isKept = false }: { place: Place; isKept?: boolean } = $props();
  const id = $props.id();
  const known = load(() => call('browse', { limit: 0 }));
  const fields = $derived([
    ['space', 'Space', store.about?.home || 'Default space'],
    ['project', 'Project', 'No project'],
  ] as const);
</script>

{#each fields as [name, label, empty] (name)}
  <label>
    {label}
    <input {name} placeholder={isKept ? 'As before' : empty} list="{id}-{name}" dir="auto" bind:value={place[name]} />
  </label>
  <datalist id="{id}-{name}">
    {#each Object.keys(known.value?.counts?.[name] ?? {}).filter(Boolean) as value}<option {value}></option>{/each}
  </datalist>
{/each}

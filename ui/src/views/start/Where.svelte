<!-- @component The fields `space` and `project` of a form, filled with those of the page. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import { chosen, store } from '../../lib/store.svelte';

  const id = $props.id();
  const known = load(() => call('browse', { limit: 0 }));
</script>

{#each [['space', 'Space', store.about?.home || 'Default space'], ['project', 'Project', 'No project']] as [name, label, placeholder]}
  <label>{label} <input {name} {placeholder} list="{id}-{name}" dir="auto" defaultValue={chosen(name) ?? ''} /></label>
  <datalist id="{id}-{name}">
    {#each Object.keys(known.value?.counts?.[name] ?? {}).filter(Boolean) as value}<option {value}></option>{/each}
  </datalist>
{/each}

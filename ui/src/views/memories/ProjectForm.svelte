<!-- @component Ask for the name of a project, and suggest those that exist. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';

  interface Props {
    label: string;
    action: string;
    value?: string;
    /** Whether to offer no project, which submits an empty name. */
    mayBeNone?: boolean;
    submit: (name: string) => unknown;
    cancel: () => void;
  }
  let { label, action, value = '', mayBeNone = false, submit, cancel }: Props = $props();

  const known = load(() => call('projects', {}));
  const id = $props.id();
  let input: HTMLInputElement;
  $effect(() => input.select());

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (input.value.trim()) submit(input.value.trim());
  }
</script>

<form class="fields" {onsubmit}>
  <label for="{id}-name">{label}</label>
  <input
    bind:this={input}
    id="{id}-name"
    list={id}
    dir="auto"
    required
    defaultValue={value}
    onkeydown={({ key }) => key === 'Escape' && cancel()}
  />
  <datalist {id}>
    {#each known.value?.projects ?? [] as { name } (name)}<option value={name}></option>{/each}
  </datalist>
  <button>{action}</button>
  {#if mayBeNone}<button type="button" onclick={() => submit('')}>Applies to all projects</button>{/if}
  <button type="button" class="quiet" onclick={cancel}>Cancel</button>
</form>

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
    margin: 6px 0;
  }
  input {
    flex: 1;
    min-width: 160px;
    max-width: 360px;
  }
</style>

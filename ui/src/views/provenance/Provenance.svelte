<!-- @component What one memory rests on, and what rests on it. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Evidence from './Evidence.svelte';
  import Path from './Path.svelte';
  import { markChecked } from './provenance';

  let { id, space, isCurrent }: { id: string; space?: string; isCurrent: boolean } = $props();
  let limit = $state(25);
  const why = load(() => call('why', { id, space, limit }));
  const impact = load(() => call('impact', { id, space, limit }));
  const sources = $derived(why.value?.memories ?? []);
  const dependants = $derived(impact.value?.memories ?? []);
  const own = $derived(sources.at(0));
</script>

{#if own && (sources.length > 1 || own.deleted_sources || own.steps || own.episodes?.[0].raw)}
  <h2>What it rests on</h2>
  {#if own.stale && isCurrent}
    <p class="note waiting">
      Its evidence has changed, so this may be out of date.
      <button class="link" onclick={() => markChecked(own)}><b>Confirm that it is still valid</b></button>
    </p>
  {/if}
  <Evidence memory={own} />
  {#if own.deleted_sources}
    <p class="none">Sources that were deleted for their age: {own.deleted_sources}</p>
  {/if}
  <Path memories={sources} via={id} label="What it rests on" />
  {#if sources.length === limit}<button onclick={() => (limit *= 4)}>More evidence</button>{/if}
{/if}
{#if dependants.length}
  <h2>What rests on it</h2>
  <Path memories={dependants} via={id} label="What rests on it" />
  {#if dependants.length === limit}<button onclick={() => (limit *= 4)}>More that rests on it</button>{/if}
{/if}

<style>
  h2 {
    margin: 32px 0 6px;
    font-size: 13px;
    font-weight: 650;
  }
  .note {
    margin-bottom: 8px;
  }
</style>

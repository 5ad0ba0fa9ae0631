<!-- @component One statement's result, as a table, a graph, a chart or a plan. -->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import { say } from '../../lib/changes.svelte';
  import { isRepeatedGesture } from '../../lib/gesture';
  import { count, figure } from '../../lib/words';
  import { measures } from './chart';
  import Chart from './Chart.svelte';
  import Explorer from './Explorer.svelte';
  import Plan from './Plan.svelte';
  import { download, isGraph, type Result } from './requests';
  import Table from './Table.svelte';
  import Working from './Working.svelte';

  let { result, parameters }: { result: Result; parameters: string } = $props();

  const { text, rows, summary } = $derived(result);
  const changes = $derived(
    Object.entries(summary.counters).map(([name, n]) => `${name.replaceAll('_', ' ')}: ${figure(n)}`),
  );
  const canExport = $derived(summary.query_type === 'r' && rows.length > 0);
  let tab = $derived(summary.plan_tree ? 'Plan' : isGraph(result) ? 'Graph' : 'Table');
  /** A drawing stays behind the other tabs, with all that the user has opened and arranged. */
  let wasDrawn = false;
  const hasDrawing = $derived((wasDrawn ||= tab === 'Graph'));
  let exporting = $state.raw<AbortController>();
  let isByProperty = $state(false);
  const table = $derived((isByProperty && result.by_property) || result);

  async function save(format: string) {
    if (exporting || isRepeatedGesture()) return;
    const { signal } = (exporting = new AbortController());
    try {
      await download({ text, parameters, by_property: isByProperty }, format, signal);
    } catch (error) {
      say(signal.aborted ? 'The export was cancelled.' : (error as Error).message);
    }
    exporting = undefined;
  }
  onDestroy(() => exporting?.abort());
</script>

<div class="tabs">
  {#each ['Table', measures(result).length ? 'Chart' : 'Graph', 'Plan'] as name}<button
      aria-pressed={tab === name}
      onclick={() => (tab = name)}
    >
      {name}
    </button>{/each}
  <span class="space"></span>
  <small role="status">{count(summary.rows, 'row')} in {summary.time_ms.toFixed(1)} ms</small>
  {#if canExport}
    <span>
      {#each ['csv', 'json'] as format}<button disabled={!!exporting} onclick={() => save(format)}>
          Export {format.toUpperCase()}
        </button>{/each}
    </span>
  {/if}
</div>
{#if exporting}<Working label="Exporting {count(summary.rows, 'row')}…" oncancel={() => exporting?.abort()} />{/if}
{#if result.has_written}<p class="note">{['Done', ...changes].join(', ')}.</p>{/if}
{#if hasDrawing}<div class="explorer" hidden={tab !== 'Graph'}><Explorer {result} /></div>{/if}
{#if tab === 'Plan'}
  <Plan {result} {parameters} />
{:else if tab === 'Chart'}
  <Chart {result} />
{:else if tab === 'Table'}
  {#if rows.length}
    {#if result.by_property}
      <label><input type="checkbox" bind:checked={isByProperty} /> Properties as columns</label>
    {/if}
    {#key table}<Table label="Rows" columns={table.columns} rows={table.rows} />{/key}
    {#if table.rows.length < summary.rows}
      <small>
        The table holds the first {count(table.rows.length, 'row')}. A heading sorts only these.
        {#if canExport}An export has all.{/if}
      </small>
    {/if}
  {:else if result.is_explained}
    <p class="none">The statement is valid. EXPLAIN does not run it.</p>
  {:else if summary.rows}
    <p class="none">The statement was stopped after it had finished, before its rows were shown.</p>
  {:else if !result.has_written}
    <p class="none">{result.columns.length || summary.query_type === 'r' ? 'No rows.' : 'Nothing was changed.'}</p>
  {/if}
{/if}

<style>
  .explorer:not([hidden]) {
    display: contents;
  }
  .tabs {
    flex-wrap: wrap;
    padding: 4px 0;
  }
  label {
    display: flex;
    align-items: center;
    gap: 4px;
    font-size: 13px;
  }
  .tabs small {
    margin-right: 8px;
  }
</style>

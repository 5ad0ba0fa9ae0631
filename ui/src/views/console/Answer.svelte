<!-- @component One statement's result, as a table, a graph, a chart or a plan. -->
<script lang="ts">
  import { say } from '../../lib/changes.svelte';
  import { count, figure } from '../../lib/words';
  import { measures } from './chart';
  import Chart from './Chart.svelte';
  import Explorer from './Explorer.svelte';
  import Plan from './Plan.svelte';
  import { download, isGraph, type Result } from './requests';
  import Table from './Table.svelte';

  let { result, parameters }: { result: Result; parameters: string } = $props();

  const { text, rows, summary } = $derived(result);
  const changes = $derived(
    Object.entries(summary.counters).map(([name, n]) => `${name.replaceAll('_', ' ')}: ${figure(n)}`),
  );
  const canExport = $derived(summary.query_type === 'r' && rows.length > 0);
  let tab = $derived(summary.plan_tree ? 'Plan' : isGraph(result) ? 'Graph' : 'Table');
  let exporting = $state(false);
  let isByProperty = $state(false);
  const table = $derived((isByProperty && result.by_property) || result);

  async function save(format: string) {
    exporting = true;
    await download({ text, parameters }, format).catch((error) => say(error.message));
    exporting = false;
  }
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
      {#each ['csv', 'json'] as format}<button disabled={exporting} onclick={() => save(format)}>
          Export {format.toUpperCase()}
        </button>{/each}
    </span>
  {/if}
</div>
{#if changes.length}<p class="note">Done, {changes.join(', ')}.</p>{/if}
{#if tab === 'Plan'}
  <Plan {result} {parameters} />
{:else if tab === 'Graph'}
  <Explorer {result} />
{:else if tab === 'Chart'}
  <Chart {result} />
{:else if rows.length}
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
{:else if !changes.length}
  <p class="none">No rows.</p>
{/if}

<style>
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

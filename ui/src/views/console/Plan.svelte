<!-- @component A statement's operators. If it ran without EXPLAIN or PROFILE, the plan is requested now. -->
<script lang="ts">
  import { getAbortSignal } from 'svelte';
  import { isRepeatedGesture } from '../../lib/gesture';
  import { resultsOf, run, type Operator, type Result } from './requests';
  import Table from './Table.svelte';
  import Working from './Working.svelte';

  let { result, parameters }: { result: Result; parameters: string } = $props();

  let mode = $state<'EXPLAIN' | 'PROFILE'>('EXPLAIN');
  const plan = $derived.by(async () => {
    if (mode === 'EXPLAIN' && result.summary.plan_tree) return result.summary.plan_tree;
    const [{ summary }] = resultsOf(await run({ text: result.text, parameters, mode }, getAbortSignal()));
    return summary.plan_tree;
  });

  const flat = (step: Operator): Operator[] => [step, ...step.children.flatMap(flat)];
  const whole = (rows?: number | null) => rows?.toLocaleString('en', { maximumFractionDigits: 0 }) ?? '';

  function table(root: Operator) {
    const names = ['Operator', 'Details', 'Rows expected', ...(root.rows === undefined ? [] : ['Rows found', 'ms'])];
    const rows = flat(root).map((step) => [
      (step.depth ? '└ '.padStart(step.depth + 1) : '') + step.operator,
      step.details,
      whole(step.rows_estimated),
      whole(step.rows),
      step.time_ms?.toFixed(2) ?? '',
    ]);
    return {
      columns: names.map((name, i) => ({ name, numeric: i > 1 })),
      rows: rows.map((row) => row.slice(0, names.length)),
    };
  }
</script>

{#await plan}
  {#if mode === 'PROFILE'}
    <Working label="Running the statement to measure it…" oncancel={() => (mode = 'EXPLAIN')} />
  {:else}
    <p role="status">Waiting for the plan…</p>
  {/if}
{:then root}
  {#if root}
    <Table label="Plan" {...table(root)} />
    <p>
      Rows flow from the bottom to the top.
      {#if root.rows === undefined && result.summary.query_type === 'r'}
        <button class="link" onclick={() => isRepeatedGesture() || (mode = 'PROFILE')}>Run and measure</button>
      {/if}
    </p>
  {:else}
    <p role="status">A statement about users, roles or databases has no plan.</p>
  {/if}
{:catch error}
  <p role="alert">{error.message}</p>
{/await}

<style>
  p {
    padding: 12px;
    color: var(--soft);
  }
</style>

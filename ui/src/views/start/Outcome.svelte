<!-- @component The progress of an import or preview, and then its report. -->
<script lang="ts">
  import { isRepeatedGesture } from '../../lib/gesture';
  import { address } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import { count, figure } from '../../lib/words';
  import Preview from '../sources/Preview.svelte';
  import { inWords } from './advice';
  import type { Job } from './importing.svelte';

  const REMARKS = [
    ['failed', 'Failed'],
    ['warnings', 'Warnings'],
    ['skipped', 'Skipped'],
    ['hints', 'Note'],
  ] as const;
  /** The words for what an import did, and for what a preview says that it would do. */
  const OUTCOMES: Record<string, [string, string]> = {
    known: ['already there', 'already there'],
    ended: ['ended', 'would end'],
    moved: ['moved', 'would move'],
    corrected: ['corrected', 'would be corrected'],
    retracted: ['removed as in the export', 'would be removed as in the export'],
    disputed: ['corrected on both sides, to review', 'would be corrected on both sides'],
    forgotten: ['left removed', 'would stay removed'],
    hidden: ['withheld with what was not to be kept', 'would be withheld with what was not to be kept'],
  };

  let { job }: { job: Job } = $props();
  const { report, progress } = $derived(job);
  // A file that is read whole, such as a chat, is only stored afterwards, so its share then tells nothing.
  const share = $derived(progress && progress.share > 0 && progress.share < 0.99 ? { value: progress.share } : {});
  const close = () => (store.dialog = '');

  function cancel() {
    if (!isRepeatedGesture()) job.isCancelling = true;
  }
</script>

{#if job.isRunning}
  <div class="note running">
    <p>
      <b>{job.isPreview ? 'Reading' : 'Importing'} <bdi>{job.name}</bdi>…</b>
      {#if progress?.memories}{count(progress.memories, 'memory', 'memories')} so far.{/if}
    </p>
    <progress aria-label="Progress" {...share}></progress>
    <button disabled={job.isCancelling} onclick={cancel}>{job.isCancelling ? 'Cancelling…' : 'Cancel'}</button>
  </div>
{/if}
{#if job.error}<p class="error" role="alert">{job.error}</p>{/if}
<div aria-live="polite">
  {#if report}
    {const added = $derived(count(report.memories.added ?? 0, 'memory', 'memories'))}
    {#if report.stopped}
      <p class="error stopped" role="alert">
        {report.stopped.message}
        {#if report.stopped.advice}{inWords(report.stopped.advice)}{/if}
        {#if report.has_changes}What was stored until then stays. Importing the file again adds the rest.{/if}
      </p>
    {/if}
    {#if !(report.stopped && job.isPreview)}
      <p class="note">
        <b>{added} {job.isPreview ? 'would be stored.' : 'stored.'}</b>
        {#each Object.entries(OUTCOMES) as [name, [done, planned]]}
          {#if report.memories[name]}{figure(report.memories[name])} {job.isPreview ? planned : done}.{' '}{/if}
        {/each}
        {#each Object.entries(report.read) as [what, number]}Read {what}: {figure(number)}.{' '}{/each}
        {#if job.isPreview}Nothing was changed.{/if}
        {#if report.sources.length}
          <a href={address('sources', report.sources.length > 1 ? '' : report.sources[0])} onclick={close}>
            Read it, or remove it
          </a>
        {/if}
      </p>
    {/if}
    {#each REMARKS as [kind, heading]}
      {#each Object.entries(report[kind]) as [what, { count: times, examples, advice }]}
        <p class={['remark', { error: kind === 'failed' }]}>
          <b>{heading}:</b>
          {what} ({figure(times)})
          {#each examples as example}<br /><bdi>{example}</bdi>{/each}
          {#if advice}<br />{inWords(advice)}{/if}
          {#if advice?.step === 'replace_source'}
            <a href={address('sources', advice.values[0])} onclick={close}>Open the earlier one</a>
          {/if}
        </p>
      {/each}
    {/each}
    {#if report.preview && !report.stopped}<Preview summary={report.preview} />{/if}
    {#if Object.keys(report.failed).length}
      <details class="remark">
        <summary>Known formats</summary>
        {report.formats.join('; ')}
      </details>
    {/if}
  {/if}
</div>

<style>
  .note {
    margin: 0;
  }
  .running {
    display: flex;
    flex-wrap: wrap;
    gap: 6px 12px;
    align-items: center;
  }
  .running p {
    flex: 1 240px;
  }
  .stopped {
    margin-bottom: 10px;
  }
  .remark {
    margin-top: 10px;
    font-size: 13px;
  }
</style>

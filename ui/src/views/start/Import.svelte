<!-- @component Uploads a file to the importers of `memoradb memory import`, and shows their report. -->
<script lang="ts">
  import { post, type Failure } from '../../lib/api';
  import Dialog from '../../lib/Dialog.svelte';
  import { live } from '../../lib/live.svelte';
  import { count, figure } from '../../lib/words';
  import Where from './Where.svelte';

  type Remarks = Record<string, { count: number; examples: string[] }>;
  interface Report extends Record<keyof typeof REMARKS, Remarks> {
    read: Record<string, number>;
    memories: Record<string, number>;
    formats: string[];
  }

  const REMARKS = { failed: 'Failed', warnings: 'Warnings', skipped: 'Skipped' };
  const OUTCOMES = { known: 'already there', forgotten: 'left wrong or put away', ended: 'ended' };
  let report = $state.raw<Report>();
  let isImporting = $state(false);
  let error = $state('');

  async function onsubmit(event: SubmitEvent & { currentTarget: HTMLFormElement }) {
    event.preventDefault();
    const { file, ...options } = Object.fromEntries(new FormData(event.currentTarget));
    const { name, lastModified } = file as File;
    const query = new URLSearchParams({ ...options, name, modified: String(Math.floor(lastModified / 1000)) });
    [report, error, isImporting] = [undefined, '', true];
    try {
      report = JSON.parse(await post(`import?${query}`, file));
    } catch (failure) {
      error = `${(failure as Failure).message} What was stored until then stays.`;
    }
    isImporting = false;
    live.edits++;
  }
</script>

<Dialog title="Import a file">
  <p class="lead">
    An export of ChatGPT, Claude, WhatsApp, Telegram or Slack, mail, notes, documents, or a zip of them. Importing again
    adds only what is new. For folders and large files, run <code>memoradb memory import</code>.
  </p>
  <form {onsubmit}>
    <input class="field" type="file" name="file" aria-label="File" required />
    <div class="fields">
      <label>Your name in chats <input name="me" dir="auto" placeholder="Others get low trust" /></label>
      <Where />
    </div>
    <p class="submit">
      <span class="choice">
        <select name="dates" aria-label="Order of dates">
          <option value="">Dates as the file shows</option>
          <option value="day-first">Day first</option>
          <option value="month-first">Month first</option>
          <option value="year-first">Year first</option>
        </select>
      </span>
      <button class="main" disabled={isImporting}>{isImporting ? 'Importing…' : 'Import'}</button>
    </p>
  </form>
  {#if error}<p class="error" role="alert">{error}</p>{/if}
  <div aria-live="polite">
    {#if report}
      <p class="note">
        <b>{count(report.memories.added, 'memory', 'memories')} added.</b>
        {#each Object.entries(OUTCOMES) as [name, words]}
          {#if report.memories[name]}{figure(report.memories[name])} {words}.{' '}{/if}
        {/each}
        {#each Object.entries(report.read) as [what, number]}Read {what}: {figure(number)}.{' '}{/each}
      </p>
      {#each Object.entries(REMARKS) as [kind, heading]}
        {#each Object.entries(report[kind as keyof typeof REMARKS]) as [what, remark]}
          <p class={['remark', { error: kind === 'failed' }]}>
            <b>{heading}:</b>
            {what} ({figure(remark.count)})
            {#each remark.examples as example}<br /><bdi>{example}</bdi>{/each}
          </p>
        {/each}
      {/each}
      {#if Object.keys(report.failed).length}
        <details class="remark">
          <summary>Known formats</summary>
          {report.formats.join('; ')}
        </details>
      {/if}
    {/if}
  </div>
</Dialog>

<style>
  .note {
    margin: 0;
  }
  .remark {
    margin-top: 10px;
    font-size: 13px;
  }
</style>

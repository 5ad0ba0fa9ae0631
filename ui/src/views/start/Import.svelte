<!-- @component Uploads a file to the importers of `memoradb memory import`, and shows their report. -->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import Dialog from '../../lib/Dialog.svelte';
  import { again } from '../sources/imported.svelte';
  import { DATE_ORDERS } from './advice';
  import { imports, startImport } from './importing.svelte';
  import Outcome from './Outcome.svelte';
  import { placeOfPage } from './place';
  import Where from './Where.svelte';

  const SWITCHES = {
    keep_secrets: 'Keep what looks like a secret',
    erased: 'Include what was erased',
    branches: 'Include replaced prompts and answers',
  };
  const { source } = again;
  let place = $state(source ? { space: '', project: '' } : placeOfPage());
  let job = $state.raw(imports.latest?.isRunning ? imports.latest : undefined);

  onDestroy(() => {
    again.source = undefined;
    if (job?.isPreview) job.isCancelling = true;
  });

  function onsubmit(event: SubmitEvent & { currentTarget: HTMLFormElement }) {
    event.preventDefault();
    if (job?.isRunning) return;
    const { file, ...options } = Object.fromEntries(new FormData(event.currentTarget, event.submitter));
    job = startImport(file as File, options as Record<string, string>) ?? job;
  }

  /** A report describes the form as it was. */
  function onchange() {
    if (!job?.isRunning) job = undefined;
  }
</script>

<Dialog title={source ? `Import ${source.name} again` : 'Import a file'}>
  <p class="lead">
    {#if source}
      Choose the file again. This reading replaces the earlier one, and your corrections stay. Fields that you leave
      empty keep their values.
    {:else}
      An export of ChatGPT, Claude, WhatsApp, Telegram or Slack, mail, notes, documents, or a zip of them. Importing
      again adds only what is new.
    {/if}
    For folders and large files, run <code>memoradb memory import</code>. To make a graph of tables, such as CSV files
    or a SQLite database, run <code>memoradb import</code>.
  </p>
  <form {onsubmit} {onchange}>
    {#if source}<input type="hidden" name="source" value={source.id} />{/if}
    <input class="field" type="file" name="file" aria-label="File" required />
    <div class="fields">
      <label>Your name in chats <input name="me" dir="auto" placeholder="Others get low trust" /></label>
      <Where bind:place isKept={!!source} />
      <label>Encoding, if not Unicode <input name="encoding" placeholder="Such as cp1252" /></label>
    </div>
    <p class="switches">
      {#each Object.entries(SWITCHES) as [name, label]}
        <label><input type="checkbox" {name} value="1" /> {label}</label>
      {/each}
    </p>
    <p class="submit">
      <span class="choice">
        <select name="dates" aria-label="Order of dates">
          <option value="">{source ? 'Dates as before' : 'Dates as the file shows'}</option>
          {#each Object.entries(DATE_ORDERS) as [value, label]}<option {value}>{label}</option>{/each}
        </select>
      </span>
      <button name="dry_run" value="1" disabled={job?.isRunning}>Preview</button>
      <button class="main" disabled={job?.isRunning}>Import</button>
    </p>
  </form>
  {#if job}<Outcome {job} />{/if}
</Dialog>

<style>
  [name='dry_run'] {
    margin-left: auto;
  }
  .switches {
    display: flex;
    flex-wrap: wrap;
    gap: 6px 16px;
    margin-top: 12px;
    font-size: 13px;
  }
</style>

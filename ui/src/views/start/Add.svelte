<!-- @component Writes a memory. A text that was not saved is there again when the dialog reopens. -->
<script lang="ts" module>
  let content = $state('');
</script>

<script lang="ts">
  import { change } from '../../lib/changes.svelte';
  import Dialog from '../../lib/Dialog.svelte';
  import { store } from '../../lib/store.svelte';
  import Where from './Where.svelte';

  let form: HTMLFormElement;
  let isPinned = $state(store.dialog === 'pin');
  let isSaving = $state(false);
  let error = $state('');

  async function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (isSaving) return;
    const { topics = '', ...place } = Object.fromEntries([...new FormData(form)].filter(([, value]) => value));
    const about = String(topics)
      .split(',')
      .map((name) => name.trim())
      .filter(Boolean);
    const inputs = { content, about, ...place, source: 'human_curation', reason: 'Written in the web UI' };
    isSaving = true;
    const stored = await change(
      'store',
      inputs,
      ({ status, masked }) =>
        ({ reinforced: 'That was stored already.', rejected: 'Not stored: it was removed as wrong before.' })[status] ??
        (masked ? 'Stored, with [secret] in place of what looked like one.' : 'Stored.'),
      (failure) => (error = failure.message),
    );
    if (stored && isPinned && stored.status !== 'rejected')
      await change('pin', { ids: [stored.id] }, 'Stored and pinned.');
    if (stored) content = store.dialog = '';
    isSaving = false;
  }
</script>

<Dialog title="New memory">
  <form bind:this={form} {onsubmit}>
    <textarea
      class="field said"
      rows="4"
      dir="auto"
      required
      aria-label="The memory’s text"
      placeholder="One thing, in a whole sentence"
      bind:value={content}
      onkeydown={({ key, ctrlKey, metaKey }) => key === 'Enter' && (ctrlKey || metaKey) && form.requestSubmit()}
    ></textarea>
    <div class="fields">
      <label>About <input name="topics" dir="auto" placeholder="Names, with commas" /></label>
      <Where />
    </div>
    {#if error}<p class="error" role="alert">Not stored. {error}</p>{/if}
    <p class="submit">
      <label><input type="checkbox" bind:checked={isPinned} /> Pin it, so that every session starts with it</label>
      <button class="main" disabled={isSaving}>Store <kbd>Ctrl ⏎</kbd></button>
    </p>
  </form>
</Dialog>

<style>
  textarea {
    font-size: 18px;
    resize: vertical;
  }
</style>

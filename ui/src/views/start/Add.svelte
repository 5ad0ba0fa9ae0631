<!-- @component Writes a memory. A text that was not saved is there again, with its fields, when the dialog reopens. -->
<script lang="ts" module>
  const draft = $state({ content: '', topics: '', isPinned: false, place: { space: '', project: '' } });
</script>

<script lang="ts">
  import { call, type Answer } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import Dialog from '../../lib/Dialog.svelte';
  import { store } from '../../lib/store.svelte';
  import { placeOfPage } from './place';
  import Where from './Where.svelte';

  let form: HTMLFormElement;
  let error = $state('');
  if (!draft.content) Object.assign(draft, { topics: '', isPinned: false, place: placeOfPage() });
  if (store.dialog === 'pin') draft.isPinned = true;

  async function outcome({ id, status, masked, transaction }: Answer<'store'>): Promise<string> {
    if (status === 'rejected') return 'Not stored: it was removed as wrong before.';
    const secrets = masked ? ', with [secret] in place of what looked like one' : '';
    if (status === 'pending') return `Stored${secrets}. It waits for your approval.`;
    if (status !== 'reinforced') return `Stored${draft.isPinned ? ' and pinned' : ''}${secrets}.`;
    const [latest] = (await call('history', { id, limit: 1 })).revisions ?? [];
    const isRevived = latest?.transaction === transaction && latest?.after?.status === 'active';
    const known = isRevived ? 'That had been removed as outdated, and is in use again.' : 'That was stored already.';
    if (!draft.isPinned) return known;
    const { pinned } = await call('get', { id });
    return `${known} ${pinned ? 'It is pinned.' : 'It is locked, so it was not pinned.'}`;
  }

  async function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    const about = draft.topics
      .split(',')
      .map((name) => name.trim())
      .filter(Boolean);
    const inputs = {
      content: draft.content,
      about,
      space: draft.place.space || undefined,
      project: draft.place.project || undefined,
      pinned: draft.isPinned || undefined,
      source: 'human_curation',
      reason: 'Written in the web UI',
    };
    if (!(await change('store', inputs, outcome, (failure) => (error = failure.message)))) return;
    draft.content = '';
    store.dialog = '';
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    form.requestSubmit();
  }
</script>

<svelte:document {onkeydown} />

<Dialog title="New memory">
  <form bind:this={form} {onsubmit}>
    <textarea
      class="field said"
      rows="4"
      dir="auto"
      required
      aria-label="The memory’s text"
      placeholder="One thing, in a whole sentence"
      bind:value={draft.content}></textarea>
    <div class="fields">
      <label>About <input bind:value={draft.topics} dir="auto" placeholder="Names, with commas" /></label>
      <Where bind:place={draft.place} />
    </div>
    {#if error}<p class="error" role="alert">Not stored. {error}</p>{/if}
    <p class="submit">
      <label>
        <input type="checkbox" bind:checked={draft.isPinned} /> Pin it, so that every session starts with it
      </label>
      <button class="main">Store <kbd>Ctrl ⏎</kbd></button>
    </p>
  </form>
</Dialog>

<style>
  textarea {
    font-size: 18px;
    resize: vertical;
  }
</style>

<!-- @component Edits a memory in place. The draft stays until it is saved, and never replaces an unseen change. -->
<script lang="ts">
  import { change } from '../../lib/changes.svelte';
  import Diff from '../../lib/Diff.svelte';
  import { drafts, setText, type Draft } from './drafts.svelte';
  import { affected, isCurrent, type Inspected } from './memory';

  let { found, draft = $bindable() }: { found: Inspected; draft: Draft } = $props();
  const stored = $derived({ text: found.text, object: found.details?.object });
  const isStored = ({ text, object }: Draft['base']) => text === stored.text && object === stored.object;
  const isOvertaken = $derived(!isStored(draft.base) && !isStored(draft));
  let isSaving = $state(false);
  let error = $state('');

  const discard = () => delete drafts[found.memory.id];

  async function save() {
    if (isStored(draft)) return discard();
    if (!isCurrent(found.memory)) return (error = 'Revive this memory first.');
    const { id, version: expected, locked } = found.memory;
    const { text: content, object, reason } = draft;
    // Naming the lock lets its owner edit a locked memory.
    const inputs = {
      id,
      content,
      object,
      expected,
      locked: locked || null,
      reason: reason || 'Corrected in the web UI',
    };
    const { memory } = found;
    const summary = async () => `Corrected.${await affected(memory)}`;
    isSaving = true;
    if (await change('update', inputs, summary, (failure) => (error = failure.message))) delete drafts[id];
    isSaving = false;
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.isComposing) return;
    const field = event.target as HTMLElement;
    const submits = event.key === 'Enter' && (event.ctrlKey || event.metaKey || field.matches('input'));
    if (submits && !isOvertaken && !isSaving) save();
    if (event.key === 'Escape') isStored(draft) ? discard() : field.blur();
  }
</script>

<div>
  <textarea
    bind:value={() => draft.text, (text) => setText(draft, text)}
    class={{ long: found.text.length >= 300 }}
    rows="4"
    dir="auto"
    aria-label="The memory’s text"
    readonly={isSaving}
    {onkeydown}
    {@attach (field) => field.focus()}></textarea>
  {#if stored.object}
    <label>
      As a fact: <bdi class="said">{found.details?.subject} {found.details?.predicate?.replaceAll('_', ' ')}</bdi>
      <input bind:value={draft.object} dir="auto" {onkeydown} />
    </label>
  {/if}
  {#if isOvertaken}
    <p class="note waiting" role="alert">
      <b>Somebody else changed this while you were editing.</b> If you save yours, theirs stays in the history.<br />
      <Diff before={draft.base.text} after={stored.text} />
      {#if draft.base.object !== stored.object}<br /><Diff
          before={draft.base.object ?? ''}
          after={stored.object ?? ''}
        />{/if}
    </p>
  {:else if error}
    <p class="error" role="alert">Not saved. {error} Your text is kept.</p>
  {/if}
  <p class="buttons">
    <input bind:value={draft.reason} placeholder="Why? (if you like)" aria-label="Why" dir="auto" {onkeydown} />
    <button class="main" disabled={isSaving} onclick={save}>
      {#if isOvertaken}Save mine{:else}Save <kbd>Ctrl ⏎</kbd>{/if}
    </button>
    <button class="quiet" onclick={discard}>{isOvertaken ? 'Keep theirs' : 'Cancel'}</button>
  </p>
</div>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 8px;
    margin-bottom: 14px;
  }
  textarea,
  input {
    padding: 5px 10px;
    background: none;
    border: 1px solid var(--edge);
    border-radius: 6px;
    outline-offset: -1px;
  }
  textarea {
    font: 22px/1.35 var(--serif);
    resize: vertical;
  }
  .long {
    height: 50vh;
    font-size: 16px;
  }
  .note,
  .error {
    margin: 0;
  }
  label,
  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
  }
  input {
    flex: 1 1 260px;
  }
</style>

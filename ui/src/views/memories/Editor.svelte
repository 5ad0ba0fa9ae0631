<!-- @component Edits a memory in place. The draft stays until it is saved, and never replaces an unseen change. -->
<script lang="ts">
  import Diff from '../../lib/Diff.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { revive, update } from './actions';
  import { drafts, setText, type Draft } from './drafts.svelte';
  import { isRemoved, type Inspected } from './memory';

  let { found, draft = $bindable() }: { found: Inspected; draft: Draft } = $props();
  const stored = $derived({ text: found.text, object: found.details?.object });
  const isStored = ({ text, object }: Draft['base']) => text === stored.text && object === stored.object;
  const isOvertaken = $derived(!isStored(draft.base) && !isStored(draft));
  let isSaving = $state(false);
  let textarea: HTMLTextAreaElement;
  let error = $state('');

  const discard = () => delete drafts[found.memory.id];

  async function save() {
    if (isStored(draft)) return discard();
    if (isSaving || isRemoved(found.memory)) return;
    const { memory } = found;
    const { text: content, object, reason } = draft;
    const inputs = { content, object, ...(reason && { reason }) };
    isSaving = true;
    if (await update(memory, inputs, 'Corrected', (failure) => (error = failure.message))) delete drafts[memory.id];
    isSaving = false;
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.isComposing) return;
    const field = event.target as HTMLElement;
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey || field.matches('input'))) submit();
    if (event.key === 'Escape') isStored(draft) ? discard() : field.blur();
  }

  const submit = () => isOvertaken || save();

  // Escape leaves the field but keeps a changed text. These keys lead back to it.
  keys('The unsaved edit', () => ({ e: ['Go on editing', () => textarea.focus()] }));
  function onPageKeydown({ key, ctrlKey, metaKey, target }: KeyboardEvent) {
    if (key === 'Enter' && (ctrlKey || metaKey) && target === document.body) submit();
  }
</script>

<svelte:document onkeydown={onPageKeydown} />

<div>
  <textarea
    bind:this={textarea}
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
  {#if isRemoved(found.memory)}
    <p class="note waiting" role="alert">
      <b>This memory is no longer in use.</b> To save your text,
      <button class="link" onclick={() => revive([found.memory])}>revive it</button> first.
    </p>
  {:else if isOvertaken}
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
    <button class="main" disabled={isSaving || isRemoved(found.memory)} onclick={save}>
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

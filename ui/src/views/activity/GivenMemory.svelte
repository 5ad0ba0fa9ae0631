<!-- @component A memory as an assistant was given it, with the reason. It can be corrected in place, or removed. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import { beginDraft, drafts } from '../memories/drafts.svelte';
  import Editor from '../memories/Editor.svelte';
  import { isCurrent } from '../memories/memory';
  import { askToRemove } from '../memories/removing.svelte';
  import Mention from './Mention.svelte';
  import type { Mentioned } from './trail';

  /** `reason` is empty if it is that of the memory above. */
  let { memory, reason }: { memory: Mentioned; reason?: string } = $props();
  const id = $derived(memory.id);
  let editing = $state<'no' | 'asked' | 'open'>('no');
  const isWanted = $derived(editing !== 'no');
  const inspected = load(async () => (isWanted ? call('inspect', { id }) : undefined));
  let item: HTMLElement;

  $effect(() => {
    const found = inspected.value;
    if (editing === 'asked' && found && !inspected.loading) {
      beginDraft(found);
      editing = 'open';
    } else if (editing === 'open' && !drafts[id]) {
      editing = 'no';
      item.focus();
    }
  });
</script>

<li class="given" tabindex="-1" bind:this={item}>
  {#if editing === 'open' && inspected.value && drafts[id]}
    <Editor found={inspected.value} bind:draft={drafts[id]} />
  {:else}
    <div>
      {#if reason}<p class="why"><small dir="auto" title={memory.why}>Why: {reason}</small></p>{/if}
      <Mention {memory} />
      {#if inspected.error}<p class="error" role="alert">{inspected.error.message}</p>{/if}
    </div>
    {#if isCurrent(memory)}
      <p class="actions">
        <button class="quiet" name="correct" onclick={() => (editing = 'asked')}>Correct <kbd>E</kbd></button>
        <button
          class="quiet"
          name="remove"
          onclick={() => askToRemove([{ id, content: memory.now ?? memory.content }])}
        >
          Remove <kbd>R</kbd>
        </button>
      </p>
    {/if}
  {/if}
</li>

<style>
  li {
    display: flex;
    gap: 0 8px;
    padding: 5px 4px 5px 14px;
    font-size: 15px;
    border-radius: 0 6px 6px 0;
    outline-offset: -2px;
  }
  li > :global(div) {
    flex: 1;
    min-width: 0;
  }
  .why {
    margin-bottom: 2px;
    line-height: 1.2;
  }
  .actions {
    align-self: start;
    display: flex;
  }
  .actions button {
    min-height: 26px;
    padding: 2px 6px;
    font-size: 13px;
  }
  li:hover,
  li:focus-within {
    background: var(--hover);
  }
  /* Keys act on the first memory while no other is pointed at, so it shows them. */
  @media (hover: hover) and (min-width: 721px) {
    li:not(:hover, :focus-within) .actions {
      opacity: 0;
    }
    :global(article:not(:has(.given:hover, .given:focus-within)) > section:first-of-type) li:first-child .actions {
      opacity: 1;
    }
  }
  @media (max-width: 720px) {
    li {
      flex-direction: column;
    }
    .actions {
      margin-left: -7px;
    }
  }
</style>

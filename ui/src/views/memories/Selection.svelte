<!-- @component What can be done with the selected memories, each as one change. -->
<script lang="ts">
  import Speaker from '../../lib/Speaker.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { figure } from '../../lib/words';
  import { askToErase } from './erasing.svelte';
  import { archive, isCurrent, merge, moveTo, retract, revive, toggleLock, togglePin, type Listed } from './memory';
  import ProjectForm from './ProjectForm.svelte';

  let { memories, clear }: { memories: Listed[]; clear: () => void } = $props();
  const MERGED_MAX = 100;
  let isMerging = $state(false);
  let isMoving = $state(false);
  const canMerge = $derived(memories.length > 1 && memories.length <= MERGED_MAX && memories.every(isCurrent));

  async function run(action: typeof merge, ordered = memories) {
    if (await action(ordered)) clear();
  }
</script>

<div class="selection" role="group" aria-label="Selected memories">
  <p>
    <b>{figure(memories.length)} selected</b>
    <button class="quiet" onclick={clear}>Select none</button>
    <span class="space"></span>
    {#if canMerge}<button aria-pressed={isMerging} onclick={() => (isMerging = !isMerging)}>Merge…</button>{/if}
    <button aria-pressed={isMoving} onclick={() => (isMoving = !isMoving)}>Move…</button>
    {#if !memories.every(isCurrent)}<button onclick={() => run(revive)}><Icon name="undo" /> Bring back</button>{/if}
    {#if memories.some(isCurrent)}
      <button onclick={() => run(retract)}><Icon name="wrong" /> Wrong</button>
      <button onclick={() => run(archive)}><Icon name="away" /> Put away</button>
    {/if}
    <button onclick={() => run(togglePin)}>
      <Icon name="pin" />
      {memories.every(({ pinned }) => pinned) ? 'Unpin' : 'Pin'}
    </button>
    <button onclick={() => run(toggleLock)}>
      <Icon name="lock" />
      {memories.every(({ locked }) => locked) ? 'Unlock' : 'Lock'}
    </button>
    <button onclick={() => askToErase({ ids: memories.map(({ id }) => id) }, clear)}>Erase…</button>
  </p>
  {#if isMoving}
    <ProjectForm
      label="To the project"
      action="Move"
      mayBeNone
      submit={(name) => run((some) => moveTo(some, name))}
      cancel={() => (isMoving = false)}
    />
  {/if}
  {#if canMerge && isMerging}
    <p class="lead">Which wording stays? It takes over the topics of the others, which are put away.</p>
    <ul>
      {#each memories as kept (kept.id)}
        <li>
          <button onclick={() => run(merge, [kept, ...memories.filter(({ id }) => id !== kept.id)])}>
            <Speaker name={kept.speaker} /><bdi class="said">{kept.content}</bdi>
          </button>
        </li>
      {/each}
    </ul>
  {/if}
</div>

<style>
  .selection {
    display: grid;
    gap: 8px;
    padding: 10px var(--side);
    background: var(--desk);
    border-top: 1px solid var(--edge);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
  }
  b {
    white-space: nowrap;
  }
  ul {
    display: grid;
    gap: 4px;
    max-height: 30vh;
    overflow: auto;
  }
  li button {
    width: 100%;
    text-align: start;
    font-size: 15px;
    outline-offset: -2px;
  }
  @container (max-width: 760px) {
    .space {
      flex-basis: 100%;
    }
  }
</style>

<!-- @component What can be done with the selected memories, each as one change. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { keys } from '../../lib/keys.svelte';
  import More from '../../lib/More.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { figure } from '../../lib/words';
  import { merge, moveTo, revive, toggleLock, togglePin } from './actions';
  import { isCurrent, isRemoved, ownText, type Listed } from './memory';
  import ProjectForm from './ProjectForm.svelte';
  import { askToRemove } from './removing.svelte';

  let { memories, clear }: { memories: Listed[]; clear: () => void } = $props();
  const MERGED_MAX = 100;
  let isMerging = $state(false);
  let isMoving = $state(false);
  const canMerge = $derived(memories.length > 1 && memories.length <= MERGED_MAX && memories.every(isCurrent));

  async function run(action: (memories: Listed[]) => Promise<unknown>, ordered = memories) {
    if (await action(ordered)) clear();
  }

  const askWhy = () => askToRemove(memories, clear);
  keys('The selected memories', () => ({
    'r w a Delete': ['Remove', askWhy],
    p: ['Pin', () => run(togglePin)],
    l: ['Lock against changes', () => run(toggleLock)],
  }));
</script>

<div class="selection" role="group" aria-label="Selected memories">
  <div class="bar">
    <b>{figure(memories.length)} selected</b>
    <button class="quiet" onclick={clear}>Select none</button>
    <span class="space"></span>
    {#if memories.some(isRemoved)}<button onclick={() => run(revive, memories.filter(isRemoved))}>
        <Icon name="undo" /> Revive
      </button>{/if}
    <button onclick={askWhy}><Icon name="remove" /> Remove</button>
    <More
      label="More for the selected"
      actions={[
        [memories.every(({ pinned }) => pinned) ? 'Unpin' : 'Pin to every session', () => run(togglePin)],
        [memories.every(({ locked }) => locked) ? 'Unlock' : 'Lock against changes', () => run(toggleLock)],
        ['Move to a project…', () => (isMoving = true)],
        canMerge && ['Merge…', () => (isMerging = true)],
      ]}
    />
  </div>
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
    <p class="lead">Which wording stays? It takes over the topics of the others, which become outdated.</p>
    <ul>
      {#each memories as kept (kept.id)}
        <li>
          <button onclick={() => run(merge, [kept, ...memories.filter(({ id }) => id !== kept.id)])}>
            <span class="wording"><Caption id={kept.id} /><Stored text={ownText(kept)} /></span>
          </button>
        </li>
      {/each}
    </ul>
  {/if}
</div>

<style>
  .wording {
    flex: 1;
  }
  .selection {
    display: grid;
    gap: 8px;
    padding: 10px var(--side);
    background: var(--desk);
    border-top: 1px solid var(--edge);
  }
  .bar {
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
</style>

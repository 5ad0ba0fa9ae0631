<!-- @component One case, with a key for each answer. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { call } from '../../lib/api';
  import { changes, isIgnoredGesture, say, whenIdle } from '../../lib/changes.svelte';
  import { keys, muteKeysUntil, press, type Bindings } from '../../lib/keys.svelte';
  import { revive } from '../memories/actions';
  import { beginDraft, drafts } from '../memories/drafts.svelte';
  import { askToErase } from '../memories/erasing.svelte';
  import type { Listed } from '../memories/memory';
  import { askToRemove } from '../memories/removing.svelte';
  import Card from './Card.svelte';
  import { KINDS, type Case, type DONE } from './cases';

  interface Props extends Case {
    decide: (verdict: keyof typeof DONE, memories: Listed[]) => void;
    skip: () => void;
  }
  let { kind, memories, why, decide, skip }: Props = $props();
  const [first, second] = $derived(memories);
  const isEditing = $derived(memories.some(({ id }) => drafts[id]));
  const isTwice = $derived(kind === 'duplicate');
  const isFinal = $derived(kind === 'hidden' || kind === 'deleted');
  const [main, others] = $derived(isFinal ? ['xv', 's'] : kind === 'faded' ? ['ya', 'ers'] : ['yn', 'ers']);

  const answers = $derived.by((): Bindings => {
    if (kind === 'hidden')
      return {
        x: ['Erase it', () => askToErase({ ids: [first.id] })],
        'v r': ['Revive it', () => revive(memories)],
        s: ['Later', skip],
      };
    if (kind === 'deleted')
      return {
        x: [
          'Remove them all',
          () => !isIgnoredGesture() && confirm('Remove them all? It cannot be undone.') && decide('retract', memories),
        ],
        'v r': ['Revive them all', () => decide('keep', memories)],
        s: ['Later', skip],
      };
    if (!second)
      return {
        y: ['Yes, keep it', () => decide('keep', memories)],
        n: ['No, it is wrong', () => decide('retract', memories)],
        a: ['No, it is outdated', () => decide('archive', memories)],
        'r Delete': ['Remove…', () => askToRemove(memories)],
        e: ['Correct', () => muteKeysUntil(edit()).catch(({ message }) => say(message))],
        s: ['Later', skip],
      };
    const [verdict, label] = isTwice ? (['merge', 'Keep this one'] as const) : (['prefer', 'This is true'] as const);
    return {
      1: [label, () => decide(verdict, [first, second])],
      2: [label, () => decide(verdict, [second, first])],
      r: ['The second replaces the first', () => decide('supersede', [second, first])],
      b: [isTwice ? 'Keep both' : 'Both are true', () => decide('keep', memories)],
      n: ['Both are wrong', () => decide('retract', memories)],
      s: ['Later', skip],
    };
  });
  keys('Your decision', () => (isEditing ? {} : answers));

  const answerTo = (key: string) => Object.entries(answers).find(([names]) => names.startsWith(key))![1];

  /** Just after a decision, the key is meant for the case that is about to replace this one. */
  async function edit() {
    if (changes.isBusy)
      await whenIdle()
        .then(tick)
        .then(() => press('e'));
    else beginDraft(await call('inspect', { id: first.id }));
  }
</script>

{#snippet buttons(names: string)}
  <div class="answers">
    {#each names as key}
      {const [label, action] = $derived(answerTo(key))}
      <button disabled={isEditing} class={{ quiet: key === 's' }} onclick={action}>
        <kbd>{key.toUpperCase()}</kbd>
        {label}
      </button>
    {/each}
  </div>
{/snippet}

<h2>{KINDS[kind].question}</h2>
<p class="lead">{KINDS[kind].why}</p>
{#if why}<p class="lead said" dir="auto">{why}</p>{/if}
<div class="cards">
  {#each memories as memory, place (memory.id)}
    <Card {memory} other={memories[1 - place]}>{@render buttons(second ? `${place + 1}` : main)}</Card>
  {/each}
</div>
{@render buttons(second ? 'rbns' : others)}
<p class="none">
  {#if second}If you choose one, the other is {isTwice ? 'merged into it' : 'removed as wrong'}.{/if}
  {#if kind === 'hidden'}Erasing first shows what will go.{/if}
  {isFinal ? 'It cannot be undone.' : 'You can undo every decision.'}
</p>

<style>
  h2 {
    font-size: clamp(22px, 3vw, 30px);
    line-height: 1.25;
    letter-spacing: -0.02em;
  }
  .lead {
    margin-top: 6px;
    font-size: 16px;
  }
  .cards {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(280px, 100%), 1fr));
    gap: 16px;
    margin: 22px 0 16px;
  }
  .answers {
    display: flex;
    flex-wrap: wrap;
    gap: 8px;
  }
  button {
    min-height: 42px;
    padding: 8px 14px;
    gap: 9px;
    justify-content: center;
  }
  .cards button {
    flex: 1;
    border-color: var(--edge);
    font-size: 15px;
    font-weight: 550;
  }
  .none {
    margin-top: 14px;
  }
</style>

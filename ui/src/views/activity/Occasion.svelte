<!-- @component One prompt, command or question of a session, with the memories that it brought and why. -->
<script lang="ts">
  import Stored from '../../lib/Stored.svelte';
  import { clock, count, exact } from '../../lib/words';
  import GivenMemory from './GivenMemory.svelte';
  import { occasionOf, reasonOf, type Question } from './sessions';

  const SHOWN = 8;
  let { question }: { question: Question } = $props();
  let expanded = $state(false);
  const memories = $derived(question.memories ?? []);
  /** A long briefing is much the same in every session. */
  const shown = $derived(question.operation === 'briefing' && memories.length > SHOWN ? 2 : SHOWN);
</script>

<section>
  <h3>
    <small><time title={exact(question.at)}>{clock(question.at)}</time> {occasionOf(question)}</small>
    {#if question.question}<Stored text={question.question} limit={300} verbatim />{/if}
  </h3>
  {#if question.late}<p class="note">Late: the assistant got this with a later prompt or tool call.</p>{/if}
  <ol>
    {#each expanded ? memories : memories.slice(0, shown) as memory, place}
      <GivenMemory {memory} reason={reasonOf(memory) === reasonOf(memories[place - 1]) ? '' : reasonOf(memory)} />
    {:else}
      {#if !question.reply}<li class="none">Nothing was given.</li>{/if}
    {/each}
  </ol>
  {#if memories.length > shown}
    <button class="quiet" aria-expanded={expanded} onclick={() => (expanded = !expanded)}>
      {expanded ? 'Show fewer' : count(memories.length - shown, 'more memory', 'more memories')}
    </button>
  {/if}
  {#if question.reply}<details><summary>The whole answer</summary><code>{question.reply}</code></details>{/if}
</section>

<style>
  section {
    max-width: 820px;
    margin-top: 20px;
  }
  h3 {
    font-size: 19px;
    font-weight: 400;
  }
  h3 small {
    display: block;
    font-size: 13px;
  }
  time {
    margin-right: 4px;
    font-variant-numeric: tabular-nums;
  }
  ol {
    margin-top: 6px;
    border-left: 2px solid var(--line);
  }
  .none {
    padding: 4px 14px;
  }
  button,
  summary {
    margin-left: 6px;
    font-size: 13px;
    cursor: pointer;
  }
</style>

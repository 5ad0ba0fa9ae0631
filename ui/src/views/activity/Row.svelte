<!-- @component One question with what was given, or one change with its Undo. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { change, undo } from '../../lib/changes.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { load } from '../../lib/load.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { clock, exact, figure, isWithheld } from '../../lib/words';
  import Mentions from './Mentions.svelte';
  import { describe, describeUndone, settingOf, verb, type Entry, type Mentioned } from './trail';

  const SHOWN = 3;
  /** `isByClient` says that the list holds all entries of one client, so that it shows what "up to here" undoes. */
  let { entry, isByClient }: { entry: Entry; isByClient: boolean } = $props();
  let expanded = $state(false);
  let isAskedAgain = $state(false);
  const number = $derived(entry.number);
  const answer = load(async () => (isAskedAgain ? call('askAgain', { number }) : undefined));
  const again = $derived(answer.value?.memories);
  const memories = $derived(entry.memories ?? []);
  const isQuestion = $derived(entry.kind === 'asked');
  const isSearch = $derived(isQuestion && entry.reply === undefined && entry.operation !== 'statistics');
  /** A hook's inputs tell programs the session and the turn, and tell a person nothing. */
  const isByHook = $derived(entry.operation === 'briefing' || entry.operation === 'remind');
  /** Nor does an id. The memory that it stands for is in the answer. */
  const named = $derived(Object.entries(entry.inputs ?? {}).filter(([name]) => name !== 'id' && name !== 'ids'));
  const inputs = $derived(isByHook ? [] : named.map(([name, it]) => `${name}: ${it}`));
  const isByRetention = $derived(entry.effects?.includes('aged'));
  const texts = (list: Mentioned[]) => JSON.stringify(list.map(({ id, content }) => [id, content]));

  const undoSince = () => change('undoSince', { number: entry.transaction }, describeUndone);
</script>

<li class="entry" tabindex="-1">
  <time title={exact(entry.at)}>{clock(entry.at)}</time>
  <b title={entry.client}>{who(entry.client)}</b>
  <span class="none" title={entry.operation}>{verb(entry)}</span>
  <div class="what">
    {#if settingOf(entry)}<p>{settingOf(entry)}</p>{/if}
    {#if entry.question}<span class="question"><Stored text="“{entry.question}”" limit={300} /></span>{/if}
    {#if inputs.length}<small><bdi>{inputs.join(', ')}</bdi></small>{/if}
    {#if memories.length}
      <Mentions memories={expanded ? memories : memories.slice(0, SHOWN)} ranked={isQuestion} />
    {:else if isSearch}
      <p class="none">Nothing was given.</p>
    {:else if isByRetention && entry.total}
      <p class="none">{figure(entry.total)} in all, by the rules of retention.</p>
    {/if}
    {#if memories.length > SHOWN}
      <p class="none">
        {#if expanded && entry.total > memories.length}And {figure(entry.total - memories.length)} more.{/if}
        <button class="link" aria-expanded={expanded} onclick={() => (expanded = !expanded)}>
          {expanded ? 'Show fewer' : `${figure(entry.total - SHOWN)} more`}
        </button>
      </p>
    {/if}
    {#if entry.reply}<details><summary>What it was given</summary><code>{entry.reply}</code></details>{/if}
    {#if entry.reason}<p class="none">Why: <Stored text={entry.reason} limit={300} /></p>{/if}
    <div aria-live="polite">
      {#if answer.error}<p class="error">{answer.error.message}</p>{:else if again}
        <div class="note">
          {#if texts(again) === texts(memories)}
            It would be given the same now.
          {:else if again.length}
            Now it would be given: <Mentions memories={again} ranked />
          {:else}
            Now it would be given nothing.
          {/if}
        </div>
      {/if}
    </div>
  </div>
  <div class="actions">
    {#if isSearch && !isWithheld(entry.question)}
      <button class="quiet" aria-expanded={isAskedAgain} onclick={() => (isAskedAgain = !isAskedAgain)}>
        Ask again
      </button>
    {:else if entry.undone}
      <span class="tag">undone</span>
    {:else if !isQuestion && !isByRetention && entry.total}
      <button class="quiet" onclick={() => undo({ summary: describe(entry), transaction: entry.transaction })}>
        <Icon name="undo" /> Undo
      </button>
      {#if isByClient}<button class="quiet" onclick={undoSince}>Undo all down to here</button>{/if}
    {/if}
  </div>
</li>

<style>
  li {
    display: grid;
    grid-template-columns: 40px 120px 100px minmax(0, 1fr) auto;
    gap: 0 12px;
    align-items: baseline;
    padding: 6px 24px;
    border-top: 1px solid var(--line);
    outline-offset: -2px;
  }
  time,
  summary {
    color: var(--faint);
    font-variant-numeric: tabular-nums;
  }
  summary {
    cursor: pointer;
    padding: 2px 0;
  }
  b {
    font-weight: 550;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .question {
    font-size: 15px;
    margin-right: 6px;
  }
  .what {
    max-width: 760px;
    overflow-wrap: anywhere;
  }
  .what > p {
    padding: 3px 0;
    font-size: 13px;
  }
  .note {
    margin: 6px 0;
  }
  .actions {
    display: flex;
    flex-wrap: wrap;
    justify-content: end;
    align-self: start;
    margin-top: -2px;
  }
  .actions button {
    min-height: 26px;
    padding: 2px 8px;
    font-size: 13px;
  }
  @media (max-width: 900px) {
    li {
      grid-template-columns: auto minmax(0, auto) auto 1fr;
      column-gap: 8px;
      padding: 8px 16px;
    }
    .what {
      grid-area: 2 / 1 / 3 / -1;
    }
  }
</style>

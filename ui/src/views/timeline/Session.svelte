<!-- @component What one conversation left behind on one day. -->
<script lang="ts" module>
  import type { Answer, Item } from '../../lib/api';

  export type Conversation = Item<Answer<'timeline'>['conversations']>;
</script>

<script lang="ts">
  import { call } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { load } from '../../lib/load.svelte';
  import Title from '../../lib/Title.svelte';
  import { clock, count, figure } from '../../lib/words';
  import Mentions from '../activity/Mentions.svelte';
  import { summarise } from '../lifecycle/summarise';

  const STEP = 100;
  let { conversation, zone }: { conversation: Conversation; zone: string } = $props();
  const { day, skip, session, at, total } = $derived(conversation);
  let shown = $state(0);
  const longer = load(async () => {
    if (!shown) return;
    const { conversations } = await call('timeline', {
      day,
      skip,
      zone,
      shown,
      limit: 1,
    });
    return conversations?.find((found) => found.session === session);
  });
  const { memories = [] } = $derived(longer.value ?? conversation);

  function outcome({ retracted = [], restored, kept }: Answer<'undoSession'>): string {
    const parts = [
      `Removed ${count(retracted.length, 'memory', 'memories')}.`,
      restored && `Revived ${figure(restored.length)}.`,
      kept && `Kept ${figure(kept.length)}: corrected, locked, on hold, or also said elsewhere.`,
    ];
    return parts.filter(Boolean).join(' ');
  }
  const undoSession = () => change('undoSession', { session, reason: 'Undid a whole conversation' }, outcome);
</script>

<article tabindex="-1">
  <header>
    <time class="none">{clock(at)}</time>
    <h3>
      {#if session === undefined}Outside a conversation{:else if conversation.key_sentence}<bdi>
          {conversation.key_sentence}
        </bdi>{:else}<Title {session} />{/if}
    </h3>
    {#if session !== undefined}
      <button class="quiet" onclick={() => summarise({ session })}>Summarise</button>
    {/if}
    {#if conversation.is_undoable}
      <button class="quiet" title="Undo all that it stored, on any day" onclick={undoSession}>
        <Icon name="undo" /> Undo conversation
      </button>
    {/if}
  </header>
  <div>
    {#if session && conversation.key_sentence}<small><Title {session} /></small>{/if}
    <Mentions {memories} within={session !== undefined} />
    {#if total > memories.length}
      <p class="none">
        <button class="link" onclick={() => (shown += STEP)}>{figure(total - memories.length)} more</button>
      </p>
    {/if}
  </div>
</article>

<style>
  article {
    padding-bottom: 14px;
  }
  header {
    display: flex;
    align-items: center;
    flex-wrap: wrap;
    gap: 0 12px;
    min-height: 32px;
  }
  time {
    font-variant-numeric: tabular-nums;
  }
  h3 {
    flex: 1 240px;
    font-size: 14px;
    font-weight: 550;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  small {
    display: block;
    margin-bottom: 6px;
  }
  button.quiet,
  p {
    font-size: 13px;
  }
  @media (hover: hover) and (min-width: 721px) {
    article:not(:hover, :focus-within) header button {
      opacity: 0;
    }
  }
  div :global(li) {
    margin-bottom: 5px;
  }
  p {
    padding-top: 4px;
  }
  div {
    margin-left: 18px;
    padding-left: 31px;
    border-left: 1px solid var(--line);
  }
  @media (max-width: 720px) {
    div {
      margin-left: 2px;
      padding-left: 12px;
    }
  }
</style>

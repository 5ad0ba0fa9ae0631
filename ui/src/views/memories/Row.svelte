<!-- @component A memory in the list: its text, and beside or below it where and when it came from. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import Speaker from '../../lib/Speaker.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { clock, exact, when } from '../../lib/words';
  import { drafts } from './drafts.svelte';
  import { isCurrent, isWaiting, ownText, sourceWords, stateWords, storedBy, type Listed } from './memory';
  import Trust from './Trust.svelte';
  import { isNew } from './visit';

  interface Props {
    memory: Listed;
    /** The row above, which this one must not look like. */
    above?: Listed;
    isChosen: boolean;
    onchoose: (isRange: boolean) => void;
  }
  let { memory, above, isChosen, onchoose }: Props = $props();
  const origin = $derived(storedBy(memory) ?? (memory.source ? sourceWords(memory.source)[0] : ''));
  const tip = $derived(
    [
      sourceWords(memory.source, memory.speaker)[0],
      memory.space && `Space ${memory.space}`,
      memory.project && `Project ${memory.project}`,
    ]
      .filter(Boolean)
      .join('\n'),
  );
  const isTwin = $derived(memory.content === above?.content && when(memory.at) !== clock(memory.at));
  const isOpen = $derived(memory.id === route.id);
</script>

<li class={{ on: isOpen || isChosen, former: !isCurrent(memory) }}>
  <label>
    <input
      type="checkbox"
      aria-label="Select: {memory.content}"
      checked={isChosen}
      onclick={(event) => onchoose(event.shiftKey)}
    />
  </label>
  <a id="row-{memory.id}" href={address('memories', memory.id, route.params)} aria-current={isOpen}>
    <Caption heading={memory.heading} />
    <span class="first">
      <span class="text clamp" dir="auto">
        {#if isNew(memory)}<span class="new" role="img" title="New"></span>{/if}<Speaker name={memory.speaker} /><Stored
          text={ownText(memory)}
          search={route.params.q}
          unlike={above && ownText(above)}
          excerpt
        />
      </span>
      {#if drafts[memory.id]}<span class="tag">Unsaved edit</span>{/if}
      {#if memory.status !== 'active'}<span class={['tag', { waiting: isWaiting(memory) }]}>
          {stateWords(memory)}
        </span>{/if}
      {#if memory.pinned}<span role="img" title="Pinned"><Icon name="pin" /></span>{/if}
      {#if memory.locked}<span role="img" title="Locked"><Icon name="lock" /></span>{/if}
    </span>
    <span class="detail" title={tip}>
      <Trust level={memory.trust} />
      <bdi>{[origin, memory.space, memory.project?.split(/[/\\]/).at(-1)].filter(Boolean).join(' · ')}</bdi>
    </span>
    <time datetime={memory.at} title={exact(memory.at)}>{when(memory.at)}{isTwin ? `, ${clock(memory.at)}` : ''}</time>
  </a>
</li>

<style>
  li {
    display: flex;
    border-bottom: 1px solid var(--line);
    content-visibility: auto;
    contain-intrinsic-size: auto 40px;
  }
  li:not(.on):hover {
    background: var(--hover);
  }
  label {
    padding: 13px 12px 0 var(--side);
    cursor: pointer;
  }
  input {
    display: block;
    width: 15px;
    height: 15px;
    margin: 0;
  }
  li:not(:hover) input:not(:checked, :focus) {
    opacity: 0.4;
  }
  a {
    flex: 1;
    min-width: 0;
    display: grid;
    grid-template-columns: minmax(0, 820px) minmax(220px, 1fr) auto;
    gap: 0 24px;
    align-items: baseline;
    padding: 9px var(--side) 9px 0;
    font-size: 12px;
    color: var(--faint);
    text-decoration: none;
    outline-offset: -2px;
  }
  .first {
    display: flex;
    gap: 8px;
    align-items: baseline;
  }
  .text {
    font-size: 15px;
    color: var(--ink);
  }
  .former .text {
    color: var(--faint);
  }
  .tag,
  .detail {
    flex: none;
    max-width: 220px;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  time {
    min-width: 84px;
    text-align: right;
    margin-left: auto;
    white-space: nowrap;
    font-variant-numeric: tabular-nums;
  }
  @container (max-width: 760px) {
    li {
      contain-intrinsic-size: auto 62px;
    }
    a {
      display: flex;
      flex-wrap: wrap;
      gap: 2px 10px;
    }
    .first {
      width: 100%;
      flex-wrap: wrap;
      row-gap: 2px;
    }
  }
</style>

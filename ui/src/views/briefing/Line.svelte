<!-- @component One memory of the briefing, to correct or to leave out. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import { keys, type Bindings } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import { date, quote } from '../../lib/words';
  import Caption from '../../lib/Caption.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { drafts } from '../memories/drafts.svelte';
  import Editor from '../memories/Editor.svelte';
  import { togglePin } from '../memories/actions';
  import { ownText, withoutHeading, type Inspected } from '../memories/memory';
  import { askToRemove } from '../memories/removing.svelte';

  /** Only memories of a higher importance are repeated in every session. */
  const MINOR = 2;
  let { id }: { id: string } = $props();
  const inspected = load(() => call('inspect', { id }));
  const found = $derived(inspected.value);
  /** Right after a change, `found` still has the text and version from before it. */
  const disabled = $derived(inspected.loading);

  /** The prompts that a rule rests on, oldest first. */
  const prompts = $derived(
    (found?.neighbours ?? [])
      .filter(({ relation, incoming, memory }) => relation === 'based_on' && !incoming && memory.speaker === 'user')
      .map(({ memory }) => memory)
      .sort((one, other) => (one.id < other.id ? -1 : 1)),
  );
  /** Ids sort by the time of storing, so these were typed although the rule was there. */
  const saidAgain = $derived(prompts.filter((prompt) => prompt.id > id).length);
  let isPointedAt = $state(false);
  let hasFocus = $state(false);

  keys('The line', (): Bindings => {
    if (!found || disabled || !(isPointedAt || hasFocus)) return {};
    return { e: ['Correct', () => edit(found)], 'r Delete': ['Remove', () => askToRemove([found.memory])] };
  });

  function edit({ text, details }: Inspected) {
    const base = { text, object: details?.object };
    drafts[id] = { base, ...base, reason: '' };
  }

  function leaveOut({ text, memory: { version: expected, locked, heading } }: Inspected) {
    const inputs = { id, importance: MINOR, expected, locked: locked || null, reason: 'Left out of the briefing' };
    const line = quote(withoutHeading({ content: text, heading }));
    change('update', inputs, `Left ${line} out of the briefing, as less important. Recall still finds it.`);
  }
</script>

<li
  onpointerenter={() => (isPointedAt = true)}
  onpointerleave={() => (isPointedAt = false)}
  onfocusin={() => (hasFocus = true)}
  onfocusout={() => (hasFocus = false)}
>
  {#if found && drafts[id]}
    <Editor {found} bind:draft={drafts[id]} />
  {:else if found}
    <Caption {id} />
    <p>
      <Stored text={ownText({ content: found.text, heading: found.memory.heading })} limit={600} />
    </p>
    {#if prompts.length}
      <details>
        <summary class="lead">
          {prompts.length === 1 ? 'From one prompt' : `From ${prompts.length} prompts`}{saidAgain
            ? `; you had to say it again ${saidAgain === 1 ? 'once' : `${saidAgain} times`}`
            : ''}
        </summary>
        {#each prompts as prompt (prompt.id)}
          <blockquote>
            <a href={address('memories', prompt.id)}>{date(prompt.at) || 'Open'}</a>
            <Stored text={prompt.content} limit={300} />
          </blockquote>
        {/each}
      </details>
    {/if}
    <div class="filters">
      <button class="quiet" {disabled} onclick={() => edit(found)}>Correct</button>
      {#if found.memory.pinned}<button class="quiet" onclick={() => togglePin([found.memory])}>Unpin</button>
      {:else if prompts.length || found.session?.startsWith('captured:')}
        <button class="quiet" onclick={() => askToRemove([found.memory])}>Remove</button>
      {:else}<button
          class="quiet"
          {disabled}
          onclick={() => leaveOut(found)}
          title="Lower its importance, so that only recall finds it"
        >
          Leave out
        </button>{/if}
      <a class="lead" href={address('memories', id)}>Open</a>
    </div>
  {/if}
</li>

<style>
  li {
    position: relative;
    min-height: 46px;
    padding: 10px 0;
    border-top: 1px solid var(--line);
  }
  p {
    font-size: 16px;
  }
  details {
    font-size: 13px;
  }
  blockquote {
    margin: 6px 0 0;
  }
  div {
    margin: 0 0 -6px -11px;
    padding: 0;
    font-size: 13px;
  }
  /* With a pointer, the text comes first, and the actions appear on the line that it rests on. */
  @media (hover: hover) and (min-width: 721px) {
    div {
      position: absolute;
      top: 5px;
      right: 0;
      border-radius: 6px;
      background: var(--paper);
      box-shadow: 0 0 0 1px var(--line);
    }
    li:not(:hover, :focus-within) div {
      opacity: 0;
    }
  }
  a:not(:hover) {
    text-decoration: none;
  }
  a {
    padding: 6px 10px;
  }
</style>

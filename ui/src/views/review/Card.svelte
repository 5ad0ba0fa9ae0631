<!-- @component One memory of a case, with the evidence for deciding on it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Caption from '../../lib/Caption.svelte';
  import Diff from '../../lib/Diff.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { call } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import { isWithheld, moment } from '../../lib/words';
  import Editor from '../memories/Editor.svelte';
  import { drafts } from '../memories/drafts.svelte';
  import { ownText, sourceWords, TRUST, type Listed } from '../memories/memory';

  let { memory, other, children }: { memory: Listed; other?: Listed; children: Snippet } = $props();
  const id = $derived(memory.id);
  const whole = load(() => call('inspect', { id }));
  const given = load(() => call('questions', { memory: id, limit: 1 }));
  const text = $derived(whole.value?.memory.version === memory.version ? whole.value.text : memory.content);
  const asked = $derived(given.value?.questions[0]);
  /** Only `Stored` offers the rest of a long text and reports invisible characters. */
  const isPlain = $derived(text === memory.content && !/\p{Cf}/u.test(text));
</script>

<article>
  {#if drafts[id] && whole.value}
    <Editor found={whole.value} bind:draft={drafts[id]} />
  {:else}
    <div class={['text', { long: text.length > 200 }]} dir="auto">
      <Caption {id} whole />
      {#if other && isPlain}<Diff before={other.content} after={text} only="new" />
      {:else}<Stored text={ownText({ content: text, heading: memory.heading })} limit={1000} blocks />{/if}
    </div>
  {/if}
  <dl>
    <dt>Origin</dt>
    <dd>{sourceWords(memory)[0]} · {TRUST[memory.trust]}{memory.locked ? ' · Locked' : ''}</dd>
    <dt>From</dt>
    <dd>
      <a href={address('memories', id)}><bdi>{who(memory.client)}</bdi> {moment(memory.at)}</a>
    </dd>
    {#if memory.space}
      <dt>Space</dt>
      <dd><bdi>{memory.space}</bdi></dd>
    {/if}
    {#if memory.project}
      <dt>Project</dt>
      <dd><bdi>{memory.project}</bdi></dd>
    {/if}
    <dt>Given to</dt>
    <dd>
      {#if asked}
        <bdi>{who(asked.client)}</bdi>
        {moment(asked.at)}
        {#if asked.question && !isWithheld(asked.question)}for <q dir="auto">{asked.question.slice(0, 200)}</q>{/if}
      {:else if given.value}No assistant in the query log{/if}
    </dd>
  </dl>
  {@render children()}
</article>

<style>
  article {
    display: grid;
    grid-template: subgrid / minmax(0, 1fr);
    grid-row: span 3;
    padding: clamp(14px, 2vw, 24px);
    border: 1px solid var(--line);
    border-radius: 10px;
  }
  .text {
    font-size: clamp(18px, 2vw, 22px);
  }
  .long {
    font-size: 15px;
  }
  dl {
    display: grid;
    grid-template-columns: auto 1fr;
    align-content: start;
    gap: 4px 14px;
    padding-top: 14px;
    border-top: 1px solid var(--line);
  }
  dt {
    color: var(--faint);
  }
  dd {
    color: var(--soft);
    overflow-wrap: anywhere;
  }
</style>

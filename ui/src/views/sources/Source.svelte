<!-- @component One source: its options, what can be done with it, and its text. -->
<script lang="ts">
  import { call, type Answer, type Failure } from '../../lib/api';
  import { change, say } from '../../lib/changes.svelte';
  import { address } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import { count, figure } from '../../lib/words';
  import { sessionWords } from '../memories/memory';
  import Document from './Document.svelte';
  import { again, summary, type Source } from './imported.svelte';

  let { source }: { source: Source } = $props();
  let plan = $state.raw<Answer<'removeSource'>>();

  async function ask() {
    try {
      plan = await call('removeSource', { id: source.id, dry_run: true });
    } catch (failure) {
      say((failure as Failure).message);
    }
  }
  function remove() {
    plan = undefined;
    const inputs = { id: source.id, reason: 'Removed in the window' };
    change('removeSource', inputs, ({ removed }) => `Removed ${count(removed, 'memory', 'memories')}.`);
  }
  function importAgain() {
    again.source = source;
    store.dialog = 'import';
  }
</script>

<article>
  <a href={address('sources')}>All sources</a>
  <h1><bdi>{sessionWords(source.name)}</bdi></h1>
  <p class="lead">{summary(source)}</p>
  {#if source.path}<small><bdi>{source.path}</bdi></small>{/if}
  <p class="row">
    {#each Object.entries({ space: source.space, ...source.options }) as [name, value]}
      {#if value}<bdi class="tag">{name}: {value}</bdi>{/if}
    {/each}
  </p>
  {#if plan}
    <div class="note waiting" role="alert">
      <p>
        <b>This removes {count(plan.removed, 'memory', 'memories')}.</b>
        {#if plan.kept}Kept because they were corrected, locked or held: {figure(plan.kept)}.{/if}
        {#if plan.shared}Kept because another source has them: {figure(plan.shared)}.{/if}
        {#if plan.resting}Other memories rest on them, and may become stale.{/if}
        Nothing is erased, and you can import it again.
      </p>
      <p class="row">
        <button class="main" onclick={remove}>Remove</button>
        <button {@attach (button) => button.focus()} onclick={() => (plan = undefined)}>Cancel</button>
      </p>
    </div>
  {:else if store.about?.writes}
    <p class="row">
      <button onclick={importAgain}>Import again…</button>
      <button disabled={!source.memories} onclick={ask}>Remove…</button>
    </p>
  {/if}
  <Document id={source.id} />
</article>

<style>
  article {
    max-width: 780px;
    padding: 18px 24px 96px;
    overflow-wrap: anywhere;
  }
  h1 {
    margin-top: 8px;
  }
  .row {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin-top: 8px;
  }
  .tag {
    white-space: normal;
  }
  @media (max-width: 720px) {
    article {
      padding-inline: 16px;
    }
  }
</style>

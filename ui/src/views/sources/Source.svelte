<!-- @component A source, or the conversation or note `id` of it: what can be done with it, and its contents or text. -->
<script lang="ts">
  import { call, type Answer, type Failure } from '../../lib/api';
  import { say } from '../../lib/changes.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address, route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import Document from './Document.svelte';
  import { again, summary, type Source } from './imported.svelte';
  import Listing from './Listing.svelte';
  import Removal from './Removal.svelte';

  let { source, id }: { source: Source; id: string } = $props();
  const isWhole = $derived(id === source.id);
  // Two are enough to tell whether there is a choice.
  const contents = load(() => call('sources', { within: id, limit: 2 }));
  const documents = $derived(contents.value?.sources);
  const shown = $derived(isWhole ? source : documents?.[0]);
  let plan = $state.raw<Answer<'removeSource'>>();

  async function ask() {
    try {
      plan = await call('removeSource', { id, dry_run: true });
    } catch (failure) {
      say((failure as Failure).message);
    }
  }
  function importAgain() {
    again.source = source;
    store.dialog = 'import';
  }
</script>

<article>
  <a href={address('sources')}>All sources</a>
  {#if !isWhole}› <a href={address('sources', source.id)}><bdi>{source.title}</bdi></a>{/if}
  {#if shown}
    <h1><bdi>{shown.title}</bdi></h1>
    <p class="lead">{summary(shown, source.title)}</p>
    {#if shown.path}<small><bdi>{shown.path}</bdi></small>{/if}
    <p class="row">
      {#each Object.entries({ space: shown.space, ...shown.options }) as [name, value]}
        {#if value}<bdi class="tag">{name}: {value}</bdi>{/if}
      {/each}
    </p>
    {#if plan}
      <Removal {id} {plan} {isWhole} onclose={() => (plan = undefined)} />
    {:else if store.about?.writes}
      <p class="row">
        {#if isWhole}<button onclick={importAgain}>Import again…</button>{/if}
        <button disabled={!shown.memories} onclick={ask}>
          {isWhole && documents?.[1] ? 'Remove all…' : 'Remove…'}
        </button>
      </p>
    {/if}
  {/if}
  {#if contents.error?.status}<p class="error" role="alert">{contents.error.message}</p>
  {:else if !documents || !shown}<Loading />
  {:else if documents.length > 1 && !route.params.at}<Listing within={id} title={source.title} />
  {:else}<Document {id} title={shown.title ?? ''} />{/if}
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

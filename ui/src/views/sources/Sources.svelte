<!-- @component The files, folders, exports and uploads that were imported, or the one that the address names. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import Icon from '../../lib/Icon.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address, route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import { sessionWords } from '../memories/memory';
  import Source from './Source.svelte';
  import { summary } from './imported.svelte';

  let limit = $state(100);
  const listed = load(() => call('sources'));
  const sources = $derived(listed.value?.sources ?? []);
  const open = $derived(sources.find(({ id }) => id === route.id));
</script>

{#if listed.error?.status}<p class="error" role="alert">{listed.error.message}</p>{/if}
{#if open}
  {#key open.id}<Source source={open} />{/key}
{:else if sources.length}
  <header class="top">
    <h1>Sources</h1>
    <p class="lead">
      {route.id ? 'There is no such source.' : 'What came in together can be read and removed together.'}
    </p>
  </header>
  <ul aria-label="Sources">
    {#each sources.slice(0, limit) as source}
      <li>
        <a href={address('sources', source.id)} title={source.path}>
          <b><bdi>{sessionWords(source.name)}</bdi></b>
          {#if source.space}<bdi class="tag" title="Space">{source.space}</bdi>{/if}
          <small>{summary(source)}</small>
          {#if source.path}<small class="path"><bdi>{source.path}</bdi></small>{/if}
        </a>
      </li>
    {/each}
    {#if sources.length > limit}<li><button onclick={() => (limit *= 4)}>More sources</button></li>{/if}
  </ul>
{:else if listed.value}
  <div class="empty">
    <h1>Nothing was imported yet</h1>
    <p>Notes, chats, mail and documents appear here. You can preview an import, and remove it later.</p>
    {#if store.about?.writes}
      <button onclick={() => (store.dialog = 'import')}><Icon name="upload" /> Import a file</button>
    {/if}
  </div>
{:else if !listed.error}<Loading />
{/if}

<style>
  ul {
    max-width: 900px;
    padding: 18px 24px 96px;
    overflow-wrap: anywhere;
  }
  li {
    border-top: 1px solid var(--line);
  }
  a {
    display: flex;
    flex-wrap: wrap;
    gap: 0 10px;
    align-items: baseline;
    margin-inline: -10px;
    padding: 10px;
    border-radius: 6px;
    text-decoration: none;
  }
  a:hover {
    background: var(--hover);
  }
  b {
    flex: 1 260px;
    font-size: 15px;
    font-weight: 550;
  }
  /* The end of a path tells more than its start, so that is what stays. */
  .path {
    width: 100%;
    overflow: hidden;
    direction: rtl;
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  @media (max-width: 720px) {
    ul {
      padding-inline: 16px;
    }
  }
</style>

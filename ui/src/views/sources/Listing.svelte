<!-- @component The sources, or the conversations and notes `within` one, to search and open. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import Pages from '../../lib/Pages.svelte';
  import { address, route } from '../../lib/route.svelte';
  import { summary, type Source } from './imported.svelte';
  import Search from './Search.svelte';

  const PAGE = 50;
  /** `title` is that of the page, and is not repeated. */
  let { within, title }: { within?: string; title?: string } = $props();
  const skip = $derived(Number(route.params.page) || 0);
  const source = $derived(within);
  const listed = load(() => call('sources', { within: source, search: route.params.q, skip, limit: PAGE + 1 }));
  const sources = $derived(listed.value?.sources ?? []);
  const label = $derived(within ? 'Conversations and notes' : 'Sources');

  /** The search goes along into a source that was found by its texts, to lead to the message. */
  function linkTo({ id, title = '' }: Source): string {
    const { q = '' } = route.params;
    const words = q.toLowerCase().split(/\s+/);
    return address('sources', id, words.every((word) => title.toLowerCase().includes(word)) ? {} : { q });
  }
</script>

<Search id={within} label="Search {label.toLowerCase()}" placeholder="Search titles and texts" />
{#if listed.error?.status}<p class="error" role="alert">{listed.error.message}</p>{/if}
{#if sources.length}
  <ul aria-label={label}>
    {#each sources.slice(0, PAGE) as source (source.id)}
      <li>
        <a href={linkTo(source)} title={source.path} class={{ former: !source.memories }}>
          <b class={{ quoted: within && source.title !== source.name }}><bdi>{source.title}</bdi></b>
          {#if source.space && !within}<bdi class="tag" title="Space">{source.space}</bdi>{/if}
          <small>{summary(source, title)}</small>
          {#if source.path}<small class="path"><bdi>{source.path}</bdi></small>{/if}
        </a>
      </li>
    {/each}
  </ul>
{:else if listed.value}<p class="none">Nothing matches.</p>
{:else if !listed.error}<Loading />
{/if}
<p><Pages next={sources.length > PAGE ? skip + PAGE : undefined} /></p>

<style>
  p {
    margin-block: 14px;
  }
  .former b {
    color: var(--faint);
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
  .quoted {
    flex-basis: 100%;
    font: 16px/1.4 var(--serif);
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
</style>

<!-- @component Search, filters and order of the list. Their values are in the address. -->
<script lang="ts" module>
  import { who } from '../../lib/captions';
  import { address, go, route, type Params } from '../../lib/route.svelte';
  import { chosen, NONE } from '../../lib/store.svelte';
  import { lastVisit } from './visit';

  /** Whether the search is answered as an assistant's would be. By default, a question is. */
  export function isAsking() {
    const { q = '', as } = route.params;
    return route.view === 'memories' && !!q.trim() && (as ? as === 'assistant' : /[?？؟]\s*$/.test(q));
  }

  /** The inputs of `browse` that the address asks for. */
  export function inputs() {
    const { q: search, state: status, order, trust, type, about, session, days } = route.params;
    const [client, source, space, project, speaker] = ['client', 'source', 'space', 'project', 'speaker'].map(chosen);
    const since = days === 'visit' ? lastVisit : days && new Date(Date.now() - Number(days) * 864e5);
    return {
      search,
      state: status,
      order,
      trust,
      type,
      about,
      session,
      client,
      source,
      space,
      project,
      speaker,
      since,
    };
  }
</script>

<script lang="ts">
  import { change } from '../../lib/changes.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { keys } from '../../lib/keys.svelte';
  import Title from '../../lib/Title.svelte';
  import { count, figure } from '../../lib/words';
  import { sourceWords, STATES, TRUST, type Page } from './memory';
  import ProjectForm from './ProjectForm.svelte';

  const TYPING_MS = 60;
  const TYPES = 'Concept Context Decision Emotion Experience Fact Intention Observation Preference Skill Summary'.split(
    ' ',
  );
  const DAYS = {
    1: 'Last 24 hours',
    7: 'Last 7 days',
    30: 'Last 30 days',
    365: 'Last year',
    visit: 'Since I was here',
  };
  const ORDERS = {
    newest: 'Newest first',
    oldest: 'Oldest first',
    importance: 'Most important first',
    trust: 'Least trusted first',
  };

  let { counts = {}, isFiltered }: { counts: Page['counts']; isFiltered: boolean } = $props();
  let search: HTMLInputElement;
  let typing: number | undefined;
  const query = $derived(route.params.q ?? '');
  $effect(() => void (search.value = query));
  $effect(() => () => clearTimeout(typing));

  const set = (params: Params, replace = false) =>
    go('memories', route.id, { ...route.params, page: '', ...params }, replace);

  const project = $derived(chosen('project'));
  let isUnfolded = $state(false);
  let isRenaming = $state(false);

  async function rename(to: string) {
    const inputs = { name: project, to, reason: 'Decided in the web UI' };
    const renamed = await change(
      'renameProject',
      inputs,
      ({ moved }) => `Renamed, with ${count(moved, 'memory', 'memories')}. Assistants go on finding it.`,
    );
    if (renamed) set({ project: renamed.project }, true);
    isRenaming = !renamed;
  }

  function oninput() {
    clearTimeout(typing);
    typing = setTimeout(() => set({ q: search.value }, !!query), TYPING_MS);
  }

  /** The values that would find something, and the chosen one, each with its count. */
  function counted(name: string, label: (value: string) => string, values = Object.keys(counts[name] ?? {})) {
    const own = route.params[name] ? [chosen(name) ?? ''] : [];
    return [...new Set([...values, ...own])].map((value) => [
      value || NONE,
      `${label(value)} (${figure(counts[name]?.[value] ?? 0)})`,
    ]);
  }

  keys('Search', () => ({ '/': ['Search the memories', () => search.select()] }));
</script>

<!-- The status, the space and the project are always on show, the others on request or while they are set. -->
{#snippet choice(name: string, label: string, unset: string, options: string[][])}
  {#if isUnfolded || route.params[name] || ['state', 'space', 'project'].includes(name)}
    <span class={['choice', { on: route.params[name] }]}>
      <select
        aria-label={label}
        value={route.params[name] ?? ''}
        onchange={(event) => set({ [name]: event.currentTarget.value })}
      >
        <option value="">{unset}</option>
        {#each options as [value, text] (value)}<option {value}>{text}</option>{/each}
      </select>
    </span>
  {/if}
{/snippet}

<label class="search">
  <Icon name="search" />
  <input
    bind:this={search}
    type="search"
    dir="auto"
    placeholder="Search, or ask a question"
    aria-label="Search the memories"
    {oninput}
    onkeydown={({ key, isComposing }) => !isComposing && ['Enter', 'Escape'].includes(key) && search.blur()}
  />
  <kbd aria-hidden="true">/</kbd>
</label>
<div class="filters">
  {#if query}
    <div class="tabs" role="group" aria-label="Kind of search">
      <button aria-pressed={!isAsking()} onclick={() => set({ as: 'words' })}>With these words</button>
      <button aria-pressed={isAsking()} onclick={() => set({ as: 'assistant' })}>What an assistant gets</button>
    </div>
  {/if}
  {#if !isAsking()}
    {@render choice(
      'state',
      'Status',
      STATES.current,
      counted('state', (state) => STATES[state] ?? state, Object.keys(STATES).slice(1)),
    )}
    {@render choice('client', 'Stored by', 'Any assistant', counted('client', who))}
    {@render choice(
      'source',
      'Origin',
      'Any origin',
      counted('source', (source) => sourceWords({ source })[0]),
    )}
    {@render choice(
      'trust',
      'Trust',
      'Any trust',
      counted('trust', (trust) => TRUST[+trust] ?? trust),
    )}
    {@render choice(
      'type',
      'Kind',
      'Any kind',
      TYPES.map((type) => [type.toLowerCase(), type]),
    )}
  {/if}
  {#if route.params.speaker || Object.keys(counts.speaker ?? {}).some(Boolean)}
    {@render choice(
      'speaker',
      'Speaker',
      'Any speaker',
      counted('speaker', (name) => name || 'No speaker'),
    )}
  {/if}
  {#if route.params.space || Object.keys(counts.space ?? {}).some(Boolean)}
    {@render choice(
      'space',
      'Space',
      isAsking() ? 'Default space' : 'Any space',
      counted('space', (space) => space || 'No space'),
    )}
  {/if}
  {#if route.params.project || Object.keys(counts.project ?? {}).some(Boolean)}
    {@render choice(
      'project',
      'Project',
      'Any project',
      counted('project', (name) => name || 'Applies to all projects'),
    )}
    {#if project}<button class="quiet" onclick={() => (isRenaming = !isRenaming)}>Rename…</button>{/if}
  {/if}
  {#if !isAsking()}
    {@render choice('days', 'Time', 'Any time', Object.entries(DAYS))}
    {#each Object.entries({ about: 'About', session: 'Conversation' }) as [name, label]}
      {#if route.params[name]}
        <button class="chip on" title="Remove this filter" onclick={() => set({ [name]: '' })}>
          {label}
          {#if name === 'session'}<Title session={route.params[name]} />{:else}<bdi>{route.params[name]}</bdi>{/if}
          <Icon name="close" />
        </button>
      {/if}
    {/each}

    {@render choice(
      'order',
      'Order',
      query ? 'Best first' : ORDERS.newest,
      Object.entries(ORDERS).slice(query || route.params.order === 'newest' ? 0 : 1),
    )}
  {/if}
  <span class="space"></span>
  {#if isFiltered && !isAsking()}<a href={address('memories', route.id)}>Clear</a>{/if}
  <button class="quiet" aria-expanded={isUnfolded} onclick={() => (isUnfolded = !isUnfolded)}>
    <Icon name="filter" /> Filters
  </button>
</div>
{#if project && isRenaming}
  <ProjectForm label="New name" action="Rename" value={project} submit={rename} cancel={() => (isRenaming = false)} />
{/if}

<style>
  .search {
    display: flex;
    gap: 10px;
    align-items: center;
    padding: 0 12px;
    border: 1px solid var(--edge);
    border-radius: 8px;
    color: var(--soft);
  }
  .search:focus-within {
    outline: 2px solid var(--link);
    outline-offset: -1px;
  }
  input {
    flex: 1;
    min-width: 0;
    height: 38px;
    border: 0;
    outline: none;
    background: none;
    font-size: 15px;
    color: var(--ink);
  }
  .tabs {
    width: 100%;
    margin: 0 0 2px 8px;
  }
  .filters {
    gap: 0 2px;
    margin-right: -8px;
    padding-block: 6px;
  }
  button {
    font-size: 13px;
  }
  a {
    padding: 5px 8px;
    font-size: 13px;
    color: var(--soft);
  }
  bdi {
    max-width: 160px;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  @media (max-width: 720px) {
    kbd {
      display: none;
    }
  }
</style>

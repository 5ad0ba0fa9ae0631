<!-- @component The map of all topics, or the graph around the one that the address names, and a search for one. -->
<script lang="ts">
  import { prefetchDrawing } from '../../graph/Graph.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import { figure } from '../../lib/words';
  import Around from './Around.svelte';
  import Overview from './Overview.svelte';
  import { askTopics } from './topics';

  /** The pause in typing after which the server is asked. */
  const PAUSE_MS = 150;
  let typed = $state('');
  let search = $state('');
  $effect(() => {
    const text = typed.trim();
    const timer = setTimeout(() => (search = text), PAUSE_MS);
    return () => clearTimeout(timer);
  });
  let field: HTMLInputElement;
  const found = load(async () => (search ? { search, ...(await askTopics({ search })) } : undefined));
  const topics = $derived(found.value?.topics ?? []);
  const more = $derived((found.value?.total ?? 0) - topics.length);

  /** The text on which Enter was pressed, until its matches are there. */
  let entered = $state<string>();
  $effect(() => {
    if (!entered || found.value?.search !== entered) return;
    entered = undefined;
    if (topics.length) go('concepts', topics[0].name);
  });

  function onkeydown({ key, isComposing }: KeyboardEvent) {
    if (isComposing) return;
    if (key === 'Enter') entered = search = typed.trim();
    else if (key === 'Escape') field.blur();
  }

  prefetchDrawing();
  keys('Topics', () => ({ '/': ['Find a topic', () => field.select()] }));
</script>

<div class="concepts">
  <header>
    <h1>What belongs together</h1>
    <div class="starts">
      <input
        type="search"
        aria-label="Find a topic"
        placeholder="Find a topic"
        bind:this={field}
        bind:value={typed}
        {onkeydown}
      />
      {#if route.id}<a class="chip" href={address('concepts')}>The whole map</a>{/if}
      {#each topics as { name, memories }}
        <a class={['chip', { on: name === route.id }]} href={address('concepts', name)}>
          <bdi>{name}</bdi> <small>{figure(memories)}</small>
        </a>
      {:else}
        {#if found.value}
          <small role="status">
            No topic has this in its name. <a href={address('memories', '', { q: search })}>Search the memories</a>
          </small>
        {:else}<small class="hint">Choose a circle or a line to read its memories.</small>
        {/if}
      {/each}
      {#if more}<small>and {figure(more)} more</small>{/if}
    </div>
    {#if found.error?.status}<p class="error" role="alert">{found.error.message}</p>{/if}
  </header>
  {#if route.id}
    {#key route.id}<Around start={route.id} />{/key}
  {:else}<Overview />{/if}
</div>

<style>
  .concepts {
    display: flex;
    flex-direction: column;
    height: 100%;
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 20px;
    padding: 8px 24px;
  }
  h1 {
    font-size: 18px;
  }
  .hint {
    margin-left: 6px;
    white-space: normal;
  }
  .starts {
    flex: 1 1 300px;
    display: flex;
    align-items: center;
    gap: 6px;
    margin-inline: -4px;
    padding: 4px;
    overflow-x: auto;
    white-space: nowrap;
  }
  input {
    flex: none;
    width: 150px;
    height: 32px;
    padding: 0 10px;
    border: 1px solid var(--edge);
    border-radius: 6px;
    background: none;
  }
  @media (max-width: 720px) {
    header {
      padding-inline: 16px;
    }
    .starts {
      flex-wrap: wrap;
    }
  }
  bdi {
    max-width: 22ch;
    overflow: hidden;
    text-overflow: ellipsis;
  }
</style>

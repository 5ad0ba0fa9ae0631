<!-- @component The largest topics, or those searched for, and the graph around the one that the address names. -->
<script lang="ts">
  import Loading from '../../lib/Loading.svelte';
  import Query from '../../lib/Query.svelte';
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import { figure } from '../../lib/words';
  import Around from './Around.svelte';
  import type { Topics } from './topics';
  import Words from './Words.svelte';

  let search = $state('');
  let field: HTMLInputElement;
  const found = load(() => call('topics', { search }));
  const topics = $derived(found.value?.topics ?? []);
  const more = $derived((found.value?.total ?? 0) - topics.length);

  $effect(() => {
    if (route.view === 'concepts' && !route.id && topics.length) go('concepts', topics[0].name, {}, true);
  });
  keys('Topics', () => ({ '/': ['Find a topic', () => field.select()] }));
</script>

<div class="concepts">
  <header class="top">
    <h1>What belongs together</h1>
    <p class="lead">Choose a circle to see what shares memories with it. Bigger means more memories.</p>
    <div class="starts">
      <input
        type="search"
        aria-label="Find a topic"
        placeholder="Find a topic"
        bind:this={field}
        bind:value={search}
        onkeydown={({ key }) => key === 'Escape' && field.blur()}
      />
      {#each topics as { name, memories }}
        <a class={['chip', { on: name === route.id }]} href={address('concepts', name)}>
          <bdi>{name}</bdi> <small>{figure(memories)}</small>
        </a>
      {:else}{#if search}<small role="status">No topic has this in its name.</small>{/if}{/each}
      {#if more}<small>and {figure(more)} more</small>{/if}
    </div>
    <Words wraps={!route.id} />
    {#if found.error?.status}<p class="error" role="alert">{found.error.message}</p>{/if}
  </header>
  {#if route.id}
    {#key route.id}<Around start={route.id} />{/key}
  {:else if found.value}
    <div class="empty">
      <h2>No topics yet</h2>
      <p>They appear when an assistant says which people, things or topics a memory is about.</p>
      <Query text={found.value.memql} />
    </div>
  {:else if !found.error}<Loading />
  {/if}
</div>

<style>
  .concepts {
    display: flex;
    flex-direction: column;
    height: 100%;
  }
  .starts {
    display: flex;
    align-items: center;
    gap: 6px;
    margin-inline: -4px;
    padding: 8px 4px 14px;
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
  bdi {
    max-width: 22ch;
    overflow: hidden;
    text-overflow: ellipsis;
  }
</style>

<!-- @component The map of all topics, or the graph around the one that the address names, and a search for one. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address, route } from '../../lib/route.svelte';
  import { figure } from '../../lib/words';
  import Around from './Around.svelte';
  import Overview from './Overview.svelte';

  let search = $state('');
  let field: HTMLInputElement;
  const found = load(async () => (search ? call('topics', { search }) : undefined));
  const topics = $derived(found.value?.topics ?? []);
  const more = $derived((found.value?.total ?? 0) - topics.length);

  keys('Topics', () => ({ '/': ['Find a topic', () => field.select()] }));
</script>

<div class="concepts">
  <header class="top">
    <h1>What belongs together</h1>
    <p class="lead">Choose a circle to read its memories. A bigger one has more.</p>
    <div class="starts">
      <input
        type="search"
        aria-label="Find a topic"
        placeholder="Find a topic"
        bind:this={field}
        bind:value={search}
        onkeydown={({ key }) => key === 'Escape' && field.blur()}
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

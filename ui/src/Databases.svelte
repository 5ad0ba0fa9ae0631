<!-- @component Links to the databases that the user may open. An administrator can create one. -->
<script lang="ts">
  import { account, databasePath } from './lib/account';
  import { get, send } from './lib/api';
  import { write } from './lib/changes.svelte';
  import Loading from './lib/Loading.svelte';
  import { figure } from './lib/words';

  /** `hash` is the view that the links lead to. */
  let { hash = '' }: { hash?: string } = $props();

  const SHOWN_MAX = 100;
  /** A shorter list is quicker to read than to search. */
  const SEARCHED_MIN = 10;

  const listed = get<string[]>('databases');
  let wanted = $state('');
  let name = $state('');
  let problem = $state('');

  async function create() {
    problem = '';
    const created = name.toLowerCase();
    const body = JSON.stringify({ text: 'CREATE DATABASE $name', parameters: JSON.stringify({ name }) });
    // This page's own database may not exist.
    const answer = await send(`${databasePath('system')}api/console/run`, { method: 'POST', body });
    problem = JSON.parse(answer).problems[0]?.message ?? '';
    if (!problem) location.assign(databasePath(created) + hash);
  }

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    write(create, (failure) => (problem = failure.message));
  }
</script>

{#await listed}
  <Loading />
{:then names}
  {const found = $derived(names.filter((one) => one.includes(wanted.trim().toLowerCase())))}
  {#if names.length >= SEARCHED_MIN}
    <input class="field" type="search" aria-label="Find a database" placeholder="Find a database" bind:value={wanted} />
  {/if}
  <nav aria-label="Databases">
    {#each found.slice(0, SHOWN_MAX) as one}
      <a href={databasePath(one) + hash} aria-current={one === account.database}>{one}</a>
    {:else}
      <p class="none">
        {#if names.length}No name matches.{:else if account.administers}There is no database yet.{:else}You have access
          to no database. Ask an administrator.{/if}
      </p>
    {/each}
  </nav>
  {#if found.length > SHOWN_MAX}<p class="none">And {figure(found.length - SHOWN_MAX)} more.</p>{/if}
  {#if account.administers}
    <form class="fields" {onsubmit}>
      <label>New database <input required autocapitalize="none" autocomplete="off" bind:value={name} /></label>
      <button>Create</button>
    </form>
    {#if problem}<p class="error" role="alert">{problem}</p>{/if}
  {/if}
{:catch failure}
  <p class="error" role="alert">{failure.message}</p>
{/await}

<style>
  nav {
    overflow: auto;
  }
  a {
    display: block;
    padding: 8px 10px;
    border-radius: 6px;
    text-decoration: none;
    outline-offset: -2px;
    overflow-wrap: anywhere;
  }
  a:hover,
  a[aria-current='true'] {
    background: var(--current);
  }
  a[aria-current='true'] {
    font-weight: 600;
  }
</style>

<!-- @component The bar above every page: the tabs of its place, the store, space and project, and the ways to fill it. -->
<script lang="ts">
  import Count from './Count.svelte';
  import { account } from './lib/account';
  import Icon from './lib/Icon.svelte';
  import { route } from './lib/route.svelte';
  import { chosen, store } from './lib/store.svelte';
  import { count, moment } from './lib/words';
  import User from './User.svelte';
  import { isAsking } from './views/memories/Filters.svelte';
  import { linkTo, placeOf, type View } from './views';

  let { view, waitingIn }: { view: View; waitingIn: (view: View) => number } = $props();
  const place = $derived(placeOf(view));
  const tabs = $derived(place.views.filter((tab) => tab === view || !tab.isEmpty?.(waitingIn(tab))));
  const about = $derived(store.about);
  /** These pages read one space, like an assistant. */
  const isOneSpace = $derived(['facts', 'briefing'].includes(route.view) || isAsking());
  const [space, project] = $derived([chosen('space'), chosen('project')]);
</script>

<div>
  {#if tabs.length > 1}
    <nav aria-label="Views of {place.label}">
      {#each tabs as tab}
        <a href={linkTo(tab)} title="G {tab.key.toUpperCase()}" aria-current={tab === view ? 'page' : undefined}>
          {tab.label}
          <Count total={waitingIn(tab)} />
        </a>
      {/each}
    </nav>
  {/if}
  <p>
    {#if account.has_databases}
      <button class="quiet" title="Switch database" aria-haspopup="dialog" onclick={() => (store.dialog = 'databases')}>
        <b><span>Database</span> {account.database}</b>
        <Icon name="down" />
      </button>
    {:else}
      <b title="The store {about?.path ?? ''}">
        {#if about?.is_own}Your memory{:else if about?.name}Store “<bdi>{about.name}</bdi>”{:else if about}Temporary
          store{/if}
      </b>
    {/if}
    {#if space !== undefined || about?.home || isOneSpace}
      <span>
        <bdi>{space ? `Space ${space}` : space === undefined && about?.home ? 'Your spaces' : 'Default space'}</bdi>
      </span>
    {/if}
    {#if project !== undefined}<span><bdi>{project ? `Project ${project}` : 'No project'}</bdi></span>{/if}
  </p>
  {#if about?.machines.length}
    <button class="quiet" popovertarget="machines">{count(about.machines.length, 'other machine')}</button>
    <ul id="machines" popover aria-label="The machines that this store syncs with">
      {#each about.machines as [name, heard]}<li><b><bdi>{name}</bdi></b> was last heard {moment(heard)}</li>{/each}
    </ul>
  {/if}
  {#if about?.writes}
    <button class="quiet" aria-label="New memory" title="New memory (+)" onclick={() => (store.dialog = 'add')}>
      <Icon name="add" /> <span>New</span>
    </button>
    <button class="quiet" aria-label="Import a file" onclick={() => (store.dialog = 'import')}>
      <Icon name="upload" /> <span>Import</span>
    </button>
  {:else if about}<small class="tag">Read only</small>{/if}
  <button class="quiet" aria-label="Commands" title="Commands (Ctrl K)" onclick={() => (store.dialog = 'palette')}>
    <Icon name="search" /> <span>Commands</span>
  </button>
  <User />
</div>

<style>
  div {
    display: flex;
    align-items: center;
    min-height: 45px;
    padding: 0 14px 0 24px;
    font-size: 13px;
    color: var(--soft);
    border-bottom: 1px solid var(--line);
  }
  nav {
    display: flex;
    gap: 22px;
    align-self: stretch;
    margin-right: 24px;
  }
  a {
    display: flex;
    gap: 6px;
    align-items: center;
    font-size: 14px;
    text-decoration: none;
    outline-offset: -2px;
  }
  a:hover,
  a[aria-current] {
    color: var(--ink);
  }
  a[aria-current] {
    font-weight: 600;
    box-shadow: inset 0 -2px var(--ink);
  }
  p {
    flex: 1;
    display: flex;
    justify-content: end;
    align-items: center;
    min-width: 0;
    margin-right: 14px;
  }
  p > *,
  p b {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  p > span::before {
    content: '/' / '';
    margin: 0 8px;
    color: var(--edge);
  }
  b {
    font-weight: 500;
  }
  ul {
    inset: 44px 14px auto auto;
    padding: 10px 14px;
    line-height: 1.9;
    color: inherit;
    background: var(--current);
    border: 1px solid var(--edge);
    border-radius: 8px;
  }
  @media (max-width: 720px) {
    div {
      flex-wrap: wrap;
      padding: 4px 6px 0 16px;
    }
    nav {
      order: 1;
      width: 100%;
      height: 36px;
      margin: 0;
    }
    p {
      justify-content: start;
    }

    button span {
      display: none;
    }
  }
</style>

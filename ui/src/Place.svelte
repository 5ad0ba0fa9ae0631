<!-- @component The bar above every page: the store, space and project that it shows, and the ways to add to them. -->
<script lang="ts">
  import Icon from './lib/Icon.svelte';
  import { route } from './lib/route.svelte';
  import { chosen, store } from './lib/store.svelte';
  import { count, moment } from './lib/words';
  import { isAsking } from './views/memories/Filters.svelte';

  const about = $derived(store.about);
  /** These pages read one space, like an assistant. */
  const isOneSpace = $derived(['facts', 'briefing'].includes(route.view) || isAsking());
  const [space, project] = $derived([chosen('space'), chosen('project')]);
  const unnamed = $derived(about?.home ? 'Your spaces' : isOneSpace ? 'Default space' : 'All spaces');
</script>

<div>
  <p>
    <b title="The store {about?.path ?? ''}"><bdi>{about?.name}</bdi></b>
    <span><bdi>{space ? `Space ${space}` : space === '' ? 'Default space' : unnamed}</bdi></span>
    <span class={{ unset: project === undefined }}>
      <bdi>
        {project ? `Project ${project}` : project === '' || route.view === 'briefing' ? 'No project' : 'All projects'}
      </bdi>
    </span>
  </p>
  {#if about?.machines.length}
    <button class="quiet" popovertarget="machines">{count(about.machines.length, 'other machine')}</button>
    <ul id="machines" popover aria-label="The machines that this store syncs with">
      {#each about.machines as [name, heard]}<li><b><bdi>{name}</bdi></b> was last heard {moment(heard)}</li>{/each}
    </ul>
  {/if}
  {#if about?.writes}
    <button class="quiet" aria-label="Add a memory" title="Add a memory (+)" onclick={() => (store.dialog = 'add')}>
      <Icon name="add" /> <span>Add</span>
    </button>
    <button class="quiet" aria-label="Import a file" onclick={() => (store.dialog = 'import')}>
      <Icon name="upload" /> <span>Import</span>
    </button>
  {:else if about}<small class="tag">Read only</small>{/if}
  <button class="quiet" aria-label="Commands" title="Commands (Ctrl K)" onclick={() => (store.dialog = 'palette')}>
    <Icon name="search" /> <span>Commands</span>
  </button>
</div>

<style>
  div {
    display: flex;
    align-items: center;
    padding: 4px 14px 4px 24px;
    font-size: 13px;
    color: var(--soft);
    border-bottom: 1px solid var(--line);
  }
  p {
    flex: 1;
    display: flex;
    min-width: 0;
  }
  p > * {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  p span::before {
    content: '/' / '';
    margin: 0 8px;
    color: var(--edge);
  }
  b {
    font-weight: 600;
    color: var(--ink);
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
      padding-inline: 16px 6px;
    }
    .unset,
    button span {
      display: none;
    }
  }
</style>

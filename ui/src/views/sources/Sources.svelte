<!-- @component The files, folders, exports and uploads that were imported, or the one that the address names. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import Icon from '../../lib/Icon.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import LatestImport from './LatestImport.svelte';
  import Listing from './Listing.svelte';
  import Source from './Source.svelte';
  import { sourceIn } from './imported.svelte';

  const id = $derived(sourceIn(route.id));
  // Without an id, it only matters whether there is any source.
  const listed = load(async () => ({ id, ...(await call('sources', { limit: id ? undefined : 1 })) }));
  const sources = $derived(listed.value?.id === id ? listed.value.sources : undefined);
  const open = $derived(sources?.find((source) => source.id === id));
</script>

<LatestImport />
{#if listed.error?.status}<p class="error" role="alert">{listed.error.message}</p>{/if}
{#if open}
  {#key route.id}<Source source={open} id={route.id} />{/key}
{:else if sources?.length}
  <header class="top">
    <h1>Sources</h1>
    <p class="lead">
      {route.id ? 'There is no such source.' : 'What came in together can be read and removed together.'}
    </p>
  </header>
  <div class="listing"><Listing /></div>
{:else if sources}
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
  .listing {
    max-width: 900px;
    padding: 0 24px 96px;
    overflow-wrap: anywhere;
  }
  @media (max-width: 720px) {
    .listing {
      padding-inline: 16px;
    }
  }
</style>

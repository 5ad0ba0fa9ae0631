<!-- @component The page without a database: it offers those that the user may open, or says why it cannot. -->
<script lang="ts">
  import Databases from './Databases.svelte';
  import { account, serverPath } from './lib/account';
  import type { Failure } from './lib/api';
  import Toast from './Toast.svelte';
  import User from './User.svelte';

  let { failure }: { failure?: Failure } = $props();
</script>

<main>
  <header>
    <img src="icon.svg" alt="" width="22" height="22" /> <b class="space">MemoraDB</b>
    <User />
  </header>
  {#if failure?.status === 401}
    <h1>This browser is not signed in</h1>
    <p><a href={serverPath}>Sign in</a>, or open the link that <code>memoradb window</code> prints.</p>
  {:else if failure}
    <h1>This page could not be shown</h1>
    <p class="error" role="alert">{failure.message}</p>
    <p><button onclick={() => location.reload()}>Try again</button></p>
  {:else}
    <h1>Databases</h1>
    {#if account.problem}<p class="error" role="alert">{account.problem}</p>{/if}
    <Databases hash={location.hash} />
  {/if}
</main>
<Toast />

<style>
  main {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 12px;
    max-width: 540px;
    margin: auto;
    padding: 8vh 16px;
  }
  header {
    display: flex;
    gap: 9px;
    align-items: center;
    margin-bottom: 16px;
  }
</style>

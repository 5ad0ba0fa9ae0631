<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Bar from './Bar.svelte';
  import Copies from './Copies.svelte';
  import Health from './Health.svelte';
  import Help from './Help.svelte';
  import Menu from './Menu.svelte';
  import Palette from './Palette.svelte';
  import Switch from './Switch.svelte';
  import Toast from './Toast.svelte';
  import { serverPath } from './lib/account';
  import { changes, undo } from './lib/changes.svelte';
  import { keys } from './lib/keys.svelte';
  import { follow, live } from './lib/live.svelte';
  import { load } from './lib/load.svelte';
  import Loading from './lib/Loading.svelte';
  import { go, route } from './lib/route.svelte';
  import { keepsScroll } from './lib/scrolling';
  import { askStore, store, type About } from './lib/store.svelte';
  import { dropOrphanedDrafts } from './views/memories/drafts.svelte';
  import Erase from './views/memories/Erase.svelte';
  import Remove from './views/memories/Remove.svelte';
  import { removing } from './views/memories/removing.svelte';
  import Add from './views/start/Add.svelte';
  import Connect from './views/start/Connect.svelte';
  import Import from './views/start/Import.svelte';
  import { titleOf, views, type View } from './views';

  const PRELOAD_MS = 1000;

  const view = $derived(views.find(({ name }) => name === route.view) ?? views[0]);
  let help: Help;
  let main: HTMLElement;

  const DIALOGS = { add: Add, pin: Add, import: Import, connect: Connect, palette: Palette, databases: Switch };
  const Open = $derived(store.dialog && DIALOGS[store.dialog]);
  const about = load(() => askStore<About>('about'));
  const counted = load(() => Promise.all(views.map(({ waiting }) => waiting?.().catch(() => 0))));
  const waitingIn = (view: View) => counted.value?.[views.indexOf(view)] ?? 0;

  onMount(() => {
    follow();
    // The other views then open at once, even while the server is away.
    setTimeout(() => live.connection === 'open' && Promise.allSettled(views.map((one) => one.load())), PRELOAD_MS);
  });
  $effect(() => {
    const [isFirst, found] = [untrack(() => !store.about), about.value];
    store.about = found;
    const isHome = !location.hash.replace(/^#\/?/, '');
    if (isFirst && isHome && found?.has_graph && !found.has_memories) go('console', '', { overview: 1 }, true);
  });

  $effect(() => {
    void [live.version, live.edits];
    untrack(dropOrphanedDrafts);
  });

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'k' || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return;
    event.preventDefault();
    if (!document.querySelector('dialog[open]')) store.dialog = 'palette';
  }

  keys('Everywhere', () => ({
    '+': ['New memory', () => (store.dialog = 'add')],
    z: ['Undo the last change', () => undo()],
    '?': ['List the keys', () => help.open()],
  }));
  keys('Go to', () => Object.fromEntries(views.map((to) => [`g+${to.key}`, [titleOf(to), () => go(to.name)]])));
</script>

<svelte:window {onkeydown} />
<svelte:head><title>{titleOf(view)} · MemoraDB</title></svelte:head>

{#snippet failure()}
  <div class="empty">
    <h1>This page could not be shown</h1>
    <button disabled={live.connection === 'lost'} onclick={() => location.reload()}>Try again</button>
  </div>
{/snippet}

<div class="frame">
  <header>
    <button class="skip" onclick={() => main.focus()}>Skip to the content</button>
    {#if live.connection === 'lost'}
      <p role="alert"><b>No connection to MemoraDB.</b> This page waits for it, and keeps what you typed.</p>
    {:else if live.connection === 'refused'}
      <p role="alert">
        <b>This browser is not signed in.</b> <a href={serverPath}>Sign in</a>, or open the link that
        <code>memoradb window</code> or <code>memoradb serve</code> prints.
      </p>
    {:else if live.connection === 'forbidden'}
      <p role="alert"><b>You no longer have access to this database.</b></p>
    {:else if live.connection === 'dropped'}
      <p role="alert"><b>This database no longer exists.</b></p>
    {/if}
    <Health />
    <Copies />
    <Bar {view} {waitingIn} />
  </header>
  <Menu {view} {waitingIn} onhelp={() => help.open()} />
  <main bind:this={main} tabindex="-1" aria-busy={live.requests > 0 || changes.isBusy} {@attach keepsScroll('main')}>
    {#await view.load()}<Loading />{:then loaded}
      <!-- Dates need the store's zone. -->
      {#if store.about || about.error}<loaded.default />{:else}<Loading />{/if}
    {:catch}{@render failure()}{/await}
  </main>
</div>
<Toast />
{#if removing.asked}<Remove />{/if}
<Erase />
{#if Open}<Open />{/if}
<Help bind:this={help} />

<style>
  .frame {
    display: grid;
    grid-template: 'menu notice' auto 'menu main' minmax(0, 1fr) / auto minmax(0, 1fr);
    height: 100dvh;
  }
  header {
    grid-area: notice;
    background: var(--paper);
    border-left: 1px solid var(--line);
  }
  header p {
    padding: 8px 16px;
    text-align: center;
    background: var(--marker-soft);
    border-bottom: 1px solid var(--line);
  }
  .skip {
    position: absolute;
    left: 8px;
    top: -60px;
    z-index: 9;
  }
  .skip:focus {
    top: 8px;
  }
  main {
    grid-area: main;
    position: relative;
    overflow: auto;
    background: var(--paper);
    border-left: 1px solid var(--line);
    outline: none;
  }
  @media (max-width: 720px) {
    .frame {
      grid-template: 'notice' auto 'main' minmax(0, 1fr) 'menu' auto / minmax(0, 1fr);
    }
    header,
    main {
      border: 0;
    }
  }
</style>

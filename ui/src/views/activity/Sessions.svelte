<!-- @component The sessions of assistants, each with how much it was given, beside the open one. -->
<script lang="ts">
  import { health, readHealth } from '../../lib/health.svelte';
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import { clock, day, figure } from '../../lib/words';
  import Session from './Session.svelte';
  import { amountOf, placeOf, titleOf } from './sessions';

  const PAGE = 20;
  const LISTED_MAX = 1000;
  let limit = $state(PAGE);
  const listed = load(() => call('activity', { by_session: true, limit }), 'activity');
  load(readHealth, 'activity'); // for the time of the last capture
  const sessions = $derived(listed.value?.sessions ?? []);
  /** The latest session stays open when a newer one begins, so that nothing moves under a correction. */
  let latest = $state<number>();
  const number = $derived(Number(route.id) || latest);
  const position = $derived(sessions.findIndex((session) => session.number === number));

  $effect(() => {
    latest ??= sessions[0]?.number;
  });
  // The log had this address, with these parameters.
  $effect(() => {
    const { client, kind, page } = route.params;
    if (route.view === 'activity' && (client || kind || page)) go('log', '', { ...route.params }, true);
  });

  function turn(by: number) {
    const next = sessions[position + by];
    if (next) go('activity', String(next.number));
  }
  keys('Sessions', () => ({ '[': ['Later session', () => turn(-1)], ']': ['Earlier session', () => turn(1)] }));
</script>

{#if sessions.length}
  <h1 class="hidden">What assistants were given</h1>
  <div class={['split', { open: route.id }]}>
    <section aria-label="Sessions">
      {#if !listed.value?.recording}<p class="note">The query log is turned off.</p>{/if}
      {#if health.captured}<p class="note">Last captured {day(health.captured)}, {clock(health.captured)}.</p>{/if}
      {#if health.late}<p class="note">Late answers to the hook in the last week: {health.late}.</p>{/if}
      <ol>
        {#each sessions as session, place (session.number)}
          {#if day(sessions[place - 1]?.last) !== day(session.last)}<li><h2>{day(session.last)}</h2></li>{/if}
          <li>
            <a href={address('activity', String(session.number))} aria-current={session.number === number || undefined}>
              <small><bdi>{placeOf(session)}</bdi><time>{clock(session.last)}</time></small>
              <span class={['clamp', session.title ? 'title-said' : 'none']} dir="auto">{titleOf(session)}</span>
              <small>
                {amountOf(session)}
                {#if session.changed}<span class="tag">{figure(session.changed)} changed since</span>{/if}
              </small>
            </a>
          </li>
        {/each}
      </ol>
      {#if listed.value?.next && limit < LISTED_MAX}
        <button class="quiet" onclick={() => (limit += PAGE)}>Earlier sessions</button>
      {/if}
    </section>
    {#if number}{#key number}<Session {number} summary={sessions[position]} />{/key}{/if}
  </div>
{:else if listed.error}
  <p class="error" role="alert">{listed.error.message}</p>
{:else if listed.value}
  <div class="empty">
    <h1>No assistant was given anything yet</h1>
    {#if listed.value.recording}
      <p>Each session will appear here, with the memories that it was given and why.</p>
      <button class="button" onclick={() => (store.dialog = 'connect')}>Connect an assistant</button>
    {:else}
      <p>The query log is turned off. You can turn it on in the <a href={address('log')}>log</a>.</p>
    {/if}
  </div>
{:else}<Loading />
{/if}

<style>
  .split {
    display: grid;
    grid-template: minmax(0, 1fr) / clamp(280px, 30%, 380px) minmax(0, 1fr);
    height: 100%;
  }
  section {
    position: relative;
    overflow: auto;
    border-right: 1px solid var(--line);
  }
  h2 {
    padding: 16px 16px 4px;
    font-size: 12px;
    font-weight: 650;
    color: var(--soft);
  }
  li a {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 2px;
    padding: 9px 16px;
    border-bottom: 1px solid var(--line);
    text-decoration: none;
    outline-offset: -2px;
  }
  li a:hover {
    background: var(--hover);
  }
  small {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 8px;
    justify-content: space-between;
    overflow-wrap: anywhere;
  }
  .title-said {
    font: 15px/1.4 var(--serif);
    overflow-wrap: anywhere;
  }
  section > button,
  .note {
    margin: 8px;
  }
  @media (min-width: 901px) {
    li a[aria-current] {
      background: var(--current);
    }
  }
  @media (max-width: 900px) {
    .split {
      grid-template-columns: minmax(0, 1fr);
    }
    .open section,
    .split:not(.open) > :global(article) {
      display: none;
    }
  }
</style>

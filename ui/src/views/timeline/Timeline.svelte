<script lang="ts">
  import Loading from '../../lib/Loading.svelte';
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Pages from '../../lib/Pages.svelte';
  import Query from '../../lib/Query.svelte';
  import { go, route } from '../../lib/route.svelte';
  import { day, zone } from '../../lib/words';
  import { stepping } from '../activity/stepping';
  import Session from './Session.svelte';
  import Weeks from './Weeks.svelte';

  const ROWS = 12;
  const start = $derived(route.params.page?.split('_') ?? [route.params.day]);
  const timeline = load(() => call('timeline', { day: start[0], skip: start[1], limit: ROWS + 1 }));
  const conversations = $derived(timeline.value?.conversations?.slice(0, ROWS) ?? []);
  const next = $derived(timeline.value?.conversations?.[ROWS]);

  keys('Timeline', () => stepping('main article'));
</script>

<header class="top">
  <h1>Day by day</h1>
  <p class="lead">Every conversation that left something behind, newest first.</p>
  {#if timeline.value && (conversations.length || start[0])}<Weeks
      weeks={timeline.value.periods ?? timeline.value.weeks ?? {}}
      shown={start[0] ?? conversations[0]?.day}
    />{/if}
  <div class="filters">
    <label>
      Go to
      <input
        type="date"
        value={route.params.day ?? ''}
        onchange={(event) => go('timeline', '', { day: event.currentTarget.value }, true)}
      />
    </label>
    {#if start[0]}<button class="quiet" onclick={() => go('timeline')}>Back to the latest</button>{/if}
  </div>
  {#if timeline.error}<p class="error" role="alert">{timeline.error.message}</p>{/if}
</header>

{#if timeline.value}
  {#each new Set(conversations.map((one) => one.day)) as date (date)}
    <section>
      <h2>{day(date)}</h2>
      <div>
        {#each conversations.filter((one) => one.day === date) as conversation (conversation.session ?? 0)}
          <Session {conversation} zone={zone()} />
        {/each}
      </div>
    </section>
  {:else}
    <p class="empty">{start[0] ? 'Nothing is remembered from that day or earlier.' : 'Nothing is remembered yet.'}</p>
  {/each}
  <footer hidden={!next && !route.params.page}>
    <Pages next={next && `${next.day}_${next.skip}`} />
    <Query text={timeline.value.memql} />
  </footer>
{:else if !timeline.error}<Loading />
{/if}

<style>
  label {
    margin-left: 8px;
    font-size: 13px;
    color: var(--soft);
  }
  input {
    margin-left: 4px;
    padding: 4px 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: none;
  }
  section,
  footer {
    padding: 10px 24px;
    border-top: 1px solid var(--line);
  }
  section {
    display: grid;
    grid-template-columns: 170px minmax(0, 800px);
  }
  h2 {
    font-size: 14px;
    font-weight: 650;
    line-height: 32px;
  }
  footer:not([hidden]) {
    display: flex;
    gap: 4px;
  }
  @media (max-width: 720px) {
    section {
      display: block;
    }
    section,
    footer {
      padding-inline: 16px;
    }
  }
</style>

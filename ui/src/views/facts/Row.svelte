<!-- @component One fact, with when it held and what ended it. -->
<script lang="ts" module>
  import type { Answer, Item } from '../../lib/api';

  export type Fact = Item<Answer<'facts'>['facts']>;
</script>

<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { date, moment } from '../../lib/words';
  import { STATES } from '../memories/memory';

  let { fact }: { fact: Fact } = $props();
  /** A day is stored as midnight in the zone that the store had then. It stays that day if the zone is changed. */
  const day = (at: string) => date(at.replace(/T00:00(Z|[+-]\d\d:\d\d)$/, ''));
</script>

<li class="fact" tabindex="-1">
  <p class="said">
    <a href={address('facts', '', { ...route.params, subject: fact.subject, search: '', which: 'all', page: 0 })}>
      <bdi>{fact.subject}</bdi>
    </a>
    <bdi class="none">{fact.predicate?.replaceAll('_', ' ')}</bdi>
    <Stored text={fact.object} limit={200} />
  </p>
  <small>
    <Caption id={fact.id} /><a class="said" dir="auto" href={address('memories', fact.id)}>{fact.fact.slice(0, 300)}</a>
  </small>
  <p>
    {#if !fact.valid_to}{fact.valid_from ? `From ${day(fact.valid_from)}` : 'Undated'}
    {:else if fact.valid_from}{day(fact.valid_from)} to {day(fact.valid_to)}
    {:else}Until {day(fact.valid_to)}{/if}
    {#if fact.status === 'ended'}<span class="tag">ended</span>
    {:else if fact.status !== 'active'}
      <a class="tag waiting" href={address('review', fact.id)}>{STATES[fact.status]}</a>
    {/if}
  </p>
  <small>
    {#if fact.known_from}Learned {moment(fact.known_from)}.{/if}
    {#if fact.ended_by}<a href={address('memories', fact.ended_by)}>What followed</a>{/if}
  </small>
</li>

<style>
  li {
    display: grid;
    grid-template: auto auto / minmax(0, 640px) 360px;
    grid-auto-flow: column;
    align-items: baseline;
    gap: 6px 24px;
    padding: 10px 24px;
    border-top: 1px solid var(--line);
    outline-offset: -2px;
  }
  .said {
    white-space: normal;
  }
  p.said {
    font-size: 16px;
  }
  @media (max-width: 900px) {
    li {
      grid: auto-flow auto / minmax(0, 1fr);
      padding-inline: 16px;
    }
  }
</style>

<!-- @component The memories of each period or origin, and what became of them. -->
<script lang="ts">
  import { call, type Answer, type Item } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { load } from '../../lib/load.svelte';
  import Query from '../../lib/Query.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import { NONE } from '../../lib/store.svelte';
  import Title from '../../lib/Title.svelte';
  import { count, date, figure, month } from '../../lib/words';
  import { sourceWords, STATES } from '../memories/memory';

  const COLUMNS = {
    learned: 'Memories',
    sent: 'Given',
    terminal_only: 'Terminal only',
    corrected: 'Corrected',
    contradicted: 'Contradicted',
    pending: STATES.pending,
    retracted: STATES.retracted,
    hidden: STATES.hidden,
  };
  type Column = keyof typeof COLUMNS;
  type Group = Item<Answer<'statistics'>['groups']>;
  const GROUPINGS = [
    { by: 'day', label: 'Day', words: date },
    { by: 'week', label: 'Week', words: (name?: string) => name && `From ${date(name)}` },
    { by: 'month', label: 'Month', words: month },
    { by: 'source', label: 'Origin', words: (name?: string) => sourceWords({ source: name })[0], isFilter: true },
    { by: 'session', label: 'Conversation', words: (name?: string) => name, isFilter: true },
    { by: 'client', label: 'Assistant', words: who, isFilter: true },
  ];

  const chosen = $derived(GROUPINGS.find(({ by }) => by === route.params.by) ?? GROUPINGS[1]);
  let limit = $state(15);
  // It follows questions too, since they change what was given.
  const answer = load(async () => {
    const grouping = chosen;
    return { ...grouping, ...(await call('statistics', { by: grouping.by, limit: limit + 1 })) };
  }, 'activity');
  const total = $derived(answer.value?.total);
  const columns = $derived((Object.keys(COLUMNS) as Column[]).filter((column) => total?.[column]));
</script>

{#snippet counts(group: Group)}
  {#each columns as column}<td>{group[column] ? figure(group[column]) : ''}</td>{/each}
{/snippet}

<header class="top">
  <h1>What became of your memories</h1>
  <p class="lead">
    {#if total?.learned}
      {count(total.learned, 'memory is', 'memories are')} stored, in use or not.
      {#if total.sent}Assistants were given {figure(total.sent)} of them.
      {:else}The query log shows none sent to an assistant yet.{/if}
      {#if total.terminal_only}{count(total.terminal_only, 'was', 'were')} only printed in a terminal.{/if}
    {/if}
  </p>
  <div class="filters" hidden={!total?.learned}>
    <div class="tabs" role="group" aria-label="Group by">
      {#each GROUPINGS as { by, label }}
        <button aria-pressed={by === chosen.by} onclick={() => go('insight', '', { by }, true)}>{label}</button>
      {/each}
    </div>
  </div>
  {#if answer.error?.status}<p class="error" role="alert">{answer.error.message}</p>{/if}
</header>

{#if answer.value?.groups}
  {const { by, label, words, isFilter, groups = [], recorded_since } = $derived(answer.value)}
  {const most = $derived(Math.max(...groups.map(({ learned }) => learned)))}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
  <section aria-label="Counts" tabindex="0">
    <table>
      <thead>
        <tr>
          {#each [label, ...columns.map((column) => COLUMNS[column])] as heading}<th scope="col">{heading}</th>{/each}
        </tr>
      </thead>
      <tbody>
        {#each groups.slice(0, limit) as group (group.name)}
          <tr>
            <th scope="row">
              {#if isFilter && (group.name || by !== 'session')}
                <a href={address('memories', '', { [by]: group.name ?? NONE, state: 'all' })}>
                  {#if by === 'session' && group.name}<Title session={group.name} />{:else}<bdi>
                      {words(group.name)}
                    </bdi>{/if}
                </a>
              {:else}{words(group.name) || 'None'}{/if}
              <div class="bar" style:width="{(group.learned / most) * 100}%">
                <div style:width="{(group.sent / group.learned) * 100}%"></div>
              </div>
            </th>
            {@render counts(group)}
          </tr>
        {/each}
      </tbody>
      {#if total}<tfoot><tr><th scope="row">All</th>{@render counts(total)}</tr></tfoot>{/if}
    </table>
    {#if !isFilter}<p class="none">A memory counts for the day on which it was said, as in the timeline.</p>{/if}
    {#if total?.sent}
      <p class="none">
        The blue part of a bar is what an assistant was given.
        {#if recorded_since}The query log begins on {date(recorded_since)}.{/if}
      </p>{/if}
    {#if groups.length > limit}<button onclick={() => (limit *= 4)}>More rows</button>{/if}
    <Query text={`CALL memory.statistics('${by}') YIELD groups`} />
  </section>
{:else if answer.value}
  <div class="empty"><p>Nothing is remembered yet.</p></div>
{/if}

<style>
  [hidden] {
    display: none;
  }
  .tabs {
    flex-wrap: wrap;
  }
  section {
    padding: 0 24px 96px;
    overflow-x: auto;
    outline-offset: -2px;
  }
  table {
    width: 100%;
    max-width: 820px;
    margin-bottom: 12px;
    border-collapse: collapse;
    text-align: right;
    font-variant-numeric: tabular-nums;
  }
  th,
  td {
    padding: 7px 0 7px 14px;
    border-bottom: 1px solid var(--line);
    font-weight: inherit;
  }
  th:first-child {
    width: 60%;
    min-width: 150px;
    padding-left: 0;
    text-align: left;
    overflow-wrap: anywhere;
  }
  thead {
    font-size: 12px;
    color: var(--soft);
  }
  tfoot {
    font-weight: 600;
  }
  .bar {
    min-width: 2px;
    margin-top: 4px;
    border-radius: 2px;
    overflow: hidden;
    background: color-mix(in srgb, var(--edge) 40%, transparent);
  }
  .bar div {
    height: 7px;
    background: var(--link);
  }
  section p {
    margin: 12px 0;
  }
  @media (max-width: 720px) {
    section {
      padding-inline: 16px;
    }
    thead {
      font-size: 11px;
    }
    th,
    td {
      padding-left: 8px;
    }
    th:first-child {
      min-width: 90px;
    }
  }
</style>

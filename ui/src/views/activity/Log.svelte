<!-- @component Every question and change, newest first. -->
<script lang="ts">
  import Loading from '../../lib/Loading.svelte';
  import { call, type Failure } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { endUndoStack, say, write } from '../../lib/changes.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Pages from '../../lib/Pages.svelte';
  import Query from '../../lib/Query.svelte';
  import { go, route, type Params } from '../../lib/route.svelte';
  import { day } from '../../lib/words';
  import Row from './Row.svelte';
  import Span from './Span.svelte';
  import { stepping } from './stepping';
  import { read, save } from './trail';

  const ROWS = 30;
  const REQUESTS_MAX = 4;
  const KINDS = { Everything: undefined, Questions: 'asked', Stored: 'stored', Changes: 'changed' };

  const filters = $derived({ client: route.params.client, kind: route.params.kind });
  const trail = load(() => read(filters, route.params.page, ROWS, REQUESTS_MAX), 'activity');
  const entries = $derived(trail.value?.entries ?? []);
  const { next, recording, memql } = $derived({ ...trail.value });
  const clients = $derived(new Set([...(trail.value?.clients ?? []), filters.client].filter(Boolean)));
  const filter = (more: Params) => go('log', '', { ...filters, ...more });
  let isSpanOpen = $state(false);
  let saving = $state(false);

  async function saveAs(format: 'csv' | 'jsonl') {
    saving = true;
    await save(filters, format).catch((failure: Failure) => say(failure.message));
    saving = false;
  }

  /** Undo does not cover this setting, so it ends the stack. */
  const record = (enabled: boolean) =>
    write(async () => {
      const answer = await call('recordQuestions', { enabled });
      const summary = `Turned ${answer.recording ? 'on' : 'off'} the query log.`;
      endUndoStack(summary);
      say(`${summary} Undo cannot take that back, but the same button does.`);
    });

  keys('Log', () => stepping('main .entry'));
</script>

<header class="top">
  <h1>What happened</h1>
  <p class="lead">What each assistant asked, what it was given, and who stored or changed what.</p>
  <div class="filters">
    <span class={['choice', { on: filters.client }]}>
      <select
        aria-label="Who"
        value={filters.client ?? ''}
        onchange={(event) => filter({ client: event.currentTarget.value })}
      >
        <option value="">Everybody</option>
        {#each clients as client (client)}<option value={client}>{who(client)}</option>{/each}
      </select>
    </span>
    <div class="tabs" role="group" aria-label="What">
      {#each Object.entries(KINDS) as [label, kind]}
        <button aria-pressed={filters.kind === kind} onclick={() => filter({ kind })}>{label}</button>
      {/each}
    </div>
    <span class="space"></span>
    <button class="quiet" aria-expanded={isSpanOpen} onclick={() => (isSpanOpen = !isSpanOpen)}>
      <Icon name="undo" /> Undo a span of time
    </button>
    <div role="group" aria-label="Save all pages">
      <button class="quiet" disabled={saving} onclick={() => saveAs('csv')}><Icon name="save" /> CSV</button>
      <button class="quiet" disabled={saving} onclick={() => saveAs('jsonl')}><Icon name="save" /> JSON lines</button>
    </div>
  </div>
  {#if isSpanOpen}<Span client={filters.client} />{/if}
  {#if recording === false}<p class="note">The query log is turned off.</p>{/if}
  {#if trail.error}<p class="error" role="alert">{trail.error.message}</p>{/if}
</header>

{#if trail.value}
  <ol>
    {#each entries as entry, i (`${entry.number} ${entry.transaction}`)}
      {#if day(entries[i - 1]?.at) !== day(entry.at)}<li><h2>{day(entry.at)}</h2></li>{/if}
      <Row {entry} isByClient={!!filters.client && !filters.kind} />
    {:else}
      <li class="empty">
        <p>
          {#if next}Nothing like this in these changes. The next page looks further back.
          {:else if filters.client || filters.kind || route.params.page}Nothing more matches.
          {:else}Nothing has happened yet. What assistants store and ask will appear here.{/if}
        </p>
      </li>
    {/each}
  </ol>
  <footer>
    <Pages {next} />
    <span class="space"></span>
    <button class="quiet" onclick={() => record(!recording)}>
      Turn {recording ? 'off' : 'on'} the query log
    </button>
    <Query text={memql} />
  </footer>
{:else if !trail.error}<Loading />
{/if}

<style>
  h2 {
    padding: 12px 24px 6px;
    font-size: 12px;
    font-weight: 600;
    color: var(--soft);
  }
  footer {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px;
    padding: 10px 24px;
    border-top: 1px solid var(--line);
  }
  @media (max-width: 900px) {
    h2,
    footer {
      padding-inline: 16px;
    }
  }
</style>

<!-- @component Queries to start from: the graph's schema, the history and the saved ones. -->
<script lang="ts">
  import { say } from '../../lib/changes.svelte';
  import { isRepeatedGesture } from '../../lib/gesture';
  import Icon from '../../lib/Icon.svelte';
  import { figure } from '../../lib/words';
  import { history, saved, type Kept } from './kept.svelte';
  import type { Names, Query } from './requests';

  interface Props {
    names?: Names;
    onopen: (query: Query) => void;
    onrun: (text: string) => void;
    ondiagram: () => void;
  }
  let { names, onopen, onrun, ondiagram }: Props = $props();

  const NAMES_MAX = 200;
  let tab = $state('Schema');

  function remove(kept: Kept, query: Query) {
    if (isRepeatedGesture()) return; // the next query has moved under the pointer
    const place = kept.queries.indexOf(query);
    kept.remove(query);
    say('Removed the query.', ['Undo', () => kept.add(query, place) && say('The query is back.')]);
  }
</script>

{#snippet group(title: string, entries: [string, number][], query: (name: string) => string)}
  <h2>{title}</h2>
  {#each entries.slice(0, NAMES_MAX) as [name, total]}
    <button class="quiet row" onclick={() => onrun(`${query(name)} LIMIT 25`)}>
      <span>{name}</span>
      <small>{figure(total)}</small>
    </button>
  {:else}
    <p class="none">None yet.</p>
  {/each}
  {#if entries.length > NAMES_MAX}<p class="none">And {figure(entries.length - NAMES_MAX)} more.</p>{/if}
{/snippet}

{#snippet list(kept: Kept, empty: string)}
  {#each kept.queries as query}
    <div class="query">
      <button class="quiet row" onclick={() => onopen(query)}>
        <code>{`${query.text}\n${query.parameters}`.slice(0, 300)}</code>
      </button>
      <button class="quiet only" aria-label="Remove" onclick={() => remove(kept, query)}><Icon name="close" /></button>
    </div>
  {:else}
    <p class="none">{empty}</p>
  {/each}
{/snippet}

<section aria-label="Schema and queries">
  <div class="tabs">
    {#each ['Schema', 'History', 'Saved'] as name}<button aria-pressed={tab === name} onclick={() => (tab = name)}>
        {name}
      </button>{/each}
  </div>
  {#if tab === 'History'}
    {@render list(history, 'The queries that you run appear here.')}
  {:else if tab === 'Saved'}
    {@render list(saved, 'Save keeps a query in this browser. To name it, begin with a // comment.')}
  {:else if names}
    {@render group('Nodes', names.labels, (label) => `MATCH (n:${label}) RETURN n`)}
    {@render group('Relationships', names.types, (type) => `MATCH p = ()-[:${type}]->() RETURN p`)}
    <h2>Details</h2>
    <button class="quiet row" onclick={ondiagram}>Diagram</button>
    <button class="quiet row" onclick={() => onrun('CALL db.schema.outline()')}>Outline with types</button>
    <button class="quiet row" onclick={() => onrun('SHOW INDEXES')}>Indexes</button>
    <button class="quiet row" onclick={() => onrun('SHOW CONSTRAINTS')}>Constraints</button>
    <button class="quiet row" onclick={() => onrun('SHOW PROCEDURES')}>Procedures</button>
    <h2>Properties</h2>
    <p class="lead">{names.keys.join(', ') || 'None yet.'}</p>
  {/if}
</section>

<style>
  section {
    padding: 22px 12px;
    overflow: auto;
    box-shadow: -1px -1px var(--line);
  }
  .tabs {
    margin-bottom: 8px;
  }
  h2 {
    padding: 14px 11px 2px;
    font-size: 13px;
  }
  p {
    padding: 4px 11px;
    font-size: 13px;
    overflow-wrap: anywhere;
  }
  .row {
    display: flex;
    width: 100%;
    min-width: 0;
    min-height: 28px;
    padding-block: 3px;
    justify-content: space-between;
    font-size: 13px;
    text-align: start;
  }
  span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .query {
    display: flex;
    align-items: start;
    padding: 4px 0;
    border-top: 1px solid var(--line);
  }
  code {
    max-height: 4lh;
    overflow: hidden;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>

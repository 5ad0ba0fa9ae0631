<script lang="ts">
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Pages from '../../lib/Pages.svelte';
  import Query from '../../lib/Query.svelte';
  import { go, route, type Params } from '../../lib/route.svelte';
  import { exact, instant } from '../../lib/words';
  import { stepping } from '../activity/stepping';
  import Row from './Row.svelte';

  const ROWS = 30;
  const WHICH = { 'Current facts': undefined, 'Past facts': 'ended', Everything: 'all' };
  const FIELDS = [
    ['search', 'About', 'search', 'Anyone'],
    ['at', 'True on', 'date'],
    ['believed', 'As believed at', 'datetime-local'],
    ['space', 'Space', 'search', 'None'],
  ];

  const { subject, search, at, believed, space, which, page } = $derived(route.params);
  const skip = $derived(Number(page) || 0);
  const options = $derived({
    search,
    which,
    at: instant(at && `${at}T23:59:59`),
    believed: instant(believed),
    space,
    skip,
  });
  const answer = load(() => call('facts', { subject, ...options, limit: ROWS + 1 }));
  const facts = $derived(answer.value?.facts.slice(0, ROWS) ?? []);
  const given = $derived(Object.entries(options).flatMap(([k, v]) => (v ? `${k}: ${JSON.stringify(v)}` : [])));
  const filter = (more: Params) => go('facts', '', { ...route.params, page: 0, ...more }, true);
  /** A name in the list leads to exactly that subject, which the search field shows until it is edited. */
  const fields = $derived<Record<string, string | undefined>>({ ...route.params, search: search ?? subject });
  const edit = (name: string, value: string) =>
    filter(name === 'search' ? { search: value, subject: '' } : { [name]: value });

  keys('Facts', () => stepping('main .fact'));
</script>

<header class="top">
  <h1>Facts in time</h1>
  <p class="lead">What is true now, what was true then, and what your assistants believed before a correction.</p>
  <div class="fields">
    {#each FIELDS as [name, label, type, placeholder]}
      <label>
        {label}
        <input
          {type}
          {placeholder}
          value={fields[name] ?? ''}
          onchange={(event) => edit(name, event.currentTarget.value)}
        />
      </label>
    {/each}
  </div>
  <div class="filters">
    <div class="tabs" role="group" aria-label="Which facts">
      {#each Object.entries(WHICH) as [label, value]}
        <button aria-pressed={which === value} onclick={() => filter({ which: value })}>{label}</button>
      {/each}
    </div>
    <span class="space"></span>
    {#if at || believed}<button class="quiet" onclick={() => filter({ at: '', believed: '' })}>Back to now</button>{/if}
  </div>
  {#if answer.error}
    <p class="error" role="alert">{answer.error.message}</p>
  {:else if believed}
    <p class="note">As believed on {exact(believed)}. What was learned or corrected since is left out.</p>
  {/if}
</header>

{#if answer.value && !answer.error}
  <ol>
    {#each facts as fact (fact.id)}
      <Row {fact} />
    {:else}
      <li class="empty">
        <p>No facts match. A fact is a memory with a subject, a predicate and a value, such as “Ada lives in Rome”.</p>
      </li>
    {/each}
  </ol>
  <footer hidden={answer.value.facts.length <= ROWS && !skip}>
    <Pages next={answer.value.facts.length > ROWS ? skip + ROWS : undefined} />
    <Query text={`CALL memory.facts(${JSON.stringify(subject ?? null)}, {${given.join(', ')}})`} />
  </footer>
{/if}

<style>
  footer:not([hidden]) {
    display: flex;
    gap: 4px;
    padding: 10px 24px;
    border-top: 1px solid var(--line);
  }
</style>

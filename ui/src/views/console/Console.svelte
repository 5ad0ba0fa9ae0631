<!-- @component Write and run MemQL. A query from the address is only shown, so that following a link changes nothing. -->
<script lang="ts">
  import { getAbortSignal, onMount, tick, untrack } from 'svelte';
  import { prefetchDrawing } from '../../graph/Graph.svelte';
  import { inBackground, type Failure } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { holdsPassword } from '../../lib/passwords';
  import { go, route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import Answer from './Answer.svelte';
  import Diagram from './Diagram.svelte';
  import { Editor } from './editor';
  import { draft, history, isSame, saved } from './kept.svelte';
  import Library from './Library.svelte';
  import { isGraph, run, schema, type Problem, type Query, type Result } from './requests';

  const CHECK_AFTER_MS = 600;
  /** Longer links are cut by mail and chat programs. */
  const ADDRESS_CHARACTERS_MAX = 2000;
  const CANCELLED = 'Cancelled. What was already committed stays.';
  /** The neighbours are for hubs that do not link to each other. The first limit bounds the work. */
  const OVERVIEW = `// The 45 best-connected of the first 100,000 nodes, each with a neighbour
MATCH (hub) WITH hub LIMIT 100000
WITH hub ORDER BY COUNT { (hub)--() } DESC LIMIT 45
RETURN [hub, COLLECT { MATCH (hub)--(other) RETURN other LIMIT 1 }] AS pair`;

  let text = $state(draft.queries[0]?.text ?? '');
  let parameters = $state(draft.queries[0]?.parameters ?? '');
  let showsParameters = $state(!!draft.queries[0]?.parameters);
  let answer = $state.raw<Query & { results: Result[]; problems: Problem[] }>();
  let checked = $state.raw<Query & { problems: Problem[] }>();
  let running = $state.raw<AbortController>();
  let editor = $state.raw<Editor>();
  let diagram = $state<HTMLElement>();
  /** Whether the user has opened or closed the sidebar. Otherwise it gives way to a graph. */
  let wantsLibrary = $state<boolean>();
  let host: HTMLElement;

  const names = load(schema);
  const query = $derived({ text, parameters });
  const showsLibrary = $derived(wantsLibrary ?? !answer?.results.some(isGraph));
  const isSecret = $derived(holdsPassword(query));
  const isSaved = $derived(saved.queries.some((other) => isSame(other, query)));

  onMount(() => {
    prefetchDrawing();
    editor = new Editor(host, { parameters: () => parameters, onchange: (typed) => (text = typed) });
    return () => {
      keepDraft();
      running?.abort();
      editor?.destroy();
    };
  });
  $effect(() => editor?.colour(names.value?.keywords ?? []));
  $effect(() => editor?.show(text, [answer, checked].find((one) => one && isSame(one, query))?.problems ?? []));

  $effect(() => {
    const { query: text, parameters = '' } = route.params;
    untrack(() => text && !isSame({ text, parameters }, query) && open({ text, parameters }));
  });
  // The address holds a query until it is edited, so that a reload then shows the draft.
  $effect(() => {
    const typed = query;
    untrack(() => {
      const { query: text, parameters = '' } = route.params;
      if (text && !isSame({ text, parameters }, typed)) go('console', '', {}, true);
    });
  });

  // An address may ask for this one read. Any other statement waits for Run, since anybody can send a link.
  $effect(() => {
    if (!route.params.overview) return;
    untrack(() => {
      open({ text: OVERVIEW, parameters: '' });
      start();
    });
  });
  // A reload draws the overview again, until there is a draft to show instead.
  $effect(() => {
    if (text === OVERVIEW) return;
    untrack(() => route.params.overview && go('console', '', {}, true));
  });

  // When typing pauses, the server plans the query without running it, to find its problems.
  $effect(() => {
    const [typed, signal] = [query, getAbortSignal()];
    const timer = setTimeout(async () => {
      if (running || (answer && isSame(answer, typed))) return;
      const found = await inBackground(() => run({ ...typed, mode: 'EXPLAIN' }, signal)).catch(() => undefined);
      checked = found && { ...typed, ...found };
    }, CHECK_AFTER_MS);
    return () => clearTimeout(timer);
  });

  /** Called on leaving, not on each key: parameters may be typed before the words that show them to be a password. */
  function keepDraft() {
    draft.replace({ text, parameters });
  }

  /** Replace the draft, which goes to the history if it is not there yet. */
  function open(other: Query) {
    if (text.trim() && !history.queries.some((one) => isSame(one, query))) history.add(query);
    ({ text, parameters } = other);
    showsParameters = !!parameters;
    host.scrollIntoView({ block: 'nearest' });
    editor?.focus();
  }

  async function start() {
    if (running || !text.trim()) return;
    const asked = query;
    const { signal } = (running = new AbortController());
    history.add(asked);
    if (text !== OVERVIEW && text.length + parameters.length <= ADDRESS_CHARACTERS_MAX) {
      go('console', '', { query: text, parameters }, true);
    }
    editor?.closeCompletion();
    try {
      answer = { ...asked, ...(await run(asked, signal)) };
    } catch (error) {
      const failure = error as Failure;
      const message = signal.aborted ? CANCELLED : `${failure.message} ${failure.problem?.hint ?? ''}`;
      answer = { ...asked, results: [], problems: [{ severity: signal.aborted ? 'info' : 'error', message }] };
    }
    running = undefined;
  }

  function onrun(text: string) {
    open({ text, parameters });
    start();
  }

  /** Run a query of the sidebar, which stays open for the next. */
  function browse(text: string) {
    wantsLibrary = true;
    onrun(text);
  }

  async function ondiagram() {
    answer = undefined;
    await tick();
    diagram?.scrollIntoView({ block: 'nearest' });
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) {
      event.preventDefault();
      start();
    } else if (event.key === 'Escape' && !event.defaultPrevented) {
      if (running) running.abort();
      else if (event.target === host) host.closest('main')?.focus();
    }
  }
  keys('Console', () => ({ 'e /': ['Edit the query', () => editor?.focus()] }));
</script>

<svelte:window {onkeydown} onpagehide={keepDraft} />
<svelte:document onvisibilitychange={keepDraft} />

{#snippet list(problems: Problem[])}
  {#each problems as { severity, message, place }}
    <p class="problem {severity === 'error' ? 'error' : 'note'}" role={severity === 'error' ? 'alert' : 'status'}>
      {#if place && answer?.text === text}<button class="link" onclick={() => editor?.focus(place)}>
          Line {place.line}
        </button>:{/if}
      {#each message.split(/`([^`]+)`/) as part, i}{#if i % 2}<code>{part}</code>{:else}{part}{/if}{/each}
    </p>
  {/each}
{/snippet}

<div class={{ console: true, wide: !showsLibrary }}>
  <div class="work">
    <h1 class={{ hidden: answer }}>Console</h1>
    <p class={{ lead: true, hidden: answer }}>Ask the graph in MemQL.</p>
    <div class="ask">
      <div class="inputs">
        <div class="field" bind:this={host}></div>
        {#if showsParameters}
          <textarea
            class="field"
            aria-label="Parameters"
            autocomplete="off"
            spellcheck="false"
            bind:value={parameters}
            placeholder={"{name: 'Ada', since: date('2020-01-01')}"}></textarea>
        {/if}
      </div>
      <div class="actions">
        <button class="main" onclick={start}>{running ? 'Running…' : 'Run'} <kbd>Ctrl Enter</kbd></button>
        <button class="quiet" aria-expanded={showsParameters} onclick={() => (showsParameters = !showsParameters)}>
          Parameters
        </button>
        <button class="quiet" disabled={isSaved || isSecret || !text.trim()} onclick={() => saved.add(query)}>
          {isSaved ? 'Query saved' : 'Save'}
        </button>
        <button class="quiet" aria-expanded={showsLibrary} onclick={() => (wantsLibrary = !showsLibrary)}>
          Sidebar
        </button>
        {#if running}<button onclick={() => running?.abort()}>Cancel <kbd>Esc</kbd></button>{/if}
        {#if isSecret}<small>This may hold a password, so the browser does not keep it.</small>{/if}
        {#if store.about?.writes}<small>Statements can change the graph, with no Undo.</small>{/if}
      </div>
    </div>
    {#if answer}
      {const notes = $derived(answer.problems.filter(({ severity }) => severity !== 'error'))}
      {@render list(answer.problems.filter(({ severity }) => severity === 'error'))}
      {#if notes.length > 2}<details class="problem lead">
          <summary>{notes.length} notes</summary>{@render list(notes)}
        </details>{:else}{@render list(notes)}{/if}
      {#each answer.results as result (result)}
        <div class="answer">
          {#if answer.results.length > 1 || !answer.text.trim().endsWith(result.text)}<code>
              {result.text.slice(0, 300)}
            </code>{/if}
          <Answer {result} parameters={answer.parameters} />
        </div>
      {/each}
    {:else if !running}
      <div class="answer" bind:this={diagram}><Diagram {onrun} /></div>
    {/if}
  </div>
  {#if showsLibrary}<Library names={names.value} onopen={open} onrun={browse} {ondiagram} />{/if}
</div>

<style>
  .console {
    display: grid;
    grid-template: 100% / minmax(0, 1fr) 250px;
    height: 100%;
  }
  .wide {
    grid-template-columns: minmax(0, 1fr);
  }
  h1 {
    margin-top: 20px;
  }
  .ask {
    display: flex;
    flex-wrap: wrap;
    align-items: start;
    gap: 0 10px;
  }
  .inputs {
    flex: 1 1 560px;
    min-width: 0;
  }
  .work {
    position: relative;
    display: flex;
    flex-direction: column;
    padding: 2px 24px 12px;
    overflow: auto;
  }
  .field {
    margin-top: 10px;
    border: 1px solid var(--edge);
    border-radius: 6px;
  }
  .field:focus-within {
    outline: 2px solid var(--link);
    outline-offset: -1px;
  }
  div.field {
    padding-block: 0;
  }
  textarea {
    display: block;
    width: 100%;
    padding: 10px 12px;
    background: none;
    font-family: var(--mono);
    resize: vertical;
  }
  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: 4px;
    margin-top: 10px;
  }
  /* A line of its own, which does not widen the row of buttons. */
  .actions small {
    width: 0;
    min-width: 100%;
  }
  .problem {
    margin: 10px 0 0;
    overflow-wrap: anywhere;
  }
  .answer:has(:global(.frame)) {
    display: flex;
    flex: 1 0 auto;
    flex-direction: column;
  }
  .answer {
    margin-top: 4px;
    container-type: inline-size;
  }
  .answer + .answer {
    margin-top: 16px;
    border-top: 1px solid var(--line);
  }
  .answer > code {
    display: block;
    padding-top: 8px;
    color: var(--faint);
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  @media (max-width: 900px) {
    .console {
      display: block;
    }
    .work {
      padding: 0 16px 16px;
      overflow: visible;
    }
    .work:has(:global(.frame)) {
      min-height: 100%;
    }
  }
</style>

<!-- @component Write and run MemQL. A query from the address is only shown, so that following a link changes nothing. -->
<script lang="ts">
  import { getAbortSignal, onMount, tick, untrack } from 'svelte';
  import { prefetchDrawing } from '../../graph/Graph.svelte';
  import { inBackground, type Failure } from '../../lib/api';
  import { endUndoStack, say } from '../../lib/changes.svelte';
  import { isRepeatedGesture } from '../../lib/gesture';
  import { keys } from '../../lib/keys.svelte';
  import { live } from '../../lib/live.svelte';
  import { load } from '../../lib/load.svelte';
  import { holdsPassword } from '../../lib/passwords';
  import { go, route } from '../../lib/route.svelte';
  import { store } from '../../lib/store.svelte';
  import { count } from '../../lib/words';
  import Answer from './Answer.svelte';
  import Diagram from './Diagram.svelte';
  import { Editor } from './editor';
  import { draft, history, isSame, saved } from './kept.svelte';
  import Library from './Library.svelte';
  import { cancel, isGraph, run, schema, type Outcome, type Problem, type Query } from './requests';

  const CHECK_AFTER_MS = 600;
  /** Longer links are cut by mail and chat programs. */
  const ADDRESS_CHARACTERS_MAX = 2000;
  const UNKNOWN = 'Statements that had finished by then have committed. Check before you run them again.';
  /** The neighbours are for hubs that do not link to each other. The first limit bounds the work. */
  const OVERVIEW = `// The 45 best-connected of the first 100,000 nodes, each with a neighbour
MATCH (hub) WITH hub LIMIT 100000
WITH hub ORDER BY COUNT { (hub)--() } DESC LIMIT 45
RETURN [hub, COLLECT { MATCH (hub)--(other) RETURN other LIMIT 1 }] AS pair`;

  let text = $state(draft.queries[0]?.text ?? '');
  let parameters = $state(draft.queries[0]?.parameters ?? '');
  let showsParameters = $state(!!draft.queries[0]?.parameters);
  let answer = $state.raw<Query & Outcome>();
  let checked = $state.raw<Query & { problems: Problem[] }>();
  let running = $state.raw<{ id: string; connection: AbortController; isStopping?: boolean }>();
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
      stop();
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
    untrack(() => openAndStart({ text: OVERVIEW, parameters: '' }));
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
    const id = crypto.getRandomValues(new Uint32Array(4)).join('-'); // plain remote HTTP has no randomUUID
    running = { id, connection: new AbortController() };
    const { signal } = running.connection;
    history.add(asked);
    if (text !== OVERVIEW && text.length + parameters.length <= ADDRESS_CHARACTERS_MAX) {
      go('console', '', { query: text, parameters }, true);
    }
    editor?.closeCompletion();
    const outcome = await run({ ...asked, id }, signal).catch((failure) => unanswered(failure, signal.aborted));
    answer = { ...asked, ...outcome };
    running = undefined;
    if (outcome.may_have_written) {
      endUndoStack('A statement in the console.');
      live.edits++;
    }
  }

  /** Return the outcome of a script that was refused as a whole, or whose answer did not arrive. */
  function unanswered(failure: Failure, isAborted: boolean): Outcome {
    const isUnknown = isAborted || failure.status === 0 || failure.status >= 500;
    const reasons = isAborted ? ['Cancelled.'] : [failure.message, failure.problem?.hint];
    const message = [...reasons, isUnknown && UNKNOWN].filter(Boolean).join(' ');
    const problem: Problem = { severity: isAborted ? 'info' : 'error', message };
    return { results: [], problems: [problem], statements: 0, may_have_written: isUnknown };
  }

  /** Cancel the script, and keep its connection, on which the server tells what has finished. Hang up if that fails. */
  async function stop() {
    const script = running;
    if (!script) return;
    const isSecondTry = script.isStopping;
    script.isStopping = true;
    if (isSecondTry || !(await cancel(script.id))) script.connection.abort();
  }

  function openAndStart(other: Query) {
    if (running) return say('A statement is still running. Wait for it, or cancel it.');
    open(other);
    start();
  }

  /** Return a handler that does nothing on the second click of a double click, or while its key is held. */
  const once = (action: () => unknown) => () => isRepeatedGesture() || action();

  function onrun(text: string) {
    if (!isRepeatedGesture()) openAndStart({ text, parameters });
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
      if (!isRepeatedGesture()) start();
    } else if (event.key === 'Escape' && !event.defaultPrevented) {
      if (isRepeatedGesture()) return;
      if (running) stop();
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
        <button class="main" onclick={once(start)}>{running ? 'Running…' : 'Run'} <kbd>Ctrl Enter</kbd></button>
        <button class="quiet" aria-expanded={showsParameters} onclick={() => (showsParameters = !showsParameters)}>
          Parameters
        </button>
        <button class="quiet" disabled={isSaved || isSecret || !text.trim()} onclick={() => saved.add(query)}>
          {isSaved ? 'Query saved' : 'Save'}
        </button>
        <button class="quiet" aria-expanded={showsLibrary} onclick={() => (wantsLibrary = !showsLibrary)}>
          Sidebar
        </button>
        {#if running}<button onclick={once(stop)}>Cancel <kbd>Esc</kbd></button>{/if}
        {#if isSecret}<small>This may hold a password, so the browser does not keep it.</small>{/if}
        {#if store.about?.writes}<small>Statements can change the graph, with no Undo.</small>{/if}
      </div>
    </div>
    {#if answer}
      {const notes = $derived(answer.problems.filter(({ severity }) => severity !== 'error'))}
      {const finished = $derived(answer.results.length)}
      {#if !isSame(answer, query)}
        <p class="earlier">Result of <code>{`${answer.text} ${answer.parameters}`.slice(0, 300)}</code></p>
      {/if}
      {@render list(answer.problems.filter(({ severity }) => severity === 'error'))}
      {#if notes.length > 2}<details class="problem lead">
          <summary>{notes.length} notes</summary>{@render list(notes)}
        </details>{:else}{@render list(notes)}{/if}
      {#if answer.statements > 1 && finished < answer.statements}
        <p class="problem note" role="status">
          {finished} of {count(answer.statements, 'statement')} finished.
          {#if finished}Each is shown below, and what it changed stays.{/if}
        </p>
      {/if}
      {#each answer.results as result (result)}
        <div class="answer">
          {#if answer.statements > 1}<code>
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
  .answer:has(:global(.frame)):not(:has(:global([hidden] .frame))) {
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
  .earlier,
  .answer > code {
    display: block;
    flex: none;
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

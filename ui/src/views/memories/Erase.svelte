<!-- @component Shows what an erasure removes, asks, and waits until the copies have followed. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import { call, post, type Answer, type Failure, type Item } from '../../lib/api';
  import { endUndoStack, write } from '../../lib/changes.svelte';
  import Pager from '../../lib/Pager.svelte';
  import { onNavigation } from '../../lib/route.svelte';
  import { dropErased } from '../../lib/storage';
  import Stored from '../../lib/Stored.svelte';
  import { count, figure } from '../../lib/words';
  import { erasing, type Selected } from './erasing.svelte';

  type Affected = Item<Erasure['memories']>;
  type Erasure = Answer<'erase'>;

  const WAIT_SECONDS = 20;
  /** The memories that one answer lists. */
  const PAGE = 100;
  let dialog: HTMLDialogElement;
  let cancel: HTMLElement;
  let plan = $state.raw<Erasure>();
  let step: 'asking' | 'erasing' | 'purging' | 'pending' | 'purged' = $state('asking');
  let skip = $state(0);
  let problem = $state('');
  let givenUp = $state('');
  let waiting: string[] = $state.raw([]);
  const others = $derived(Object.entries(plan?.others ?? {}).map(([kind, number]) => `${kind} (${figure(number)})`));
  /** Whether a name is selected without its space, so that it can be refused for matching in several. */
  const offersAllSpaces = $derived.by(() => {
    const { about, space, session, all_spaces } = erasing.selected ?? {};
    return about && space === undefined && !session && !all_spaces;
  });
  const widen = (option: Selected) => (erasing.selected = { ...erasing.selected, ...option });
  const fail = (error: Failure) => (problem = error.message);

  $effect(() => {
    if (!erasing.selected) return;
    plan = undefined;
    step = 'asking';
    problem = givenUp = '';
    skip = 0;
    if (!dialog.open) dialog.showModal();
    cancel.focus();
  });
  $effect(() => void (erasing.selected && preview(erasing.selected, skip)));

  onNavigation(() => step === 'asking' && dialog.close());

  async function preview(selected: Selected, from: number) {
    const found = await call('erase', { ...selected, skip: from, dry_run: true }).catch(fail);
    if (typeof found === 'object' && erasing.selected === selected && skip === from) plan = found;
  }

  /** The digest makes the erasure fail if anything else would go than the preview has listed. */
  async function erase() {
    const { selected, done } = erasing;
    const { digest: expected, memories = [] } = plan!;
    const erased = await write(() => {
      step = 'erasing';
      problem = '';
      dialog.focus(); // the focused button is about to go, and keys would reach the page behind
      return call('erase', { ...selected, expected, reason: 'Erased in the web UI' });
    }, refuse);
    if (!erased) return;
    endUndoStack(`Erased ${count(erased.total, 'memory', 'memories')} for good.`);
    dropErased([selected?.text, selected?.about, ...memories.map(({ content }) => content?.replace(/…$/, ''))]);
    step = erased.erasure ? 'purging' : 'purged';
    done();
    if (erased.erasure) await awaitPurge(erased.erasure, selected);
  }

  function refuse(failure: Failure) {
    fail(failure);
    step = 'asking';
    if (failure.status && erasing.selected) preview(erasing.selected, skip);
  }

  async function awaitPurge(erasure: number, selected?: Selected) {
    const run = async (text: string) => JSON.parse(await post('console/run', JSON.stringify({ text })));
    await run(`CALL db.awaitErasures(${WAIT_SECONDS}, 3)`); // if the time runs out, the receipt says why
    const text = `CALL db.erasures() YIELD erasure, state, waiting_for, given_up WHERE erasure = ${erasure}
      UNWIND [state, reduce(names = '', name IN given_up | names + '; ' + name)] + waiting_for AS line RETURN line`;
    const { results, problems } = await run(text);
    if (erasing.selected !== selected) return;
    if (results[0]) [step, givenUp, ...waiting] = results[0].rows.flat();
    else problem = problems[0].message;
  }

  function addRelated() {
    const ids = [...(erasing.selected?.ids ?? []), ...(plan?.related ?? []).map(({ id }) => id)];
    erasing.selected = { ids };
  }
</script>

{#snippet list(memories: Affected[] = [], hasCaptions = true)}
  <ul>
    {#each memories as { id, content, why, space }}
      <li>
        {#if hasCaptions}<Caption {id} />{/if}
        <span><Stored text={content} verbatim /></span>
        <small>
          {why}{#if space}, in the space <bdi>{space}</bdi>{/if}
        </small>
      </li>
    {/each}
  </ul>
{/snippet}

<dialog bind:this={dialog} aria-label="Erase for good" onclose={() => (erasing.selected = plan = undefined)}>
  {#if plan}
    {#if step !== 'asking'}
      <h2>{step === 'erasing' ? 'Erasing' : 'Erased'}</h2>
      <p role="status">
        {#if step === 'purged'}The files are purged.
        {:else if step === 'pending'}Still pending: {waiting.join('; ') || 'this store'}. A backup follows when you next
          run <code>memoradb backup</code> with its target, tables when you export them again, and a machine when it syncs.
        {:else if !problem}Purging the files…{/if}
        {#if givenUp}Given up, and may still hold it: {givenUp.slice(2)}.{/if}
      </p>
    {:else if plan.total || plan.others}
      <h2>Erase {plan.total ? count(plan.total, 'memory', 'memories') : 'what is left'} for good?</h2>
      {@render list(plan.memories)}
      <Pager bind:skip size={PAGE} total={plan.total} />
      {#if plan.others}
        <p>{plan.total ? 'With them go' : 'No memory matches. These go'}: {others.join(', ')}.</p>
        {@render list(plan.items, false)}
      {/if}
      {#if plan.related}
        <h3>These stay, unless you erase them too</h3>
        {@render list(plan.related)}
        {#if erasing.selected?.ids}<button onclick={addRelated}>Erase these too</button>{/if}
      {/if}
    {:else if !plan.may_remain}<h2>Nothing matches</h2>
    {:else if erasing.selected?.text}<h2>The store has no match, but its files and backups may have the text</h2>
    {:else}<h2>That space has no memories</h2>{/if}
    {#if step === 'asking' && plan.near_matches}
      <h3>These stay, since they have the text only inside a word or with other accents</h3>
      {@render list(plan.near_matches, false)}
      <button onclick={() => widen({ within_words: true })}>Include these…</button>
    {/if}
    {#each plan.notes as note}<p class="lead">{note}</p>{/each}
  {:else if erasing.selected && !problem}<p role="status">Searching the history…</p>{/if}
  {#if problem}<p class="error" role="alert">{problem}</p>{/if}
  <footer>
    {#if step === 'asking' && (plan?.total || plan?.others)}
      <button class="final" onclick={() => erase().catch(fail)}>Erase, with no undo</button>
    {:else if step === 'asking' && plan?.may_remain}
      <button onclick={() => widen({ purge: true })}>Purge anyway…</button>
    {:else if step === 'asking' && problem && offersAllSpaces}
      <button onclick={() => widen({ all_spaces: true })}>Include all spaces…</button>
    {/if}
    <!-- This one has the focus, so that a habit of pressing Enter erases nothing. -->
    <button bind:this={cancel} onclick={() => dialog.close()}>{step === 'asking' ? 'Cancel' : 'Close'}</button>
  </footer>
</dialog>

<style>
  p,
  h3,
  footer {
    margin-top: 12px;
  }
  li {
    display: grid;
    padding: 8px 0;
    border-bottom: 1px solid var(--line);
  }
  .final {
    background: var(--bad-back);
    color: var(--bad);
    border-color: var(--bad);
    font-weight: 550;
  }
  footer {
    display: flex;
    gap: 8px;
  }
</style>

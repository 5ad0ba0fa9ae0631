<!-- @component Lists, in pages, what removing the source or document `id` takes out of use, and removes no more. -->
<script lang="ts">
  import { call, type Answer } from '../../lib/api';
  import { change, say } from '../../lib/changes.svelte';
  import { load } from '../../lib/load.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count, figure } from '../../lib/words';
  import { ownText } from '../memories/memory';

  const PAGE = 10;
  const CHARACTERS_MAX = 300;

  interface Props {
    id: string;
    /** The answer of the dry run. */
    plan: Answer<'removeSource'>;
    isWhole: boolean;
    onclose: () => void;
  }
  let { id, plan, isWhole, onclose }: Props = $props();
  const ids = $derived(plan.ids ?? []);
  let skip = $state(0);
  const listed = load(() => call('readSource', { id, ids: ids.slice(skip, skip + PAGE), limit: PAGE }));

  function outcome({ removed, kept, shared }: Answer<'removeSource'>): string {
    const parts = [
      `Removed ${count(removed, 'memory', 'memories')}.`,
      kept && `Kept ${figure(kept)}: corrected, locked or on hold.`,
      shared && `Kept ${figure(shared)}: also in another source.`,
    ];
    return parts.filter(Boolean).join(' ');
  }

  async function remove() {
    const inputs = { id, expected: ids, reason: 'Removed in the web UI' };
    const onfailure = ({ message }: Error) => {
      say(message);
      onclose(); // the list may be out of date
    };
    if (await change('removeSource', inputs, outcome, onfailure)) onclose();
  }
</script>

<section class="note waiting" aria-label="Removal">
  <p role="alert">
    <b>This removes {count(plan.removed, 'memory', 'memories')}.</b>
    {#if plan.kept}Kept because they were corrected, locked or on hold: {figure(plan.kept)}.{/if}
    {#if plan.shared}Kept because another source has them: {figure(plan.shared)}.{/if}
    {#if plan.resting}Other memories rest on them, and may become stale.{/if}
    Nothing is erased. Importing {isWhole ? 'it' : 'its source'} again brings it back.
  </p>
  {#if listed.error}<p class="error">{listed.error.message}</p>{/if}
  <ul aria-label="Memories to remove">
    {#each listed.value?.memories ?? [] as memory (memory.id)}
      <li class="clamp"><Stored text={ownText(memory).slice(0, CHARACTERS_MAX)} /></li>
    {/each}
  </ul>
  {#if ids.length > PAGE}
    <p class="row">
      <button disabled={!skip} onclick={() => (skip -= PAGE)}>Previous</button>
      <button disabled={skip + PAGE >= ids.length} onclick={() => (skip += PAGE)}>Next</button>
      {figure(skip + 1)}–{figure(Math.min(skip + PAGE, ids.length))} of {figure(ids.length)}
    </p>
  {/if}
  <p class="row">
    <button class="main" disabled={!plan.removed && !plan.shared} onclick={remove}>Remove</button>
    <button {@attach (button) => button.focus()} onclick={onclose}>Cancel</button>
  </p>
</section>

<style>
  section {
    margin-top: 8px;
  }
  li {
    margin-top: 6px;
  }
  .row {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
    margin-top: 10px;
  }
</style>

<!-- @component What was merged into a memory or repeated it. Each can be split off. -->
<script lang="ts">
  import type { Answer } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count, moment } from '../../lib/words';
  import { offerRelease } from './actions';
  import type { Listed, Wording } from './memory';

  const KINDS: Record<string, string> = {
    merged: 'Merged into it; said',
    original: 'Its text before a merge; said',
    repeated: 'Said again',
  };
  let { memory, wordings }: { memory: Listed; wordings: Wording[] } = $props();

  function split(some: Wording[]) {
    const inputs = { id: memory.id, parts: some.map(({ id }) => id), reason: 'Decided in the web UI' };
    const summary = ({ ids = [] }: Answer<'split'>) =>
      `Split: ${count(ids.length, 'memory stands', 'memories stand')} alone.`;
    change('split', inputs, summary, offerRelease([memory]));
  }
</script>

<ul aria-label="Wordings">
  {#each wordings as wording (wording.id)}
    <li>
      <p class="space">
        <Stored text={wording.text} limit={300} /><br />
        <small>{KINDS[wording.kind]} {moment(wording.at)}</small>
      </p>
      <button class="quiet" onclick={() => split([wording])}>
        {wording.kind === 'original' ? 'Restore' : 'Split off'}
      </button>
    </li>
  {/each}
</ul>
{#if wordings.length > 1}<button onclick={() => split(wordings)}>Split all</button>{/if}

<style>
  li {
    display: flex;
    gap: 12px;
    align-items: start;
    margin-bottom: 8px;
  }
</style>

<!-- @component What was merged into a memory or repeated it. Each can be split off. -->
<script lang="ts">
  import { change } from '../../lib/changes.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { moment } from '../../lib/words';
  import type { Wording } from './memory';

  const KINDS: Record<string, string> = {
    merged: 'Merged into it; said',
    original: 'Its text before a merge; said',
    repeated: 'Said again',
  };
  let { id, wordings }: { id: string; wordings: Wording[] } = $props();
  const split = (parts?: string) => change('split', { id, parts, reason: 'Decided in the web UI' }, 'Split.');
</script>

<ul aria-label="Wordings">
  {#each wordings as wording (wording.id)}
    <li>
      <p class="space">
        <Stored text={wording.text} limit={300} /><br />
        <small>{KINDS[wording.kind]} {moment(wording.at)}</small>
      </p>
      <button class="quiet" onclick={() => split(wording.id)}>
        {wording.kind === 'original' ? 'Restore' : 'Split off'}
      </button>
    </li>
  {/each}
</ul>
{#if wordings.length > 1}<button onclick={() => split()}>Split all</button>{/if}

<style>
  li {
    display: flex;
    gap: 12px;
    align-items: start;
    margin-bottom: 8px;
  }
</style>

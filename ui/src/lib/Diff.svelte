<!-- @component How two stored texts differ. With `only`, it shows that side alone and marks the words that differ. -->
<script lang="ts">
  import { diff } from './diff';
  import { count } from './words';

  /** Characters shown at each end of a long part. */
  const EDGE = 300;
  /** The share of common text below which marks no longer help. */
  const ALIKE_MIN = 0.4;

  let { before, after, only }: { before: string; after: string; only?: 'old' | 'new' } = $props();
  const parts = $derived(diff(before, after).filter(({ kind }) => !only || kind === 'same' || kind === only));
  const common = $derived(parts.reduce((sum, { kind, text }) => sum + (kind === 'same' ? text.length : 0), 0));
  const mark = $derived(common < ALIKE_MIN * Math.max(before.length, after.length) ? 'span' : 'mark');
  const tags = $derived({ same: 'span', old: only ? mark : 'del', new: only ? mark : 'ins' });
</script>

{#snippet shortened(text: string)}
  {#if text.length > 3 * EDGE}
    {text.slice(0, EDGE)} <small>… {count(text.length - 2 * EDGE, 'character')} …</small> {text.slice(-EDGE)}
  {:else}{text}{/if}
{/snippet}

<bdi class="said">
  {#each parts as { kind, text }}
    {text.match(/^\s*/)}<svelte:element this={tags[kind]} class={tags[kind]}>
      {@render shortened(text.trimStart())}
    </svelte:element>
  {/each}
</bdi>

<style>
  .del {
    color: var(--bad);
    background: var(--bad-back);
  }
  .ins {
    color: var(--good);
    background: var(--good-back);
    text-decoration: none;
    font-weight: 600;
  }
  small {
    font-family: var(--sans);
    color: inherit;
  }
</style>

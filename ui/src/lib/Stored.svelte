<!--
@component
Stored text, with its Markdown rendered, in the serif and in its own direction. Beyond `limit` characters it offers the
rest. Without `blocks` it fits into a line or a link, and a parent of the class `clamp` cuts it to two lines.
-->
<script lang="ts">
  import Invisible from './Invisible.svelte';
  import { render, type Style } from './markdown';
  import './markdown.css';
  import { count } from './words';

  let {
    text = '',
    limit = 2000,
    blocks,
    verbatim,
    search,
    excerpt,
    unlike,
  }: { text?: string; limit?: number } & Style = $props();
  let expanded = $state<string>();
  const isCut = $derived(text.length > limit && expanded !== text);
  const shown = $derived(isCut ? `${text.slice(0, limit)}…` : text);
  // Props are read again with each answer of the server. These change only with their values, so a selection stays.
  const words = $derived(search);
  const other = $derived(unlike);
  const fill = (parent: HTMLElement) =>
    parent.replaceChildren(render(shown, { blocks, verbatim, excerpt, search: words, unlike: other }));
</script>

{#snippet more()}
  <button onclick={() => (expanded = text)}>Show all {count(text.length, 'character')}</button>
{/snippet}

<!-- No space follows the text, since it may stand in quotation marks. -->
{#if blocks}<div class="said markdown blocks" {@attach fill}></div>
{:else}<bdi class="said markdown" {@attach fill}></bdi>{/if}{#if isCut}{' '}{@render more()}{/if}<Invisible {text} />

<style>
  button {
    font: 12px var(--sans);
    letter-spacing: 0;
    vertical-align: middle;
  }
</style>

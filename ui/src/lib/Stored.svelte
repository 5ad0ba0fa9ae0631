<!-- @component Stored text, in the serif and in its own direction. Beyond `limit` characters it offers the rest. -->
<script lang="ts">
  import { count } from './words';

  const INVISIBLE = /[\u00ad\u200b\u202a-\u202e\u2060-\u2069\ufeff\u{e0000}-\u{e007f}]/gu;
  let { text = '', limit = 2000 }: { text?: string; limit?: number } = $props();
  let expanded = $state<string>();
  const isCut = $derived(text.length > limit && expanded !== text);
  const invisible = $derived(text.match(INVISIBLE)?.length);
</script>

<bdi class="said">{isCut ? `${text.slice(0, limit)}…` : text}</bdi>
{#if isCut}<button onclick={() => (expanded = text)}>Show all {count(text.length, 'character')}</button>{/if}
{#if invisible}<span class="tag waiting" title="Assistants read these too.">
    {count(invisible, 'invisible character')}
  </span>{/if}

<style>
  button,
  span {
    font: 12px var(--sans);
    letter-spacing: 0;
    vertical-align: middle;
  }
</style>

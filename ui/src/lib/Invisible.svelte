<!-- @component A warning after a text that has invisible characters. -->
<script lang="ts">
  import { count } from './words';

  const INVISIBLE = /[\u00ad\u200b\u202a-\u202e\u2060-\u2069\ufeff\u{e0000}-\u{e007f}]/gu;
  let { text }: { text: string } = $props();
  const invisible = $derived(text.match(INVISIBLE)?.length);
</script>

{#if invisible}{' '}<span class="tag waiting" title="Assistants read these too.">
    {count(invisible, 'invisible character')}
  </span>{/if}

<style>
  span {
    font: 12px var(--sans);
    letter-spacing: 0;
    vertical-align: middle;
  }
</style>

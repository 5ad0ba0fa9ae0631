<!-- @component The heading path of a note's item, on one small line above its text. -->
<script lang="ts">
  let { heading }: { heading?: string } = $props();
</script>

{#if heading}<small dir="auto" title={heading}>{heading.replaceAll(' > ', ' › ')}</small>{/if}

<style>
  small {
    display: block;
    grid-column: 1 / -1;
    width: 100%;
    overflow: hidden;
    font: 12px/1.5 var(--sans);
    letter-spacing: 0;
    color: var(--faint);
    text-overflow: ellipsis;
    white-space: nowrap;
  }
</style>

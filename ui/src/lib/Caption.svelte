<!-- @component The heading path of a note's item, on one small line above its text. Unless it is `whole`, its middle goes. -->
<script lang="ts">
  let { heading, whole = false }: { heading?: string; whole?: boolean } = $props();
  const parts = $derived((heading ?? '').replace(/\*\*|`/g, '').split(' > '));
  // The title tells one note from another, and the last heading one item from the next.
  const before = $derived(parts.slice(0, -1).slice(0, 2).join(' › ') + (parts.length > 3 ? ' › …' : ''));
</script>

{#if heading && whole}<small dir="auto">{parts.join(' › ')}</small>
{:else if heading}
  <small class="short" dir="auto" title={heading}>
    {#if before}<span class="before">{before}</span> ›{/if}
    <span>{parts.at(-1)}</span>
  </small>
{/if}

<style>
  small {
    display: block;
    grid-column: 1 / -1;
    font: 12px/1.5 var(--sans);
    letter-spacing: 0;
    color: var(--faint);
  }
  .short {
    display: flex;
    gap: 4px;
    /* It takes the width of its parent, and never widens that. */
    width: 0;
    min-width: 100%;
    white-space: nowrap;
  }
  span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .before {
    flex: none;
    max-width: 45%;
  }
</style>

<!-- @component Turns the pages of a list that has no address of its own, such as the one in a confirmation. -->
<script lang="ts">
  import Icon from './Icon.svelte';
  import { figure } from './words';

  let { skip = $bindable(), size, total }: { skip: number; size: number; total: number } = $props();
  const end = $derived(Math.min(skip + size, total));

  $effect(() => {
    if (skip && skip >= total) skip = Math.max(0, skip - size); // the list has shrunk
  });
</script>

{#if total > size}
  <p>
    <small>{figure(skip + 1)} to {figure(end)} of {figure(total)}</small>
    <button
      class="only"
      aria-label="Earlier ones"
      aria-disabled={!skip}
      onclick={() => (skip = Math.max(0, skip - size))}
    >
      <Icon name="back" />
    </button>
    <button
      class="only"
      aria-label="Further ones"
      aria-disabled={end === total}
      onclick={() => end < total && (skip = end)}
    >
      <Icon name="next" />
    </button>
  </p>
{/if}

<style>
  p {
    display: flex;
    gap: 6px;
    align-items: center;
  }
  /* A disabled button would lose the focus, and keys would then reach the page behind a dialog. */
  [aria-disabled='true'] {
    opacity: 0.45;
  }
</style>

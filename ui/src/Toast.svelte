<script lang="ts">
  import { toast, undo } from './lib/changes.svelte';
</script>

<div role="status">
  {#if toast.text}
    <p>
      <span>{toast.text}</span>
      {#if toast.action}<button onclick={toast.action[1]}>{toast.action[0]}</button>{/if}
      {#if toast.canUndo}<button onclick={() => undo()}>Undo <kbd>Z</kbd></button>{/if}
    </p>
  {/if}
</div>

<style>
  p {
    position: fixed;
    inset: auto 12px 56px; /* above the footer of a list */
    z-index: 8;
    width: fit-content;
    max-width: 680px;
    min-height: 46px;
    margin: auto;
    padding: 7px 8px;
    display: flex;
    gap: 6px;
    align-items: center;
    background: var(--ink);
    color: var(--paper);
    border-radius: 8px;
  }
  :global(body:has(.selection)) p {
    inset: 56px 12px auto; /* the buttons for a selection are at the bottom */
  }
  span {
    padding: 0 8px;
    overflow-wrap: anywhere;
  }
  button,
  button:hover,
  kbd {
    background: none;
    color: inherit;
    border-color: var(--edge);
  }
  @media (max-width: 720px) {
    p {
      bottom: 104px;
    }
  }
</style>

<!-- @component A modal dialog, open for as long as it is shown. Closing it clears `store.dialog`. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';
  import { store } from './store.svelte';

  let { title, children }: { title: string; children: Snippet } = $props();

  function show(dialog: HTMLDialogElement) {
    const before = document.activeElement as HTMLElement | null;
    dialog.showModal();
    dialog.querySelector<HTMLElement>('input, textarea')?.focus();
    return () => setTimeout(() => document.activeElement === document.body && before?.focus());
  }
</script>

<dialog {@attach show} aria-label={title} onclose={() => (store.dialog = '')}>
  <div>
    <h2>{title}</h2>
    <button class="quiet only" aria-label="Close" onclick={() => (store.dialog = '')}><Icon name="close" /></button>
  </div>
  {@render children()}
</dialog>

<style>
  dialog[open] {
    display: flex;
    flex-direction: column;
    gap: 12px;
    margin-top: 10vh;
    max-height: 84vh;
    overflow-wrap: anywhere;
  }
  div {
    display: flex;
    justify-content: space-between;
    align-items: center;
  }
  h2 {
    font-size: 18px;
  }
</style>

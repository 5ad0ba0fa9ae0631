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

  /** `close` is fired later than `cancel`, when a quick key may have opened the next dialog. */
  function close(event: Event & { currentTarget: HTMLDialogElement }) {
    if (event.target === event.currentTarget && event.currentTarget.isConnected) store.dialog = '';
  }
</script>

<dialog {@attach show} aria-label={title} oncancel={close} onclose={close}>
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

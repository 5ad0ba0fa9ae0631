<!-- @component A modal dialog, open for as long as it is shown. By default, closing it clears `store.dialog`. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';
  import { store } from './store.svelte';

  interface Props {
    title: string;
    narrow?: boolean;
    onclose?: () => void;
    children: Snippet;
  }
  let { title, narrow = false, onclose = () => (store.dialog = ''), children }: Props = $props();

  function show(dialog: HTMLDialogElement) {
    const before = document.activeElement as HTMLElement | null;
    dialog.showModal();
    (dialog.querySelector<HTMLElement>('input, textarea') ?? dialog).focus();
    return () => setTimeout(() => document.activeElement === document.body && before?.focus());
  }

  /** `close` is fired later than `cancel`, when a quick key may have opened the next dialog. */
  function close(event: Event & { currentTarget: HTMLDialogElement }) {
    if (event.target === event.currentTarget && event.currentTarget.isConnected) onclose();
  }
</script>

<dialog {@attach show} class={{ narrow }} aria-label={title} oncancel={close} onclose={close}>
  <div>
    <h2>{title}</h2>
    <button class="quiet only" aria-label="Close" onclick={onclose}><Icon name="close" /></button>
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
    outline: none;
    overflow-wrap: anywhere;
  }
  .narrow {
    width: min(540px, 92vw);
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

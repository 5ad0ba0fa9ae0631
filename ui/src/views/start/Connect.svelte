<!-- @component The command that connects assistants. It changes their settings, so the person runs it. -->
<script lang="ts">
  import { serverPath } from '../../lib/account';
  import Dialog from '../../lib/Dialog.svelte';
  import { store } from '../../lib/store.svelte';

  const quoted = (text: string) => (/^[\w/.:-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`);
  const isHere = ['127.0.0.1', 'localhost', '[::1]'].includes(location.hostname);
  const path = $derived(isHere && store.about?.path);
  const url = location.origin + serverPath.slice(0, -1);
  const command = $derived(
    `memoradb install ${path ? `--data ${quoted(path)}` : `--url ${quoted(url)} --token-file FILE`}`,
  );
  let isCopied = $state(false);
  const copy = () =>
    navigator.clipboard.writeText(command).then(
      () => (isCopied = true),
      () => {},
    );
</script>

<Dialog title="Connect assistants">
  <p>
    Run this in a terminal{path ? '' : ', with your token in FILE'}. It finds your assistants and adds this store to
    their settings.
  </p>
  <p class="note">
    <code>{command}</code>
    {#if navigator.clipboard}<button onclick={copy}>{isCopied ? 'Copied' : 'Copy'}</button>{/if}
  </p>
  <p>Then restart an assistant, and tell it: <q>Remember that I prefer short answers.</q></p>
</Dialog>

<style>
  .note {
    display: flex;
    gap: 12px;
    justify-content: space-between;
    align-items: center;
    margin: 0;
  }
</style>

<!-- @component A button that shows the MemQL behind a view, and leads to the console. -->
<script lang="ts">
  import { address } from './route.svelte';

  let { text = '', parameters }: { text?: string; parameters?: object } = $props();
  const id = $props.id();
  let open = $state(false);
</script>

<button class="quiet" popovertarget={id}>Query</button>
<div {id} popover="auto" onbeforetoggle={(event) => (open = event.newState === 'open')}>
  {#if open}
    <p>This page shows what this query finds.</p>
    <pre>{text}</pre>
    <a href={address('console', '', { query: text, parameters: JSON.stringify(parameters) })}>Open in the console</a>
  {/if}
</div>

<style>
  button {
    font-size: 13px;
  }
  div {
    width: min(640px, 92vw);
    max-height: 80vh;
    padding: 16px 20px;
    background: var(--paper);
    color: var(--ink);
    border: 1px solid var(--edge);
    border-radius: 10px;
    box-shadow: 0 8px 30px rgb(0 0 0 / 0.18);
    text-align: left;
  }
  pre {
    font: 12px/1.5 var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>

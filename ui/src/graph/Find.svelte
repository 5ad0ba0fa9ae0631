<!-- @component A field that finds nodes by their labels. Enter goes from one match to the next. -->
<script lang="ts">
  import { figure } from '../lib/words';
  import type { GraphNode } from './elements';

  interface Props {
    nodes: GraphNode[];
    /** Called with the ids of the matches, or with nothing if the field is empty. */
    onmatch: (ids?: string[]) => void;
    onchoose: (id: string) => void;
  }
  let { nodes, onmatch, onchoose }: Props = $props();

  let text = $state('');
  let position = $state(-1);

  const plain = (text: string) => text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase().trim();
  const matches = $derived.by(() => {
    const wanted = plain(text);
    if (!wanted) return undefined;
    const found = nodes.filter(({ label }) => plain(label).includes(wanted));
    return found.sort((a, b) => a.label.length - b.label.length).map(({ id }) => id);
  });
  $effect(() => onmatch(matches));

  function onkeydown({ key, isComposing }: KeyboardEvent) {
    if (key !== 'Enter' || isComposing || !matches?.length) return;
    position = (position + 1) % matches.length;
    onchoose(matches[position]);
  }
</script>

<input
  type="search"
  dir="auto"
  aria-label="Find in the drawing"
  placeholder="Find in the drawing"
  bind:value={text}
  oninput={() => (position = -1)}
  {onkeydown}
/>
<small aria-live="polite">
  {#if matches}{matches[position] !== undefined ? `${position + 1} of ` : ''}{figure(matches.length)} found{/if}
</small>

<style>
  input {
    flex: 1 1 90px;
    width: 0;
    max-width: 190px;
    height: 30px;
    padding: 4px 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--paper);
    font-size: 13px;
    text-overflow: ellipsis;
  }
  small {
    margin-inline: 10px auto;
  }
</style>

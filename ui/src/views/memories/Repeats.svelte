<!-- @component Offers to remove the memories that may repeat a corrected or removed one. -->
<script lang="ts">
  import Dialog from '../../lib/Dialog.svelte';
  import Speaker from '../../lib/Speaker.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { askToRemove } from './removing.svelte';
  import { repeats } from './repeats.svelte';

  const others = repeats.shown!;
  let chosen = $state(others.map(({ id }) => id));
  const close = () => (repeats.shown = undefined);

  function remove() {
    const memories = others.filter(({ id }) => chosen.includes(id)).map(({ id, content }) => ({ id, content }));
    close();
    askToRemove(memories);
  }
</script>

<Dialog title="These may still say it" onclose={close}>
  <p class="lead">Assistants are still given them. Untick those that should stay.</p>
  {#each others as { id, content } (id)}
    <label>
      <input type="checkbox" value={id} bind:group={chosen} />
      <span><Speaker {id} /><Stored text={content.slice(0, 400)} /></span>
    </label>
  {/each}
  <p><button class="main" disabled={!chosen.length} onclick={remove}>Remove…</button></p>
</Dialog>

<style>
  label {
    display: flex;
    gap: 10px;
    align-items: baseline;
    font-size: 15px;
  }
</style>

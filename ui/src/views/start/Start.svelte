<!-- @component What a store without memories offers. -->
<script lang="ts">
  import { endUndoStack, say, write } from '../../lib/changes.svelte';
  import Icon, { type Name } from '../../lib/Icon.svelte';
  import { address, go } from '../../lib/route.svelte';
  import { askStore, store } from '../../lib/store.svelte';

  let isLoading = $state(false);

  async function storeSample() {
    isLoading = true;
    try {
      const space = await askStore<string>('sample');
      endUndoStack('Loaded the sample.');
      go('memories', '', { space });
      // One of its memories is locked, which only an erasure passes.
      say('The sample is in a space of its own. To get rid of it, choose “Erase every trace” in that space.');
    } finally {
      isLoading = false;
    }
  }
</script>

{#snippet offer(icon: Name, title: string, text: string, onclick: () => unknown)}
  <button {onclick} disabled={isLoading}><b><Icon name={icon} /> {title}</b> <span class="lead">{text}</span></button>
{/snippet}

<div class="start">
  <h1>Nothing is remembered yet</h1>
  <p class="lead">What your assistants store appears here at once, for you to read and correct.</p>
  <div>
    {@render offer(
      'activity',
      'Connect assistants',
      'One command gives those on this computer a shared memory.',
      () => (store.dialog = 'connect'),
    )}
    {#if store.about?.writes}
      {@render offer(
        'upload',
        'Import chats or notes',
        'An export of ChatGPT or Claude, chats, mail, Markdown and more.',
        () => (store.dialog = 'import'),
      )}
      {@render offer(
        'edit',
        'Write a memory',
        'Something that every assistant should know about you.',
        () => (store.dialog = 'add'),
      )}
    {/if}
    {#if store.about?.administers}
      {@render offer(
        'memories',
        isLoading ? 'Loading…' : 'Load the sample',
        'Five weeks of a made-up person, kept apart from your own.',
        () => write(storeSample),
      )}
    {/if}
  </div>
  <p class="lead">Any other data is in the <a href={address('console')}>console</a>.</p>
</div>

<style>
  .start {
    display: grid;
    gap: 8px;
    max-width: 720px;
    margin: auto;
    padding: 10vh 16px 24px;
  }
  .start div {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(260px, 1fr));
    gap: 12px;
    margin: 16px 0;
  }
  button {
    flex-direction: column;
    align-items: start;
    padding: 16px 18px;
    border-radius: 10px;
    text-align: start;
    white-space: normal;
  }
  b {
    display: flex;
    gap: 8px;
    align-items: center;
    font-size: 15px;
    font-weight: 600;
  }
</style>

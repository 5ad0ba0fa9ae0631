<!-- @component Finds an action by its name: all that have a key at the moment, and a search for what was typed. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { account } from './lib/account';
  import Dialog from './lib/Dialog.svelte';
  import { activeKeys } from './lib/keys.svelte';
  import { go } from './lib/route.svelte';
  import { store } from './lib/store.svelte';

  type Command = { group: string; label: string; action: () => unknown };

  const commands: Command[] = [
    ...activeKeys()
      .reverse()
      .flatMap(({ title, bindings }) => bindings.map(([, [label, action]]) => ({ group: title, label, action }))),
    { group: 'Everywhere', label: 'Import a file', action: () => (store.dialog = 'import') },
    { group: 'Everywhere', label: 'Connect assistants', action: () => (store.dialog = 'connect') },
  ];
  if (account.has_databases) {
    commands.push({ group: 'Everywhere', label: 'Switch database', action: () => (store.dialog = 'databases') });
  }
  let text = $state('');
  let place = $state(0);
  const words = $derived(text.toLowerCase().match(/\S+/g) ?? []);
  const found = $derived([
    ...commands.filter(({ group, label }) => words.every((word) => `${group} ${label}`.toLowerCase().includes(word))),
    ...(words.length
      ? [{ group: 'Search', label: `Find “${text}”`, action: () => go('memories', '', { q: text }) }]
      : []),
  ]);

  function run({ action }: Command) {
    store.dialog = '';
    tick().then(action);
  }

  function onkeydown(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (event.isComposing || (!step && event.key !== 'Enter')) return;
    event.preventDefault();
    if (!step) return event.repeat || run(found[place]); // a held Enter has opened the dialog
    place = (place + step) % found.length;
    document.getElementById(`command-${place}`)?.scrollIntoView({ block: 'nearest' });
  }
</script>

<Dialog title="Commands">
  <input
    class="field"
    role="combobox"
    aria-label="A command, or words to find"
    placeholder="A command, or words to find"
    aria-expanded="true"
    aria-controls="commands"
    aria-activedescendant="command-{place}"
    bind:value={text}
    oninput={() => (place = 0)}
    {onkeydown}
  />
  <div id="commands" role="listbox" aria-label="Commands">
    {#each found as command, i}
      <button
        id="command-{i}"
        class={['quiet', { on: i === place }]}
        role="option"
        aria-selected={i === place}
        tabindex="-1"
        onclick={() => run(command)}
      >
        {command.label} <small>{command.group}</small>
      </button>
    {/each}
  </div>
</Dialog>

<style>
  div {
    max-height: 50vh;
    overflow: auto;
  }
  button.quiet {
    width: 100%;
    justify-content: space-between;
    white-space: normal;
    text-align: start;
    color: var(--ink);
  }
  button.on {
    background: var(--current);
  }
  small {
    flex: none;
    color: var(--soft);
  }
</style>

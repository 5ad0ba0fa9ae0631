<!-- @component Asks why memories should go, and takes the answer from one key. `askToRemove` opens it. -->
<script lang="ts">
  import Dialog from '../../lib/Dialog.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count, figure } from '../../lib/words';
  import { askToErase } from './erasing.svelte';
  import { ownText, remove, type Known, type Mode } from './memory';
  import { removing } from './removing.svelte';

  const SHOWN = 3;
  const REASONS: { key: string; label: string; effect: string; mode?: Mode }[] = [
    { key: 'o', label: 'Outdated', mode: 'archive', effect: 'It was true or useful, and no longer is.' },
    {
      key: 'w',
      label: 'Wrong',
      mode: 'retract',
      effect: 'It was never true. It is not learned again, and any memory it replaced is restored.',
    },
    { key: 'd', label: 'Do not keep', mode: 'hide', effect: 'No assistant can read it any more, even in the history.' },
    { key: 'e', label: 'Erase for good', effect: 'It leaves the history and the files. You first see what would go.' },
  ];

  const { memories, done, selected } = removing.asked!;
  const close = () => (removing.asked = undefined);

  /** Whether a reason would change a memory: each one says more than those before it. */
  function changes(mode: Mode | undefined, { status, hidden }: Known): boolean {
    if (mode === 'archive') return !hidden && status !== 'archived' && status !== 'retracted';
    if (mode === 'retract') return !hidden && status !== 'retracted';
    return !hidden;
  }
  const isOffered = (mode?: Mode) => !mode || memories.some((memory) => changes(mode, memory));

  async function answer(mode?: Mode) {
    close();
    if (!mode) return askToErase(selected ?? { ids: memories.map(({ id }) => id) }, done);
    const changed = memories.filter((memory) => changes(mode, memory));
    if (await remove(changed, mode)) done();
  }

  function onkeydown(event: KeyboardEvent) {
    const reason = REASONS.find(({ key }) => key === event.key.toLowerCase());
    if (!reason || !isOffered(reason.mode) || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    answer(reason.mode);
  }
</script>

<svelte:document {onkeydown} />

<Dialog
  title="Why remove {memories.length > 1 ? count(memories.length, 'memory', 'memories') : 'this'}?"
  onclose={close}
  narrow
>
  {#if memories.length}
    <ul>
      {#each memories.slice(0, SHOWN) as memory}
        <li class="clamp"><Stored text={ownText(memory).slice(0, 300)} /></li>
      {/each}
      {#if memories.length > SHOWN}<li><small>and {figure(memories.length - SHOWN)} more</small></li>{/if}
    </ul>
  {/if}
  <div>
    {#each REASONS as { key, label, effect, mode }}
      <button class={['quiet', { final: !mode }]} disabled={!isOffered(mode)} onclick={() => answer(mode)}>
        <span><b>{label}</b> {effect}</span>
        <kbd aria-hidden="true">{key.toUpperCase()}</kbd>
      </button>
    {/each}
  </div>
  <small>You can undo all of these but erasing.</small>
</Dialog>

<style>
  ul {
    display: grid;
    gap: 6px;
    padding: 0 0 14px;
    border-bottom: 1px solid var(--line);
    font-size: 15px;
  }
  div {
    display: grid;
    margin-inline: -11px;
  }
  button {
    justify-content: space-between;
    gap: 16px;
    padding-block: 8px;
    font-size: 13px;
    text-align: start;
    white-space: normal;
  }
  b {
    display: block;
    font-size: 14px;
    font-weight: 600;
    color: var(--ink);
  }
  .final b {
    color: var(--bad);
  }
</style>

<!-- @component Asks why memories should go, and takes the answer from one key. `askToRemove` opens it. -->
<script lang="ts">
  import { isIgnoredGesture } from '../../lib/changes.svelte';
  import Dialog from '../../lib/Dialog.svelte';
  import Pager from '../../lib/Pager.svelte';
  import { onNavigation } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count, figure } from '../../lib/words';
  import { release, remove, unlock, type Mode } from './actions';
  import { askToErase } from './erasing.svelte';
  import { ownText, STATES, type Known } from './memory';
  import { removing } from './removing.svelte';

  const PAGE = 50;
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

  const { done } = removing.asked!;
  let memories = $state.raw($state.snapshot(removing.asked!.memories));
  let skip = $state(0);
  const locked = $derived(memories.filter((memory) => memory.locked));
  const held = $derived(memories.filter((memory) => memory.held));
  const close = () => (removing.asked = undefined);

  onNavigation(close);

  /** Whether a reason would change a memory. Each says more than those before it, and erasing ignores a lock. */
  function changes(mode: Mode | undefined, { status, hidden, locked, held }: Known): boolean {
    if (!mode) return !held;
    if (hidden || locked || held) return false;
    if (mode === 'archive') return status !== 'archived' && status !== 'retracted';
    return mode === 'hide' || status !== 'retracted';
  }
  const changedBy = (mode?: Mode) => memories.filter((memory) => changes(mode, memory));

  async function answer(mode?: Mode) {
    const changed = changedBy(mode);
    if (!changed.length || isIgnoredGesture()) return;
    close();
    if (!mode) askToErase({ ids: changed.map(({ id }) => id) }, done);
    else if (await remove(changed, mode)) done();
  }

  async function lift(flag: 'locked' | 'held') {
    const lifted = await (flag === 'locked' ? unlock(locked) : release(held));
    const ids = new Set(lifted?.ids);
    memories = memories.map((memory) => {
      if (!ids.has(memory.id)) return memory;
      return { ...memory, [flag]: false, version: memory.version && memory.version + 1 };
    });
  }

  function onkeydown(event: KeyboardEvent) {
    const reason = REASONS.find(({ key }) => key === event.key.toLowerCase());
    if (!reason || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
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
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls) -->
  <ul aria-label="These memories" tabindex="0">
    {#each memories.slice(skip, skip + PAGE) as memory (memory.id)}
      <li>
        <span class="clamp"><Stored text={ownText(memory).slice(0, 300)} /></span>
        {#if memory.status && memory.status !== 'active'}<span class="tag">{STATES[memory.status]}</span>{/if}
        {#if memory.locked}<span class="tag">Locked</span>{/if}
        {#if memory.held}<span class="tag">On hold</span>{/if}
      </li>
    {/each}
  </ul>
  <Pager bind:skip size={PAGE} total={memories.length} />
  {#if locked.length}
    <p class="note waiting">
      {count(locked.length, 'memory is locked, and stays', 'memories are locked, and stay')} unless you erase.
      <button class="link" onclick={() => lift('locked')}>Unlock</button>
    </p>
  {/if}
  {#if held.length}
    <p class="note waiting">
      {count(held.length, 'memory is on hold, and stays', 'memories are on hold, and stay')}.
      <button class="link" onclick={() => lift('held')}>Release the hold</button>
    </p>
  {/if}
  <div>
    {#each REASONS as { key, label, effect, mode }}
      {const changed = $derived(changedBy(mode).length)}
      <button class={['quiet', { final: !mode }]} disabled={!changed} onclick={() => answer(mode)}>
        <span>
          <b>{label}{changed && changed < memories.length ? ` (${figure(changed)} of them)` : ''}</b>
          {effect}
        </span>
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
    flex: none;
    max-height: 24vh;
    overflow: auto;
    padding: 0 0 14px;
    border-bottom: 1px solid var(--line);
    font-size: 15px;
  }
  li {
    display: flex;
    gap: 6px;
    align-items: baseline;
  }
  .tag {
    flex: none;
  }
  div {
    display: grid;
    margin-inline: -11px;
  }
  div button {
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

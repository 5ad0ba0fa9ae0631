<!-- @component The list of the keys that work at the moment. -->
<script lang="ts">
  import Icon from './lib/Icon.svelte';
  import { activeKeys } from './lib/keys.svelte';

  const CAPS: Record<string, string> = { ArrowDown: '↓', ArrowUp: '↑', ArrowLeft: '←', ArrowRight: '→', Escape: 'Esc' };
  let dialog: HTMLDialogElement;
  let groups: ReturnType<typeof activeKeys> = $state.raw([]);

  export function open() {
    groups = activeKeys();
    dialog.showModal();
  }
</script>

<dialog bind:this={dialog} aria-label="Keys" onclose={() => (groups = [])}>
  <div class="row">
    <h2>Keys</h2>
    <button class="quiet only" aria-label="Close" onclick={() => dialog.close()}><Icon name="close" /></button>
  </div>
  <div class="groups">
    {#each groups as { title, bindings }}
      <section>
        <h3>{title}</h3>
        <dl>
          {#each bindings as [names, [label]]}
            <div class="row">
              <dt>{label}</dt>
              <dd>
                {#each names.split(/ |\b\+/) as name}<kbd>{CAPS[name] ?? name}</kbd>{/each}
              </dd>
            </div>
          {/each}
        </dl>
      </section>
    {/each}
  </div>
</dialog>

<style>
  .row {
    display: flex;
    justify-content: space-between;
    align-items: center;
    gap: 10px;
    padding: 4px 0;
  }
  .groups {
    columns: 240px;
    gap: 36px;
  }
  section {
    break-inside: avoid;
    padding: 10px 0;
  }
  dt {
    color: var(--soft);
  }
  kbd {
    margin-left: 3px;
    text-transform: capitalize;
  }
</style>

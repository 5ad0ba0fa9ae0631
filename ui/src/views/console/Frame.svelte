<!-- @component A picture with a panel beside it. Both can fill the screen. -->
<script lang="ts">
  import { tick, type Snippet } from 'svelte';

  let { label, picture, panel }: { label: string; picture: Snippet; panel: Snippet } = $props();

  let isFull = $state(false);
  let opener = $state<HTMLElement>();

  async function close() {
    isFull = false;
    await tick();
    opener?.focus();
  }
</script>

{#snippet content()}
  <div class="frame">
    {@render picture()}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
    <div class="panel" role="group" aria-label={label} tabindex="0">
      {#if isFull}
        <button class="size" onclick={close}>Leave full screen <kbd>Esc</kbd></button>
      {:else}
        <button class="size" bind:this={opener} onclick={() => (isFull = true)}>Full screen</button>
      {/if}
      {@render panel()}
    </div>
  </div>
{/snippet}

{#if isFull}
  <dialog aria-label="The picture in full screen" onclose={close} {@attach (dialog) => dialog.showModal()}>
    {@render content()}
  </dialog>
{:else}
  {@render content()}
{/if}

<style>
  .frame {
    --graph-height: 260px;
    display: grid;
    flex: 1 0 var(--graph-height);
    min-height: 0;
    contain: size; /* it takes the room that is left, however long the panel is */
    grid-template: minmax(0, 1fr) / minmax(0, 1fr) 220px;
    border: 1px solid var(--line);
    border-radius: 10px;
  }
  dialog {
    width: 100vw;
    max-width: none;
    height: 100dvh;
    max-height: none;
    margin: 0;
    padding: 0;
    border: 0;
    border-radius: 0;
    background: var(--paper);
    color: inherit;
    container-type: inline-size;
  }
  dialog .frame {
    height: 100dvh;
    border: 0;
  }
  .size {
    display: flex;
    width: 100%;
    justify-content: center;
    margin-bottom: 10px;
  }
  .panel {
    padding: 8px 12px 12px;
    border-left: 1px solid var(--line);
    overflow: auto;
    overflow-wrap: anywhere;
  }
  .panel :global {
    p {
      margin: 4px 0;
      color: var(--soft);
    }
    dt {
      margin-top: 8px;
      color: var(--faint);
      font-size: 12px;
    }
    dd {
      font: 12px/1.5 var(--mono);
    }
  }
  @container (width < 640px) {
    .frame {
      flex: none;
      contain: none;
      grid-template: 380px auto / minmax(0, 1fr);
    }
    dialog .frame {
      grid-template-rows: max(380px, 75dvh) 25dvh;
    }
    .panel {
      border-left: 0;
      border-top: 1px solid var(--line);
    }
  }
</style>

<!-- @component One button for the rare actions. Each is a label, an action and perhaps its key; false leaves one out. -->
<script lang="ts">
  import Icon from './Icon.svelte';

  type Action = [label: string, action: () => unknown, key?: string];

  const GAP = 6;
  let { actions, label = 'More actions' }: { actions: (Action | false | undefined)[]; label?: string } = $props();
  const id = $props.id();
  let button: HTMLElement;
  let menu: HTMLElement;

  /** Open towards the middle of the screen, where there is room. */
  function place() {
    const { top, right, bottom, left } = button.getBoundingClientRect();
    const [isLow, isRight] = [top > innerHeight / 2, right > innerWidth / 2];
    Object.assign(menu.style, {
      top: isLow ? 'auto' : `${bottom + GAP}px`,
      bottom: isLow ? `${innerHeight - top + GAP}px` : 'auto',
      left: isRight ? 'auto' : `${left}px`,
      right: isRight ? `${innerWidth - right}px` : 'auto',
    });
  }

  function run(action: Action[1]) {
    menu.hidePopover();
    action();
  }
</script>

<button bind:this={button} class="quiet only" popovertarget={id} aria-label={label} title={label}>
  <Icon name="more" />
</button>
<div bind:this={menu} {id} popover="auto" role="group" aria-label={label} onbeforetoggle={place}>
  {#each actions.filter((action) => !!action) as [text, action, key]}
    <button class="quiet" onclick={() => run(action)}>
      {text}
      {#if key}<kbd aria-hidden="true">{key}</kbd>{/if}
    </button>
  {/each}
</div>

<style>
  div {
    min-width: 190px;
    margin: 0;
    padding: 5px;
    font-size: 14px;
    background: var(--paper);
    border: 1px solid var(--line);
    border-radius: 10px;
    box-shadow: 0 8px 30px rgb(0 0 0 / 0.2);
  }
  div button.quiet {
    display: flex;
    width: 100%;
    gap: 24px;
    justify-content: space-between;
    color: var(--ink);
    outline-offset: -2px;
  }
</style>

<!-- @component A picture that can fill the screen, with a panel over it for what is chosen. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { shorten } from '../../graph/captions';
  import Icon from '../../lib/Icon.svelte';

  interface Props {
    /** The panel's name for screen readers. Without it, the panel is closed. */
    label?: string;
    title?: string;
    /** Whether the picture leaves room for the panel, instead of lying under it. */
    isBeside?: boolean;
    onclose: () => void;
    picture: Snippet<[fullScreenButton: Snippet]>;
    /** The panel's content. */
    children: Snippet;
  }
  let { label, title = '', isBeside = false, onclose, picture, children }: Props = $props();

  /** The panel's width with its margins. */
  const PANEL_PIXELS = 310;
  let isFull = $state(false);
  let isPanelLeft = $state(false);
  let toggle = $state<HTMLElement>();
  let panel = $state<HTMLElement>();
  let frame: HTMLElement;
  let dialog: HTMLDialogElement;
  /** The element of the picture that had the focus last. */
  let opener: HTMLElement | undefined;

  // The frame is moved and not rendered again, so that the picture stays as the user arranged it.
  function enter() {
    isFull = true;
    dialog.append(frame);
    dialog.showModal();
    toggle?.focus();
  }

  function leave() {
    isFull = false;
    dialog?.before(frame); // the page may have been left meanwhile
    toggle?.focus();
  }

  /** Keep the panel off the element that the user works with. */
  function avoid(event: MouseEvent | FocusEvent) {
    const target = event.target as HTMLElement;
    if (target.closest('.panel')) return;
    if (event.type === 'focusin') opener = target;
    const x = 'clientX' in event ? event.clientX : target.getBoundingClientRect().right;
    isPanelLeft = !!target.closest('.drawing') && x > frame.getBoundingClientRect().right - PANEL_PIXELS;
  }

  /** After a search, take the side that leaves the chosen node free, or else more of those found. */
  function avoidFound({ target }: KeyboardEvent) {
    if (!(target as Element).matches('[type=search]')) return;
    const { left, right } = frame.getBoundingClientRect();
    function surplusOnRight(selector: string) {
      const boxes = [...frame.querySelectorAll(selector)].map((node) => node.getBoundingClientRect());
      const onRight = boxes.filter((box) => box.right > right - PANEL_PIXELS);
      const onLeft = boxes.filter((box) => box.left < left + PANEL_PIXELS);
      return onRight.length - onLeft.length;
    }
    isPanelLeft = (surplusOnRight('.node[aria-pressed=true]') || surplusOnRight('.node:not(.dim)')) > 0;
  }

  function close() {
    onclose();
    opener?.focus({ preventScroll: true });
  }

  /** The panel follows all nodes in the tab order, so P leads there and Escape back. */
  function press(event: KeyboardEvent) {
    const target = event.target as Element;
    if (event.key === 'Escape' && panel?.contains(target)) close();
    else if (event.key === 'p' && !event.ctrlKey && !event.metaKey && target.closest('.drawing')) panel?.focus();
    else return;
    event.preventDefault();
  }

  $effect(() => {
    if (!label || !panel) return;
    if (opener?.ariaExpanded === 'true') panel.focus({ preventScroll: true });
    // On a narrow screen, the panel would otherwise cover the part of the picture that is in sight.
    if (getComputedStyle(panel).position === 'sticky') frame.scrollIntoView({ block: 'start' });
  });
</script>

{#snippet fullScreenButton()}
  <button class="quiet" bind:this={toggle} onclick={() => (isFull ? dialog.close() : enter())}>
    {isFull ? 'Leave full screen' : 'Full screen'}
  </button>
{/snippet}

<div class="home">
  <!-- svelte-ignore a11y_no_static_element_interactions (it only watches the events of the controls inside) -->
  <div
    class={{ frame: true, full: isFull, beside: isBeside && label }}
    onkeydowncapture={press}
    onkeyupcapture={avoidFound}
    bind:this={frame}
    onclickcapture={avoid}
    onfocusin={avoid}
  >
    {@render picture(fullScreenButton)}
    <span class="hidden" aria-live="polite">{label ?? ''}</span>
    {#if label}
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
      <div
        class={{ panel: true, left: isPanelLeft && !isBeside }}
        role="group"
        aria-label={label}
        tabindex="0"
        bind:this={panel}
      >
        <div class="head">
          <b dir="auto">{shorten(title, 80)}</b>
          <button class="quiet only" aria-label="Close" onclick={close}><Icon name="close" /></button>
        </div>
        {@render children()}
      </div>
    {/if}
  </div>
  <dialog bind:this={dialog} aria-label="The picture in full screen" onclose={leave}></dialog>
</div>

<style>
  .home {
    display: contents;
  }
  .frame {
    --graph-height: 340px;
    position: relative;
    display: grid;
    flex: 1 0 var(--graph-height);
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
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
  .full {
    height: 100dvh;
    border: 0;
  }
  .head {
    display: flex;
    align-items: center;
    justify-content: space-between;
    margin-right: -8px;
  }
  .panel.left {
    left: 8px;
  }
  .panel {
    position: absolute;
    top: 44px;
    right: 8px;
    width: 280px;
    max-height: calc(100% - 76px);
    padding: 4px 12px 12px;
    border: 1px solid var(--line);
    border-radius: 8px;
    background: var(--paper);
    box-shadow: 0 4px 16px rgb(0 0 0 / 0.12);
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
    :where(dd) {
      font: 12px/1.5 var(--mono);
    }
  }
  @container (width >= 640px) {
    .beside {
      padding-right: 296px;
    }
  }
  @container (width < 640px) {
    .frame {
      flex: none;
      grid-template-rows: max(380px, 58dvh) auto;
    }
    .full {
      grid-template-rows: minmax(0, 1fr) auto;
    }
    .panel {
      position: sticky;
      inset: auto 0 0;
      width: auto;
      max-height: 28dvh;
    }
  }
</style>

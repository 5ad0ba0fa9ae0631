<!-- @component Memories as the document or conversation that they came from, with each heading once. Each can be opened. -->
<script lang="ts" module>
  export interface Passage {
    id: string;
    content: string;
    status: string;
    at?: string;
    session?: string;
    heading?: string;
  }
</script>

<script lang="ts">
  import { address, type Params } from '../../lib/route.svelte';
  import Caption from '../../lib/Caption.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { isCurrent, ownText, STATES, withoutHeading } from '../memories/memory';

  interface Props {
    items: Passage[];
    /** The title above an item, and the heading below that. */
    headings: (item: Passage) => string[];
    /** The id of the one to mark. */
    marked?: string;
    /** Whether it stands under a heading of the page, and so has none of its own. */
    isExcerpt?: boolean;
    params?: Params;
  }
  let { items, headings, marked, isExcerpt = false, params }: Props = $props();

  /** The headings of a path that the one before it did not have, or at least its last. */
  function newPart(path: string, before: string): string {
    const [own, other] = [path.split(' › '), before.split(' › ')];
    return own.slice(own.findIndex((heading, depth) => heading !== other[depth])).join(' › ');
  }

  /** A click anywhere opens it, unless it follows a link or ends a selection. Keys use the link. */
  function open(event: MouseEvent & { currentTarget: HTMLElement }) {
    if ((event.target as Element).closest('a, button') || !getSelection()?.isCollapsed) return;
    event.currentTarget.querySelector<HTMLElement>(':scope > a')?.click();
  }
</script>

{#each items as item, place}
  {const [title, below] = $derived(headings(item))}
  {const [lastTitle, lastBelow] = $derived(place ? headings(items[place - 1]) : [])}
  {#if title && title !== lastTitle}
    <svelte:element this={isExcerpt ? 'p' : 'h2'} class="title" dir="auto">{title}</svelte:element>
  {/if}
  {#if (title || below) && (title === lastTitle ? below !== lastBelow : below)}
    <svelte:element this={isExcerpt ? 'p' : title ? 'h3' : 'h2'} class="below" dir="auto">
      <Stored text={newPart(below, title === lastTitle ? lastBelow : '') || title} />
    </svelte:element>
  {/if}
  <div
    class={['passage', { marked: item.id === marked, former: !isCurrent(item), excerpt: isExcerpt }]}
    role="presentation"
    onclick={open}
  >
    <div aria-current={item.id === marked || undefined}>
      {#if !item.heading}<Caption id={item.id} within />{/if}
      <Stored text={ownText(item)} blocks />
      {#if item.status !== 'active'}<span class="tag">{STATES[item.status] ?? 'Removed'}</span>{/if}
    </div>
    {#if !(isExcerpt && item.id === marked)}
      <a href={address('memories', item.id, params)} aria-label="Open: {withoutHeading(item).slice(0, 60)}">Open</a>
    {/if}
  </div>
{/each}

<style>
  .title {
    margin: 28px 0 8px;
    font: 650 20px/1.3 var(--serif);
  }
  .below {
    margin: 18px 0 4px;
    font-size: 15px;
  }
  .below:first-child {
    margin-top: 0;
  }
  .below :global(.said) {
    font-weight: 650;
  }
  .passage {
    position: relative;
    margin-inline: -10px;
    padding: 5px 10px;
    border-radius: 6px;
    font-size: 16px;
    line-height: 1.55;
  }
  .excerpt {
    font-size: 14px;
    color: var(--soft);
  }
  .passage:has(> a) {
    cursor: pointer;
  }
  .passage:has(> a):hover {
    background: var(--hover);
  }
  .marked {
    border-radius: 2px 6px 6px 2px;
    background: var(--marker-soft);
    box-shadow: inset 3px 0 var(--marker);
    color: var(--ink);
  }
  .former {
    color: var(--faint);
  }
  a {
    position: absolute;
    top: 4px;
    right: 4px;
    padding: 3px 8px;
    border-radius: 4px;
    background: var(--hover);
    font-size: 12px;
  }
  .passage:not(:hover) > a:not(:focus) {
    opacity: 0;
  }
</style>

<!--
@component
Who said a memory, where and when, on one small line. `within` is for a page that names its conversation and day
already. Unless it is `whole`, the line is shortened to fit.
-->
<script lang="ts">
  import { captionOf, placesOf, whoSaid } from './captions';
  import { load } from './load.svelte';
  import { clock, exact, when } from './words';

  const PLACE_MAX = 48;
  let { id, within = false, whole = false }: { id: string; within?: boolean; whole?: boolean } = $props();
  // Props are read again with each answer of the server. This changes only with its value.
  const asked = $derived(id);
  const read = load(async () => ({ id: asked, caption: await captionOf(asked) }));
  const caption = $derived(read.value?.id === id ? read.value.caption : undefined);
  const where = $derived.by(() => {
    if (!caption) return [];
    const { heading, title } = caption;
    return [heading ?? (within ? '' : title), ...(within ? [] : placesOf(caption))].filter(Boolean) as string[];
  });

  /** Leave room for the source. The first heading tells one note from another, and the last one item from the next. */
  function shortened(place: string): string {
    if (place !== caption?.heading) return whole || place.length <= PLACE_MAX ? place : `${place.slice(0, PLACE_MAX)}…`;
    const parts = place.replace(/\*\*|`/g, '').split(' > ');
    return (whole || parts.length <= 2 ? parts : [parts[0], parts.at(-1)]).join(' › ');
  }
</script>

<small class={['caption', { whole }]}>
  {#if caption}
    {#if caption.type}<i class="type">{caption.type[0].toUpperCase() + caption.type.slice(1)}</i>{/if}
    {#if caption.stale}<i class="tag waiting" title={caption.stale}>Stale</i>{/if}
    <b><bdi>{whoSaid(caption)}</bdi></b>
    {#if where.length}<span title={where.join(' · ')}><bdi>{where.map(shortened).join(' · ')}</bdi></span>{/if}
    {#if caption.at}
      <time datetime={caption.at} title={exact(caption.at)}>{(whole ? exact : within ? clock : when)(caption.at)}</time>
    {/if}
  {/if}
</small>

<style>
  small {
    display: flex;
    grid-column: 1 / -1;
    /* It takes the width of its parent, and never widens that. Its height is there before its text. */
    width: 0;
    min-width: 100%;
    min-height: 1lh;
    font: 12px/1.5 var(--sans);
    letter-spacing: 0;
    text-align: start;
    white-space: nowrap;
    color: var(--faint);
  }
  b,
  span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  b {
    flex: none;
    max-width: 40%;
    font-weight: 600;
    color: var(--soft);
  }
  i {
    flex: none;
    margin-right: 6px;
    border: 0;
    font-style: normal;
  }
  .type {
    padding: 0 6px;
    border-radius: 4px;
    box-shadow: inset 0 0 0 1px var(--line);
    background: var(--hover);
    color: var(--ink);
  }
  time {
    white-space: nowrap;
    flex: none;
  }
  span::before,
  time::before {
    content: '·' / '';
    margin: 0 5px;
  }
  .whole {
    display: block;
    margin-bottom: 4px;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .whole ::before {
    margin-left: 2px;
  }
</style>

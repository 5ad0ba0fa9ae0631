<!-- @component What a memory said at some time beside what it says now, with the words that differ marked. -->
<script lang="ts">
  import Diff from './Diff.svelte';
  import Invisible from './Invisible.svelte';

  interface Props {
    before: string;
    /** Absent if nothing holds in its place. */
    after?: string;
    href: string;
    afterLabel?: string;
  }
  let { before, after, href, afterLabel = 'now says' }: Props = $props();
</script>

<div class="reworded">
  <p>
    <small>said then</small>
    <a {href}><Diff {before} after={after ?? before} only="old" /></a><Invisible text={before} />
  </p>
  {#if after}<p class="now">
      <small>{afterLabel}</small>
      <Diff {before} {after} only="new" /><Invisible text={after} />
    </p>{/if}
</div>

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    gap: 4px;
    margin-block: 3px 5px;
    font-size: 15px;
  }
  p {
    flex: 1 240px;
    min-width: 0;
    padding: 4px 10px 6px;
    border: 1px dashed var(--edge);
    border-radius: 6px;
  }
  .now {
    border-style: solid;
  }
  small {
    display: block;
  }
  a {
    color: var(--soft);
  }
  a:not(:hover) {
    text-decoration: none;
  }
</style>

<!-- @component Links to memories, each with what has become of it. `ranked` numbers them. -->
<script lang="ts">
  import Mention from './Mention.svelte';
  import type { Mentioned } from './trail';

  let { memories, ranked = false, within }: { memories: Mentioned[]; ranked?: boolean; within?: boolean } = $props();
</script>

<ol class={{ ranked }}>
  {#each memories as memory}<li><Mention {memory} {within} /></li>{/each}
</ol>

<style>
  li {
    padding: 2px 0;
    font-size: 15px;
  }
  .ranked {
    list-style: decimal;
    padding-left: 22px;
    color: var(--soft);
  }
  li::marker {
    font-size: 12px;
    color: var(--faint);
  }
</style>

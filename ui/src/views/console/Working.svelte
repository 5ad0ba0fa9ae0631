<!-- @component Says what the server is working on and for how long, and offers to cancel it. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { isRepeatedGesture } from '../../lib/gesture';

  let { label, oncancel }: { label: string; oncancel: () => void } = $props();

  let seconds = $state(0);
  onMount(() => {
    const start = performance.now();
    const timer = setInterval(() => (seconds = Math.round((performance.now() - start) / 1000)), 1000);
    return () => clearInterval(timer);
  });
</script>

<p>
  <span role="status">{label}</span>
  {#if seconds}<span role="timer">{seconds} s</span>{/if}
  <button onclick={() => isRepeatedGesture() || oncancel()}>Cancel</button>
</p>

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 8px;
    padding: 8px 0;
    color: var(--soft);
  }
</style>

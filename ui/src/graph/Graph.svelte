<!-- @component A `Drawing` that is fetched when it is first shown. All views are preloaded, and D3 should not be. -->
<script module lang="ts">
  const fetchDrawing = () => import('./Drawing.svelte');

  /** For a view that still waits for its data. A failure is reported when the graph is shown. */
  export const prefetchDrawing = () => void fetchDrawing().catch(() => {});
</script>

<script lang="ts">
  import type { ComponentProps } from 'svelte';
  import Loading from '../lib/Loading.svelte';
  import type Drawing from './Drawing.svelte';

  let props: ComponentProps<typeof Drawing> = $props();
</script>

{#await fetchDrawing()}
  <div><Loading /></div>
{:then loaded}
  <loaded.default {...props} />
{:catch}
  <p class="error" role="alert">The drawing could not be loaded. Reload the page to try again.</p>
{/await}

<style>
  div {
    flex: 1;
    min-height: var(--graph-height, 380px);
  }
</style>

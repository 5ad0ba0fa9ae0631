<!-- @component Offers the MemQL behind a view in the palette and on the key Q. It shows nothing itself. -->
<script lang="ts">
  import { keys, type Bindings } from './keys.svelte';
  import { go } from './route.svelte';

  let { text, parameters, of = 'page' }: { text?: string; parameters?: object; of?: string } = $props();
  const open = () => go('console', '', { query: text, parameters: JSON.stringify(parameters) });

  keys('MemQL', (): Bindings => (text ? { q: [`Open the query of this ${of} in the console`, open] } : {}));
</script>

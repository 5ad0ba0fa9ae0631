<!-- @component The map of the whole store: its largest topics and most telling words, joined if they occur together. -->
<script lang="ts">
  import { MediaQuery } from 'svelte/reactivity';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address } from '../../lib/route.svelte';
  import { figure } from '../../lib/words';
  import Beside from './Beside.svelte';
  import { askTopics, graphOf } from './topics';

  /** The numbers of topics that a phone and a desktop have room for. */
  const [FEW, MANY] = [18, 42];
  const isNarrow = new MediaQuery('max-width: 720px');
  let pages = $state(1);
  const map = load(() => askTopics({ limit: pages * (isNarrow.current ? FEW : MANY) }));

  let picked = $state<string>();
  const topics = $derived(map.value?.topics ?? []);
  const chosen = $derived((topics.find(({ name }) => name === picked) ?? topics[0])?.name);
  const graph = $derived(graphOf(map.value ? [map.value] : []));
  const left = $derived((map.value?.total ?? 0) - topics.length);
</script>

{#if map.error?.status}<p class="error" role="alert">{map.error.message}</p>
{:else if chosen}
  <Beside label="The map of topics" {...graph} {chosen} onchoose={(name) => (picked = name)}>
    {#snippet actions()}<a class="button" href={address('concepts', chosen)}>Explore from here</a>{/snippet}
    {#snippet note()}
      {#if left}{topics.length} of {figure(topics.length + left)} topics
        <button onclick={() => pages++}>More topics</button>{/if}
    {/snippet}
  </Beside>
{:else if map.value}
  <div class="empty">
    <h2>No topics yet</h2>
    <p>The people, things and subjects of your memories appear here, joined if they occur together.</p>
  </div>
{:else if !map.error}<Loading />
{/if}

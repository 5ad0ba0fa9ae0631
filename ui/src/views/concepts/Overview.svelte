<!-- @component The map of the whole store: its largest topics and most telling words, joined if they occur together. -->
<script lang="ts">
  import { MediaQuery } from 'svelte/reactivity';
  import Graph from '../../graph/Graph.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address } from '../../lib/route.svelte';
  import { askStore } from '../../lib/store.svelte';
  import Beside from './Beside.svelte';
  import { GROUPS, radiusOf } from './topics';

  interface TopicMap {
    terms: { name: string; kind: keyof typeof GROUPS; weight: number }[];
    /** Pairs of places in `terms`. */
    links: [number, number][];
  }

  /** The number of terms that a phone has room for. */
  const FEW = 18;
  const isNarrow = new MediaQuery('max-width: 720px');
  // A map is costly, and one more memory hardly changes a full one. So that is kept while the page is open.
  let full: TopicMap | undefined;
  const map = load(async () => {
    const found = full ?? (await askStore<TopicMap>('words'));
    if (found.terms.length > FEW) full = found;
    return found;
  });

  let picked = $state<string>();
  const terms = $derived(map.value?.terms.slice(0, isNarrow.current ? FEW : undefined) ?? []);
  const most = $derived(Math.max(...terms.map(({ weight }) => weight)));
  const chosen = $derived(terms.find(({ name }) => name === picked) ?? terms.find(({ weight }) => weight === most));

  const nodes = $derived(
    terms.map(({ name, kind, weight }) => ({
      id: name,
      label: name,
      radius: radiusOf(weight, most),
      group: GROUPS[kind],
    })),
  );
  const edges = $derived(
    (map.value?.links ?? [])
      .filter((pair) => pair.every((place) => place < terms.length))
      .map(([from, to]) => ({ from: terms[from].name, to: terms[to].name })),
  );
</script>

{#if map.error?.status}<p class="error" role="alert">{map.error.message}</p>
{:else if chosen}
  <Beside name={chosen.name} isWord={chosen.kind === 'word'}>
    {#snippet graph()}
      {#key isNarrow.current}
        <Graph label="The map of topics" {nodes} {edges} chosen={chosen.name} onchoose={(name) => (picked = name)} />
      {/key}
    {/snippet}
    {#snippet actions()}
      {#if chosen.kind !== 'word'}<a class="button" href={address('concepts', chosen.name)}>Explore from here</a>{/if}
    {/snippet}
  </Beside>
{:else if map.value}
  <div class="empty">
    <h2>No topics yet</h2>
    <p>The people, things and subjects of your memories appear here, joined if they occur together.</p>
  </div>
{:else if !map.error}<Loading />
{/if}

<!-- @component A graph that grows from one topic, beside the memories of the chosen one. -->
<script lang="ts">
  import { SvelteMap } from 'svelte/reactivity';
  import Query from '../../lib/Query.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { count } from '../../lib/words';
  import Beside from './Beside.svelte';
  import { askTopics, graphOf, STEP, type Topics } from './topics';

  let { start }: { start: string } = $props();
  let chosen = $derived(start);
  /** How many neighbours of a topic are shown, unless it is `STEP`. */
  const limits = new SvelteMap<string, number>();
  /** The last answer for each opened topic. Only the chosen one follows changes, so a large graph costs no more. */
  const opened = new SvelteMap<string, Topics>();

  const near = load(() => askTopics({ near: chosen, limit: limits.get(chosen) ?? STEP }));

  $effect(() => {
    if (near.value?.centre) opened.set(near.value.centre.name.toLowerCase(), near.value);
  });

  /** The answers that lead on from the first topic. Hiding a topic's neighbours also hides what they opened. */
  const reached = $derived.by(() => {
    const [first] = opened.keys();
    const names = new Set([first, near.value?.centre?.name.toLowerCase()]);
    // A loop over a set also visits the items that are added meanwhile.
    for (const name of names) {
      for (const topic of opened.get(name!)?.topics ?? []) names.add(topic.name.toLowerCase());
    }
    return [...opened].filter(([name]) => names.has(name)).map(([, answer]) => answer);
  });
  const grown = $derived(graphOf(reached));
  const shown = $derived(near.value?.topics?.length ?? 0);
  const hidden = $derived((near.value?.total ?? 0) - shown);

  const grow = () => limits.set(chosen, shown + STEP);
  const fold = () => limits.set(chosen, 0);
  function choose(name: string) {
    if (name === chosen) grow();
    else if (limits.get(name) === 0) limits.delete(name);
    chosen = name;
  }
  keys('The chosen topic', () => ({ m: ['More neighbours', grow], h: ['Hide what it opened', fold] }));
</script>

{#if near.error?.status}<p class="error" role="alert">{near.error.message}</p>{/if}
<Beside label="Topics that share memories" {...grown} {chosen} onchoose={choose}>
  {#snippet note()}
    {#if hidden}{shown} of {count(shown + hidden, 'neighbour')}{/if}
    {#if hidden}<button onclick={grow}>Show {Math.min(hidden, STEP)} more</button>{/if}
    {#if shown}<button onclick={fold}>Hide what it opened</button>{/if}
  {/snippet}
</Beside>
<Query text={near.value?.memql} />

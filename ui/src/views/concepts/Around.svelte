<!-- @component A graph that grows from one topic, beside the memories of the chosen one. -->
<script lang="ts">
  import Speaker from '../../lib/Speaker.svelte';
  import { SvelteMap } from 'svelte/reactivity';
  import Graph from '../../graph/Graph.svelte';
  import Query from '../../lib/Query.svelte';
  import { call } from '../../lib/api';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import { count, figure, when } from '../../lib/words';
  import { summarise } from '../lifecycle/summarise';
  import { who } from '../memories/memory';
  import { graphOf, STEP, type Topics } from './topics';

  let { start }: { start: string } = $props();
  let chosen = $derived(start);
  /** How many neighbours of a topic are shown, unless it is `STEP`. */
  const limits = new SvelteMap<string, number>();
  /** The last answer for each opened topic. Only the chosen one follows changes, so a large graph costs no more. */
  const opened = new SvelteMap<string, Topics>();

  const near = load(() => call('topics', { near: chosen, limit: limits.get(chosen) ?? STEP }));
  const page = load(() => call('browse', { about: chosen, limit: 20 }));
  $effect(() => {
    if (near.value?.centre) opened.set(near.value.centre.name, near.value);
  });

  const graph = $derived(graphOf([...opened.values()]));
  const shown = $derived(near.value?.topics?.length ?? 0);
  const hidden = $derived((near.value?.total ?? 0) - shown);
  const failure = $derived(near.error ?? page.error);

  const grow = () => limits.set(chosen, shown + STEP);
  const fold = () => limits.set(chosen, 0);
  function choose(name: string) {
    if (name === chosen) grow();
    else if (limits.get(name) === 0) limits.delete(name);
    chosen = name;
  }
  keys('The chosen topic', () => ({ m: ['More neighbours', grow], h: ['Hide what it opened', fold] }));
</script>

<div class="around">
  <div><Graph label="Topics that share memories" {...graph} {chosen} onchoose={choose} /></div>
  <section aria-label="The chosen topic">
    <h2><bdi class="said">{chosen}</bdi></h2>
    {#if failure?.status}<p class="error" role="alert">{failure.message}</p>{/if}
    {#if page.value && near.value}
      <p class="lead">
        <a href={address('memories', '', { about: chosen })}>{count(page.value.total, 'memory', 'memories')}</a>
        · {figure(shown)} of {count(near.value.total, 'neighbour')}
      </p>
      <div class="actions">
        {#if hidden}<button onclick={grow}>Show {Math.min(hidden, STEP)} more</button>{/if}
        {#if shown}<button onclick={fold}>Hide what it opened</button>{/if}
        <button onclick={() => summarise({ topic: chosen })}>Summarise</button>
        <Query text={near.value.memql} />
      </div>
      <ul>
        {#each page.value.memories ?? [] as { id, content, client, at, speaker } (id)}
          <li>
            <a href={address('memories', id)}>
              <bdi class="said"><Speaker name={speaker} />{content}</bdi>
              <small>
                {#if client}<bdi>{who(client)}</bdi>{' · '}{/if}{when(at)}
              </small>
            </a>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
</div>

<style>
  .around {
    flex: 1;
    min-height: 0;
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr) 380px;
    border-top: 1px solid var(--line);
  }
  section {
    padding: 16px;
    border-left: 1px solid var(--line);
    overflow: auto;
  }
  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin: 12px 0;
    font-size: 13px;
  }
  li a {
    display: grid;
    padding: 8px 0;
    border-top: 1px solid var(--line);
    font-size: 15px;
    text-decoration: none;
  }
  li a:hover {
    background: var(--hover);
  }
  @media (max-width: 900px) {
    .around {
      flex: none;
      grid-template: 400px auto / minmax(0, 1fr);
    }
    section {
      border-left: 0;
      border-top: 1px solid var(--line);
    }
  }
</style>

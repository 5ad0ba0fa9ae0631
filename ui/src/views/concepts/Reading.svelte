<!-- @component The memories of one topic, or those that two share: when they were said, the facts, then the newest. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { call } from '../../lib/api';
  import Caption from '../../lib/Caption.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count, figure } from '../../lib/words';
  import { summarise } from '../lifecycle/summarise';
  import { ownText } from '../memories/memory';
  import History from './History.svelte';

  const PAGE = 20;
  let { name, other, actions }: { name: string; other?: string; actions?: Snippet } = $props();
  const names = $derived(other ? [name, other] : [name]);
  let limit = $state(PAGE);
  const page = load(() => call('topic', { names, limit }));
</script>

{#snippet list(title: string, start: number, stop?: number)}
  {const memories = $derived(page.value?.memories?.slice(start, stop) ?? [])}
  {#if memories.length}
    <h3>{title}</h3>
    <ul aria-label={title}>
      {#each memories as memory (memory.id)}
        <!-- Speakers mention their own names mostly in signatures. -->
        {const mentioned = $derived(names.filter((one) => one.toLowerCase() !== memory.speaker?.toLowerCase()))}
        <li>
          <a href={address('memories', memory.id)}>
            <Caption id={memory.id} />
            <span class="clamp">
              <Stored text={ownText(memory)} search={mentioned.join(' ')} excerpt={mentioned.length > 0} />
            </span>
          </a>
        </li>
      {/each}
    </ul>
  {/if}
{/snippet}

<h2 class="clamp">
  <bdi class="said">{name}</bdi>
  {#if other}<span class="none">and</span> <bdi class="said">{other}</bdi>{/if}
</h2>
{#if page.error?.status}<p class="error" role="alert">{page.error.message}</p>{/if}
{#if page.value}
  {const { total, said, tags = {}, facts, first, last, periods, memories = [] } = $derived(page.value)}
  {const [firstTag] = $derived(Object.keys(tags))}
  <p class="lead">
    {count(total, 'memory', 'memories')}
    {#if other}in common
    {:else}
      {#if said}· {figure(said)} said by <bdi>{name}</bdi>{/if}
      {#each Object.entries(tags) as [about, tagged]}
        {' · '}<a href={address('memories', '', { about })}>
          {figure(tagged)} tagged {#if about !== name}<bdi>“{about}”</bdi>{/if}
        </a>
      {/each}
    {/if}
  </p>
  {#if first && last && periods}<History {first} {last} {periods} />{/if}
  {#if !other}
    <div class="actions">
      {@render actions?.()}
      {#if firstTag}
        <button title="Summarise the tagged memories" onclick={() => summarise({ topic: firstTag })}>Summarise</button>
      {/if}
    </div>
  {/if}
  {@render list('Current facts', 0, facts)}
  {@render list('Latest', facts)}
  {#if total > memories.length}
    <button onclick={() => (limit *= 2)}>More memories ({figure(total - memories.length)} left)</button>
  {/if}
{:else if !page.error}<Loading />
{/if}

<style>
  h2 {
    font-size: 20px;
    font-weight: 400;
  }
  h3 {
    margin: 16px 0 4px;
    font-size: 13px;
    color: var(--soft);
  }
  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin-top: 12px;
    font-size: 13px;
  }
  li a {
    display: block;
    padding: 8px 0;
    border-top: 1px solid var(--line);
    text-decoration: none;
  }
  li a:hover {
    background: var(--hover);
  }
</style>

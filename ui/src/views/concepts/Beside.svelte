<!-- @component A graph that fills the page and, beside it, the first memories of the chosen topic or word. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { call } from '../../lib/api';
  import Caption from '../../lib/Caption.svelte';
  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count } from '../../lib/words';
  import { ownText } from '../memories/memory';

  interface Props {
    name: string;
    /** Whether `name` is only a word of the memories. */
    isWord?: boolean;
    graph: Snippet;
    actions: Snippet;
  }
  let { name, isWord = false, graph, actions }: Props = $props();
  const page = load(() => call('browse', { [isWord ? 'search' : 'about']: name, limit: 20 }));
</script>

<div class="beside">
  <div>{@render graph()}</div>
  <section aria-label="The chosen topic">
    <h2><bdi class="said">{name}</bdi></h2>
    {#if page.error?.status}<p class="error" role="alert">{page.error.message}</p>{/if}
    {#if page.value}
      <p class="lead">
        <a href={address('memories', '', { [isWord ? 'q' : 'about']: name })}>
          {count(page.value.total, 'memory', 'memories')}
          {isWord ? 'with this word' : 'about it'}
        </a>
      </p>
      <div class="actions">{@render actions()}</div>
      <ul>
        {#each page.value.memories ?? [] as memory (memory.id)}
          <li>
            <a href={address('memories', memory.id)}>
              <Caption id={memory.id} />
              <span class="clamp">
                <Stored text={ownText(memory)} search={isWord ? name : ''} excerpt />
              </span>
            </a>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
</div>

<style>
  .beside {
    flex: 1;
    min-height: 0;
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr) 360px;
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
    display: block;
    padding: 8px 0;
    border-top: 1px solid var(--line);
    text-decoration: none;
  }
  li a:hover {
    background: var(--hover);
  }
  @media (max-width: 900px) {
    .beside {
      flex: none;
      grid-template: 440px auto / minmax(0, 1fr);
    }
    section {
      border-left: 0;
      border-top: 1px solid var(--line);
    }
  }
</style>

<!-- @component The decisions that rest on something that no longer holds. -->
<script lang="ts">
  import Loading from '../../lib/Loading.svelte';
  import Caption from '../../lib/Caption.svelte';
  import { call } from '../../lib/api';

  import { load } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { askToRemove } from '../memories/removing.svelte';
  import Causes from './Causes.svelte';
  import { markChecked } from './provenance';

  let limit = $state(20);
  const stale = load(() => call('stale', { all_spaces: true, limit: limit + 1 }));
  const decisions = $derived(stale.value?.memories ?? []);
</script>

{#if stale.error?.status}<p class="error" role="alert">{stale.error.message}</p>{/if}
{#if decisions.length}
  <header class="top">
    <h1>Stale decisions and summaries</h1>
    <p class="lead">Each rests on something that has changed. Assistants are still given the decisions.</p>
  </header>
  <div class="decisions">
    {#each decisions.slice(0, limit) as { id, content, space, because = [] } (id)}
      <article>
        <Caption {id} />
        <h2 class="said"><Stored text={content} limit={400} /></h2>
        <small>Resting on</small>
        <Causes {id} {space} causes={because} />
        <p>
          <a class="button" href={address('memories', id)}>See why</a>
          <button onclick={() => markChecked({ id, content })}>It is still valid</button>
          <button onclick={() => askToRemove([{ id, content }])}>Remove</button>
        </p>
      </article>
    {/each}
    {#if decisions.length > limit}<button onclick={() => (limit *= 4)}>Earlier decisions</button>{/if}
  </div>
{:else if stale.value}
  <div class="empty">
    <h1>No decision is stale</h1>
    <p>
      A decision appears here when a memory that it rests on is corrected, replaced or removed as wrong, or expires.
    </p>
  </div>
{:else if !stale.error}<Loading />
{/if}

<style>
  .decisions {
    max-width: 780px;
    padding: 18px 24px 96px;
  }
  article {
    padding: 18px 0;
    border-top: 1px solid var(--line);
  }
  h2 {
    font-size: 19px;
  }
  article p {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin-top: 12px;
  }
  @media (max-width: 720px) {
    .decisions {
      padding-inline: 16px;
    }
  }
</style>

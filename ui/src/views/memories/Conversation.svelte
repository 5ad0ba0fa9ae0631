<!-- @component A memory among those stored just before and after it in its conversation. -->
<script lang="ts">
  import { address, route } from '../../lib/route.svelte';
  import { isCurrent, ownText, STATES, who, type Inspected } from './memory';

  let { found }: { found: Inspected } = $props();
</script>

{#if found.session}
  <div>
    <p>
      <b dir="auto">{found.title ?? found.session}</b>
      <a href={address('memories', '', { session: found.session, order: 'oldest', state: 'all' })}>
        The whole {found.memory.heading ? 'note' : 'conversation'}
      </a>
    </p>
    <dl>
      {#each found.conversation as turn}
        <dt><bdi>{turn.heading?.split(' > ').at(-1) ?? turn.speaker ?? turn.role ?? who(turn.client)}</bdi></dt>
        <dd dir="auto">
          {#if turn.id === found.memory.id}<mark class="said">{ownText(turn)}</mark>
          {:else}<a class="said" href={address('memories', turn.id, route.params)}>{ownText(turn)}</a>{/if}
          {#if !isCurrent(turn)}<span class="tag">{STATES[turn.status]}</span>{/if}
        </dd>
      {/each}
    </dl>
  </div>
{:else}
  <p class="none">It was stored without a conversation.</p>
{/if}

<style>
  div {
    padding: 12px 16px 14px;
    border: 1px solid var(--line);
    border-radius: 10px;
  }
  p {
    display: flex;
    flex-wrap: wrap;
    gap: 0 12px;
    justify-content: space-between;
    margin-bottom: 10px;
    font-size: 13px;
  }
  b {
    font-weight: 550;
  }
  a {
    color: var(--soft);
  }
  dl {
    display: grid;
    grid-template-columns: fit-content(25%) minmax(0, 1fr);
    gap: 8px 16px;
    align-items: baseline;
  }
  dt {
    font-size: 12px;
    color: var(--faint);
  }
  .said {
    font-size: 15px;
  }
  .said:not(:hover) {
    text-decoration: none;
  }
</style>

<!-- @component Links to memories, each with what has become of it. `ranked` numbers them. -->
<script lang="ts">
  import Speaker from '../../lib/Speaker.svelte';
  import { address } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import type { Mentioned } from './trail';

  const FORMER: Record<string, string> = { ended: 'replaced', archived: 'put away', retracted: 'wrong' };
  let { memories, ranked = false }: { memories: Mentioned[]; ranked?: boolean } = $props();
</script>

<ol class={{ ranked }}>
  {#each memories as { id, content, status, now }}
    <li>
      {#if status === 'deleted'}
        <span class="none">A memory that was deleted</span>
      {:else}
        <Speaker {id} /><a href={address('memories', id)} class={{ former: now || FORMER[status] }}>
          <Stored text={content.replace(/\s*\n\s*/g, ' ')} />
        </a>
        {#if FORMER[status]}<span class="tag">{FORMER[status]}</span>{/if}
        {#if status === 'conflict'}<span class="tag waiting">contradicted</span>{/if}
        {#if now}<p><small>now says</small> <Stored text={now} /></p>{/if}
      {/if}
    </li>
  {/each}
</ol>

<style>
  li {
    padding: 2px 0;
    font-size: 15px;
  }
  .ranked {
    list-style: decimal;
    padding-left: 22px;
    color: var(--soft);
  }
  li::marker {
    font-size: 12px;
    color: var(--faint);
  }
  a:not(:hover) {
    text-decoration: none;
  }
  .former {
    color: var(--faint);
  }
</style>

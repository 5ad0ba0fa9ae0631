<script lang="ts">
  import Count from './Count.svelte';
  import { call } from './lib/api';
  import Icon from './lib/Icon.svelte';
  import { address } from './lib/route.svelte';
  import { chosen } from './lib/store.svelte';
  import { views } from './views';

  let { current, onhelp }: { current: string; onhelp: () => void } = $props();

  /** The pages that stay in the chosen space. */
  const BY_SPACE = ['memories', 'briefing', 'facts'];
  const COUNTS: Record<string, () => Promise<number | undefined>> = {
    review: async () => (await call('review', { limit: 0 })).total,
    stale: async () => (await call('stale', { all_spaces: true, limit: 100 })).memories?.length,
  };
</script>

<nav aria-label="Pages">
  <p class="brand"><img src="icon.svg" alt="" width="22" height="22" /> <span>MemoraDB</span></p>
  <ul>
    {#each views as { name, label, key }}
      <li>
        <a
          href={address(name, '', BY_SPACE.includes(name) ? { space: chosen('space') } : {})}
          title="{label} (G {key.toUpperCase()})"
          aria-current={current === name ? 'page' : undefined}
        >
          <Icon {name} />
          {label}
          {#if name in COUNTS}<Count read={COUNTS[name]} />{/if}
        </a>
      </li>
    {/each}
  </ul>
  <button class="quiet" onclick={onhelp}><kbd>?</kbd> Keys</button>
</nav>

<style>
  nav {
    grid-area: menu;
    width: 184px;
    padding: 14px 10px;
    display: flex;
    flex-direction: column;
    gap: 14px;
  }
  .brand {
    display: flex;
    gap: 9px;
    align-items: center;
    font-weight: 650;
    padding: 2px 8px;
  }
  a {
    position: relative;
    display: flex;
    align-items: center;
    gap: 10px;
    padding: 6px 9px;
    border-radius: 6px;
    color: var(--soft);
    text-decoration: none;
  }
  a:hover,
  a[aria-current] {
    background: var(--current);
    color: var(--ink);
  }
  a[aria-current] {
    font-weight: 600;
  }
  button {
    margin-top: auto;
    align-self: start;
    font-size: 13px;
  }
  @media (max-width: 1100px) {
    nav {
      width: 80px;
      padding: 14px 6px;
    }
    .brand {
      justify-content: center;
    }
    .brand span,
    button {
      display: none;
    }
    a {
      flex-direction: column;
      gap: 3px;
      padding: 8px 0 6px;
      font-size: 11px;
    }
  }
  @media (max-width: 720px) {
    nav {
      width: auto;
      min-width: 0;
      padding: 4px 4px max(4px, env(safe-area-inset-bottom));
      border-top: 1px solid var(--line);
    }
    .brand {
      display: none;
    }
    ul {
      display: grid;
      grid-template-columns: repeat(6, 1fr);
    }
    a {
      gap: 1px;
      padding: 5px 0 3px;
    }
  }
</style>

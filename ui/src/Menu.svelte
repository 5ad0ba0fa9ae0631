<script lang="ts">
  import Count from './Count.svelte';

  import Icon from './lib/Icon.svelte';
  import { linkTo, places, type View } from './views';

  let { view, waitingIn, onhelp }: { view: View; waitingIn: (view: View) => number; onhelp: () => void } = $props();
</script>

<nav aria-label="Pages">
  <p class="brand"><img src="icon.svg" alt="" width="22" height="22" /> <span>MemoraDB</span></p>
  <ul>
    {#each places as { label, icon, views }}
      <li>
        <a href={linkTo(views[0])} title="{label} (G {views[0].key.toUpperCase()})" aria-current={views.includes(view)}>
          <Icon name={icon} />
          {label}
          <span class="count"><Count total={views.reduce((sum, counted) => sum + waitingIn(counted), 0)} /></span>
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
  a[aria-current='true'] {
    background: var(--current);
    color: var(--ink);
  }
  a[aria-current='true'] {
    font-weight: 600;
  }
  .count {
    margin-left: auto;
    display: flex;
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
    .count {
      position: absolute;
      top: 0;
      left: calc(50% + 8px);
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
      grid-template-columns: repeat(5, 1fr);
    }
    a {
      gap: 1px;
      padding: 5px 0 3px;
    }
  }
</style>

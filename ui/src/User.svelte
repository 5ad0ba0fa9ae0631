<!-- @component The name of who has signed in, and the way out. -->
<script lang="ts">
  import { account, signOut } from './lib/account';
  import { say } from './lib/changes.svelte';
  import { isRepeatedGesture } from './lib/gesture';
  import Icon from './lib/Icon.svelte';

  async function onclick() {
    if (isRepeatedGesture()) return;
    if (!(await signOut())) say('MemoraDB does not answer, so you are still signed in.');
  }
</script>

{#if account.user}
  <span class="user" title="Signed in as {account.user}">
    <Icon name="user" /> <span class="hidden">Signed in as</span>
    <bdi>{account.user}</bdi>
  </span>
  <button class="quiet" {onclick}>Sign out</button>
{/if}

<style>
  .user {
    max-width: min(180px, 24vw);
    margin-left: 10px;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    color: var(--ink);
  }
</style>

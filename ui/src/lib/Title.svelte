<!-- @component The title of a session: its own, its note's, or its first prompt. -->
<script lang="ts">
  import { titleOf } from './captions';
  import { load } from './load.svelte';

  let { session }: { session: string } = $props();
  const asked = $derived(session);
  const read = load(async () => ({ session: asked, title: await titleOf(asked) }));
  const isRead = $derived(read.value?.session === session);
</script>

<bdi>{isRead ? (read.value?.title ?? session) : read.error ? session : '…'}</bdi>

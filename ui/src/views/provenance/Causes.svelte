<!-- @component The changed evidence of the stale memory `id`, with what it said at the time. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Path from './Path.svelte';
  import type { Linked } from './provenance';

  let { id, space, causes }: { id: string; space?: string; causes: Linked[] } = $props();
  const why = load(() => call('why', { id, space }));
  const memories = $derived(
    causes.map((cause) => {
      const { said, now } = why.value?.memories.find((source) => source.id === cause.id) ?? {};
      return { ...cause, said, now };
    }),
  );
</script>

<Path {memories} />

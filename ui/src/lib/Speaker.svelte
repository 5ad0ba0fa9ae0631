<!-- @component Who said a memory, before its text. Without `name`, it asks the store, once for all that are shown. -->
<script lang="ts" module>
  import { askStore } from './store.svelte';

  let batch: { ids: string[]; names: Promise<Record<string, string>> } | undefined;

  async function speakerOf(id: string) {
    batch ??= {
      ids: [],
      names: Promise.resolve().then(() => {
        const { ids } = batch!;
        batch = undefined;
        return askStore<Record<string, string>>('speakers', { ids }).catch(() => ({}));
      }),
    };
    batch.ids.push(id);
    return new Map(Object.entries(await batch.names)).get(id);
  }
</script>

<script lang="ts">
  let { id, name }: { id?: string; name?: string } = $props();
  let found = $state<string>();
  const asked = $derived(id);
  $effect(() => {
    const own = asked;
    found = undefined;
    if (own) speakerOf(own).then((speaker) => own === asked && (found = speaker));
  });
</script>

{#if name ?? found}<span><bdi>{name ?? found}</bdi>:{' '}</span>{/if}

<style>
  span {
    font: 600 13px var(--sans);
    letter-spacing: 0;
    color: var(--soft);
    overflow-wrap: anywhere;
  }
</style>

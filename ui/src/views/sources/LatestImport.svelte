<!-- @component The import that is running, or the report of the last one. While its dialog is open, that shows it. -->
<script lang="ts">
  import { store } from '../../lib/store.svelte';
  import { imports } from '../start/importing.svelte';
  import Outcome from '../start/Outcome.svelte';

  const job = $derived(imports.latest);
</script>

{#if job && store.dialog !== 'import'}
  <section aria-label="Latest import">
    {#if job.isRunning}
      <Outcome {job} />
      <small>The counts below are not final.</small>
    {:else}
      <details open={!job.wasShown}>
        <summary>Report on the import of <bdi>{job.name}</bdi></summary>
        <Outcome {job} />
        <button onclick={() => (imports.latest = undefined)}>Dismiss</button>
      </details>
    {/if}
  </section>
{/if}

<style>
  section {
    max-width: 900px;
    padding: 18px 24px 0;
    overflow-wrap: anywhere;
  }
  summary,
  button {
    margin-block: 8px;
  }
  @media (max-width: 720px) {
    section {
      padding-inline: 16px;
    }
  }
</style>

<!-- @component The rules that delete old memories. They are set in the terminal, which previews what goes. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';

  const loaded = load(() => call('retention', {}));
  const rules = $derived(loaded.value?.rules);
</script>

{#if rules}
  <h2>How long memories are kept</h2>
  {#if rules.length}
    <table>
      <thead>
        <tr><th>Days</th><th>Types</th><th>Importance</th><th>Space</th></tr>
      </thead>
      <tbody>
        {#each rules as rule}
          <tr>
            <td>{rule.days}</td>
            <td>{rule.types?.join(', ') ?? 'all'}</td>
            <td>{rule.importance_below ? `below ${rule.importance_below}` : 'any'}</td>
            <td><bdi>{rule.space === '' ? 'the default one' : (rule.space ?? 'all')}</bdi></td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
  <p class="none">
    {rules.length ? 'What is pinned, locked or held stays.' : 'Nothing is deleted for its age.'}
    To change that, run <code>memoradb memory set-retention</code>.
  </p>
{/if}

<style>
  h2 {
    margin-top: 20px;
    font-size: 17px;
  }
  th,
  td {
    padding: 2px 24px 2px 0;
    text-align: start;
    overflow-wrap: anywhere;
  }
</style>

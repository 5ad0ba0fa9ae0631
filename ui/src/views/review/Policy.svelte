<!-- @component The rules for what waits for approval. Each change is saved at once. -->
<script lang="ts">
  import { call, type Answer } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import { load, whenLoaded } from '../../lib/load.svelte';
  import { address } from '../../lib/route.svelte';
  import StoredCheckbox from '../../lib/StoredCheckbox.svelte';
  import { sourceWords, TRUST } from '../memories/memory';

  type Flag = 'models' | 'proposed' | 'allow_query';
  type List = 'sources' | 'types' | 'clients' | 'spaces';
  type Policy = Answer<'policy'>;

  const loaded = load(() => call('policy', {}));
  const all = load(() => call('browse', { limit: 0, state: 'all' }));
  const policy = $derived(loaded.value);
  const seen = (facet: string) => Object.keys(all.value?.counts?.[facet] ?? {}).filter(Boolean);
  const clients = $derived(seen('client').filter((name) => name !== 'window'));
  /** The policy as the boxes show it. A second one may be ticked before the page has read the first one's change. */
  let latest = $derived(policy);

  async function save(rules: Partial<Policy>) {
    const summary = { text: 'Policy saved.', name: 'A change of what needs your approval.' };
    if (!(await change('setPolicy', { ...rules, reason: 'Decided in the web UI' }, summary))) latest = policy;
  }

  function saveInList(name: List, value: string, isChosen: boolean) {
    const others = (latest?.[name] ?? []).filter((other) => other !== value);
    const rules = { [name]: isChosen ? [...others, value] : others };
    latest = latest && { ...latest, ...rules };
    return save(rules);
  }

  /** Afterwards the field shows the stored value, whether it was saved or not. */
  async function saveNumber(name: 'trust_below' | 'days', field: HTMLInputElement | HTMLSelectElement) {
    if (!field.reportValidity()) return;
    await save({ [name]: +field.value });
    await whenLoaded();
    field.value = String(policy?.[name]);
  }
</script>

{#snippet flag(name: Flag, label: string)}
  <label>
    <StoredCheckbox checked={!!policy?.[name]} save={(checked) => save({ [name]: checked })} />
    {label}
  </label>
{/snippet}

{#snippet list(name: List, legend: string, offered: string[])}
  {const chosen = $derived(policy?.[name] ?? [])}
  {#if offered.length || chosen.length}
    <fieldset>
      <legend>{legend}</legend>
      {#each new Set([...offered, ...chosen]) as value (value)}
        <label>
          <StoredCheckbox checked={chosen.includes(value)} save={(checked) => saveInList(name, value, checked)} />
          <bdi>{name === 'sources' ? sourceWords({ source: value })[0] : value}</bdi>
        </label>
      {/each}
    </fieldset>
  {/if}
{/snippet}

<div class="policy">
  <a href={address('review')}>Back to the review</a>
  <h1>What needs your approval?</h1>
  <p class="lead">A new memory that matches any of these is given to no assistant until you keep it.</p>
  {#if loaded.error?.status}<p class="error" role="alert">{loaded.error.message}</p>{/if}
  {#if policy}
    {@render flag('models', 'Everything that assistants store or rewrite')}
    {@render flag('proposed', 'What they propose as a guess')}
    <label>
      By trust
      <select value={policy.trust_below} onchange={(e) => saveNumber('trust_below', e.currentTarget)}>
        {#each ['No rule', ...TRUST.slice(2).map((level) => `Less than ${level.toLowerCase()}`)] as words, place}<option
            value={place + 1}
          >
            {words}
          </option>{/each}
      </select>
    </label>
    {@render list('sources', 'By origin', ['llm_inference', 'external_tool', 'external_api', 'memory_transfer'])}
    {@render list('types', 'By type', ['fact', 'decision', 'preference', 'skill', 'intention', 'observation'])}
    {@render list('clients', 'By assistant', clients)}
    {@render list('spaces', 'By space', seen('space'))}
    <h2>More settings</h2>
    {@render flag('allow_query', 'Let the MemQL of assistants read what waits or is not to be kept')}
    <label>
      Stop asking after
      <input
        type="number"
        min="1"
        max="36500"
        required
        value={policy.days}
        onchange={(e) => saveNumber('days', e.currentTarget)}
      /> days
    </label>
    <p class="none">An expired question approves nothing and removes nothing.</p>
  {/if}
</div>

<style>
  .policy {
    display: grid;
    align-content: start;
    justify-items: start;
    gap: 12px;
    height: 100%;
    padding: 32px max(16px, (100% - 680px) / 2) 80px;
    overflow: auto;
  }
  h2 {
    margin-top: 20px;
    font-size: 17px;
  }
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 22px;
    margin: 6px 0 0;
    padding: 0;
    border: 0;
  }
  legend {
    padding: 0;
    color: var(--soft);
  }
  label {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 28px;
    overflow-wrap: anywhere;
  }
  [type='number'] {
    width: 80px;
  }
</style>

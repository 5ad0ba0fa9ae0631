<!-- @component What an assistant is told when a session starts, and the memories that it is made of. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { go, route } from '../../lib/route.svelte';
  import { askStore, chosen, store, type About } from '../../lib/store.svelte';
  import Line from './Line.svelte';

  const known = load(() => call('browse', { limit: 0 }));
  const assistants = $derived(store.about?.assistants ?? []);
  const selected = $derived(assistants.find(([name]) => name === route.params.assistant) ?? assistants.at(0));
  const assistant = $derived(selected?.[0]);
  const title = $derived(selected?.[1] ?? 'the assistant');
  const briefing = load(async () => {
    const inputs = { assistant, space: chosen('space') };
    const project = chosen('project');
    const wanted = route.params.branch;
    const place = project ? (await askStore<About>('about', { project })).place : undefined;
    const branch = place?.branches.find((name) => name === wanted) ?? place?.branches[0];
    const { text, ids } = await call('briefing', { ...inputs, current_project: place?.current_project, branch });
    return { text, ids: [...new Set(ids)], branch, branches: place?.is_repository ? place.branches : [] };
  });
  /** The chosen value is among them even if it has no memory in use. */
  const optionsOf = (name: string) =>
    new Set([...Object.keys(known.value?.counts?.[name] ?? {}), chosen(name)].filter(Boolean));
  const choose = (name: string, value: string) => go('briefing', '', { ...route.params, [name]: value });
</script>

<header class="top">
  <h1>What every session starts with</h1>
  <p class="lead">Pinned memories, your preferences, the project’s conventions, and where the work stopped.</p>
  <div class="filters">
    <span class="choice on">
      <select
        aria-label="Assistant"
        value={assistant}
        onchange={(event) => choose('assistant', event.currentTarget.value)}
      >
        {#each assistants as [value, label]}<option {value}>{label}</option>{/each}
      </select>
    </span>
    {#each [['space', 'Space', 'Default space'], ['project', 'Project', 'No project']] as [name, label, unset]}
      <span class={['choice', { on: route.params[name] }]}>
        <select
          aria-label={label}
          value={route.params[name] ?? ''}
          onchange={(event) => choose(name, event.currentTarget.value)}
        >
          <option value="">{unset}</option>
          {#each optionsOf(name) as value}<option>{value}</option>{/each}
        </select>
      </span>
    {/each}
    {#if briefing.value?.branches.length}
      <span class="choice on">
        <select
          aria-label="Branch"
          value={briefing.value.branch}
          onchange={(event) => choose('branch', event.currentTarget.value)}
        >
          {#each briefing.value.branches as name (name)}<option>{name}</option>{/each}
        </select>
      </span>
    {/if}
    {#if store.about?.writes}<button onclick={() => (store.dialog = 'pin')}>New line</button>{/if}
  </div>
  {#if briefing.error?.status}<p class="error" role="alert">{briefing.error.message}</p>{/if}
</header>

{#if briefing.value}
  <div class="briefing">
    {#if briefing.value.ids.length}
      <ul aria-label="The briefing’s memories">
        {#each briefing.value.ids as id (id)}<Line {id} />{/each}
      </ul>
    {:else}
      <div class="empty">
        <h2>The briefing has no memories</h2>
        <p>Write a line, or pin a memory, and assistants are told it before you say anything.</p>
        <p>Instruction files that {title} loads itself are not sent again.</p>
      </div>
    {/if}
    <!-- Without memories, the hook still gives its notices and its request to store rules. -->
    {#if briefing.value.text}
      <section>
        <h2>As {title} reads it</h2>
        <pre class="note">{briefing.value.text}</pre>
      </section>
    {/if}
  </div>
{:else if !briefing.error}<Loading />{/if}

<style>
  .briefing {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(420px, 100%), 1fr));
    gap: 20px 32px;
    padding: 4px 24px 64px;
  }
  section h2 {
    margin-bottom: 6px;
    font-size: 13px;
    font-weight: 650;
  }
  pre {
    font: 12px/1.6 var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  @media (max-width: 720px) {
    .briefing {
      padding-inline: 16px;
    }
  }
</style>

<!-- @component What an assistant is told when a session starts, and the memories that it is made of. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { go, route } from '../../lib/route.svelte';
  import { chosen, store } from '../../lib/store.svelte';
  import Line from './Line.svelte';

  const known = load(() => call('browse', { limit: 0 }));
  const assistants = $derived(store.about?.assistants ?? []);
  const selected = $derived(assistants.find(([name]) => name === route.params.assistant) ?? assistants.at(0));
  const assistant = $derived(selected?.[0]);
  const title = $derived(selected?.[1] ?? 'the assistant');
  const briefing = load(() =>
    call('briefing', { assistant, space: chosen('space'), current_project: chosen('project') }),
  );
</script>

<header class="top">
  <h1>What every session starts with</h1>
  <p class="lead">Pinned memories, your preferences, the project’s conventions, and where the work stopped.</p>
  <div class="filters">
    <span class="choice on">
      <select
        aria-label="Assistant"
        value={assistant}
        onchange={(event) => go('briefing', '', { ...route.params, assistant: event.currentTarget.value })}
      >
        {#each assistants as [value, label]}<option {value}>{label}</option>{/each}
      </select>
    </span>
    {#each [['space', 'Space', 'Default space'], ['project', 'Project', 'No project']] as [name, label, unset]}
      <span class={['choice', { on: route.params[name] }]}>
        <select
          aria-label={label}
          value={route.params[name] ?? ''}
          onchange={(event) => go('briefing', '', { ...route.params, [name]: event.currentTarget.value })}
        >
          <option value="">{unset}</option>
          {#each Object.keys(known.value?.counts?.[name] ?? {}).filter(Boolean) as value}<option>{value}</option>{/each}
        </select>
      </span>
    {/each}
    {#if store.about?.writes}<button onclick={() => (store.dialog = 'pin')}>New line</button>{/if}
  </div>
  {#if briefing.error?.status}<p class="error" role="alert">{briefing.error.message}</p>{/if}
</header>

{#if briefing.value?.ids?.length}
  <div class="briefing">
    <ul aria-label="The briefing’s memories">
      {#each briefing.value.ids ?? [] as id (id)}<Line {id} />{/each}
    </ul>
    <section>
      <h2>As {title} reads it</h2>
      <pre class="note">{briefing.value.text}</pre>
    </section>
  </div>
{:else if briefing.value}
  <div class="empty">
    <h2>The briefing is empty</h2>
    <p>Write a line, or pin a memory, and assistants are told it before you say anything.</p>
    <p>Instruction files that {title} loads itself are not sent again.</p>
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

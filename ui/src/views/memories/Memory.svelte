<!-- @component One memory: its text, what can be done with it, and the evidence around it. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import Speaker from '../../lib/Speaker.svelte';
  import { call } from '../../lib/api';
  import Icon from '../../lib/Icon.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Query from '../../lib/Query.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { exact, moment } from '../../lib/words';
  import Life from '../lifecycle/Life.svelte';
  import Provenance from '../provenance/Provenance.svelte';
  import Conversation from './Conversation.svelte';
  import Cues from './Cues.svelte';
  import { drafts } from './drafts.svelte';
  import Editor from './Editor.svelte';
  import { askToErase } from './erasing.svelte';
  import Given from './Given.svelte';
  import History from './History.svelte';
  import {
    archive,
    hide,
    isCurrent,
    moveTo,
    retract,
    revive,
    setPersonal,
    sourceWords,
    stateWords,
    toggleLock,
    togglePin,
    TRUST,
    who,
    ownText,
  } from './memory';
  import type { Listed } from './memory';
  import Neighbours from './Neighbours.svelte';
  import ProjectForm from './ProjectForm.svelte';
  import Trust from './Trust.svelte';
  import Wordings from './Wordings.svelte';

  interface Props {
    id: string;
    /** What the list knows, which is shown until the rest arrives. */
    row?: Listed;
    place: string;
    move: (by: 1 | -1) => void;
    close: () => void;
  }
  let { id, row, place, move, close }: Props = $props();

  const inspected = load(() => call('inspect', { id }));
  const found = $derived(inspected.value);
  const memory = $derived(found?.memory ?? row);
  const text = $derived(found?.text ?? row?.content ?? '');
  const details = $derived(found?.details ?? {});
  const rival = $derived(found?.neighbours?.find((one) => one.relation === 'contradicts' && isCurrent(one.memory)));
  const draft = $derived(drafts[id]);
  let wantsEdit = $state(false);
  let isMoving = $state(false);
  let body: HTMLElement;

  $effect(() => {
    if (!draft) body.focus({ preventScroll: true });
  });
  $effect(() => {
    if (!wantsEdit || !found || inspected.loading) return;
    const base = { text, object: details.object };
    drafts[id] ??= { base, ...base, reason: '' };
    wantsEdit = false;
  });

  const edit = () => (wantsEdit = true);
  const wrong = () => memory && (memory.status === 'retracted' ? revive : retract)([memory]);
  const away = () =>
    memory && memory.status !== 'retracted' && (memory.status === 'archived' ? revive : archive)([memory]);
  const erase = () => askToErase({ ids: [id] }, close);
  const pin = () => memory && togglePin([memory]);
  const lock = () => memory && toggleLock([memory]);

  keys('The open memory', () => ({
    e: ['Change the text', edit],
    w: ['Mark as wrong', wrong],
    a: ['Put away', away],
    p: ['Pin', pin],
    l: ['Lock against assistants', lock],
  }));
</script>

<article aria-label="One memory">
  <header>
    <button class="quiet only" aria-label="Close" title="Close (Esc)" onclick={close}><Icon name="close" /></button>
    <button class="quiet only" aria-label="Previous memory" title="Previous (K)" onclick={() => move(-1)}>
      <Icon name="up" />
    </button>
    <button class="quiet only" aria-label="Next memory" title="Next (J)" onclick={() => move(1)}>
      <Icon name="down" />
    </button>
    <small class="space">{place}</small>
    {#if found}<Query text={found.memql} />{/if}
  </header>

  <div class="body" bind:this={body} tabindex="-1">
    {#if inspected.error && (!memory || (inspected.error.status && !draft))}
      <div class="empty">
        <h1>This memory cannot be shown</h1>
        <p>{inspected.error.message}</p>
      </div>
    {:else if memory}
      <h1 class="hidden">One memory</h1>
      {#if memory.status === 'pending'}
        <p class="note waiting">
          No assistant is given this until you keep it. <a href={address('review', id)}><b>Decide on it</b></a>
        </p>
      {:else if !isCurrent(memory)}
        <p class="note">
          <b>{stateWords(memory)}.</b> Assistants are not given this any more.
          {#if details.ended_by}<a href={address('memories', details.ended_by, route.params)}>Another memory</a> took its
            place.{/if}
          <button class="link" onclick={() => revive([memory])}>Bring it back</button>
        </p>
      {:else if rival && (memory.status === 'conflict' || rival.memory.status === 'conflict')}
        <p class="note waiting">
          Another memory says something else: <Speaker name={rival.memory.speaker} /><q dir="auto">
            {rival.memory.content}
          </q>
          <a href={address('review', id)}><b>Which one is true?</b></a>
        </p>
      {:else if memory.status === 'proposed'}
        <p class="note waiting">This is a proposal. <a href={address('review', id)}><b>Decide on it</b></a></p>
      {/if}

      {#if draft && found}
        <Editor {found} bind:draft={drafts[id]} />
      {:else}
        <p class={['text', { long: text.length >= 300, wrong: memory.status === 'retracted' }]}>
          <Caption heading={memory.heading} /><Speaker name={memory.speaker} /><Stored
            text={ownText({ ...memory, content: text })}
            limit={1000}
          />
        </p>
      {/if}
      <p class="lead">
        {#if details.distilled && memory.source === 'human_curation'}
          You corrected it after your language model had distilled it. Its trust is at most that of its messages.
        {:else if details.distilled}Your language model distilled it from the messages that it rests on.
        {:else}{sourceWords(memory.source, memory.speaker)[1]} <bdi>{who(memory.client)}</bdi> stored it.{/if}
        {#if details.received_from}It came from the machine <bdi>{details.received_from}</bdi>.{/if}
        {#if details.valid_to}Valid until {exact(details.valid_to)}.{/if}
      </p>
      <p class="line">
        <span class="trust">
          <Trust level={memory.trust} /> <span aria-hidden="true">{TRUST[memory.trust]}</span>
          {#if memory.at}· said {moment(memory.at)}{/if}
        </span>
        {#if memory.space}<a class="chip" href={address('memories', '', { space: memory.space })}>
            Space <bdi>{memory.space}</bdi>
          </a>{/if}
        {#if memory.project}<a class="chip" href={address('memories', '', { project: memory.project })}>
            Project <bdi>{memory.project}</bdi>
          </a>{/if}
        {#each found?.about ?? [] as about}<a class="chip" dir="auto" href={address('memories', '', { about })}>
            {about}
          </a>{/each}
      </p>

      {#if found && !draft}{#key id}<Cues {memory} cues={details.cues} />{/key}{/if}

      {#if !draft}
        <p class="line actions">
          <button onclick={edit}><Icon name="edit" /> Change <kbd>E</kbd></button>
          <button onclick={wrong} aria-pressed={memory.status === 'retracted' && !memory.hidden}>
            <Icon name="wrong" /> Wrong <kbd>W</kbd>
          </button>
          <button onclick={away} aria-pressed={memory.status === 'archived'} disabled={memory.status === 'retracted'}>
            <Icon name="away" /> Put away <kbd>A</kbd>
          </button>
          <button onclick={pin} aria-pressed={memory.pinned} title="Include it in every context">
            <Icon name="pin" />
            {memory.pinned ? 'Pinned' : 'Pin'} <kbd>P</kbd>
          </button>
          <button onclick={lock} aria-pressed={memory.locked} title="Keep assistants from changing it">
            <Icon name="lock" />
            {memory.locked ? 'Locked' : 'Lock'} <kbd>L</kbd>
          </button>
          <button
            onclick={() => setPersonal(memory, !details.personal)}
            aria-pressed={!!details.personal}
            title="Keep it out of the briefing in git repositories, unless it is pinned"
          >
            Personal
          </button>
          <button
            onclick={() => (memory.hidden ? revive : hide)([memory])}
            aria-pressed={!!memory.hidden}
            title="Hide it from every assistant, and bring no earlier value back"
          >
            Do not keep
          </button>
          <button onclick={() => (isMoving = !isMoving)} aria-pressed={isMoving} title="Move it to a project">
            Move…
          </button>
          <button onclick={erase} title="Remove it from the store and its history">Erase…</button>
        </p>
        {#if isMoving}
          <ProjectForm
            label="To the project"
            action="Move"
            value={memory.project}
            mayBeNone
            submit={async (name) => (isMoving = !(await moveTo([memory], name)))}
            cancel={() => (isMoving = false)}
          />
        {/if}
      {/if}

      {#if found}
        <Provenance {id} space={memory.space} isCurrent={isCurrent(memory)} />
        {#if found.session || !details.distilled}
          <h2>Where it comes from</h2>
          <Conversation {found} />
        {/if}
        {#if found.wordings}
          <h2>Other wordings</h2>
          <Wordings {id} wordings={found.wordings} />
        {/if}
        <h2>Who was given it</h2>
        <Given {id} />
        <Life {id} isCurrent={isCurrent(memory)} />
        <h2>How it changed</h2>
        <History {id} fingerprint={JSON.stringify([memory, details, text.length])} />
        {#if found.neighbours}
          <h2>Close to it</h2>
          <Neighbours neighbours={found.neighbours} />
        {/if}
      {/if}
    {/if}
  </div>
</article>

<style>
  article {
    display: flex;
    flex-direction: column;
  }
  header {
    display: flex;
    gap: 4px;
    align-items: center;
    padding: 8px 12px;
    border-bottom: 1px solid var(--line);
  }
  .body {
    position: relative;
    flex: 1;
    overflow: auto;
    padding: 28px max(32px, 50% - 350px) 96px;
    outline: none;
    overflow-wrap: anywhere;
  }
  .text {
    margin-bottom: 10px;
    font-size: 24px;
    line-height: 1.35;
    letter-spacing: -0.01em;
  }
  .text :global(.said) {
    display: block;
  }
  .long {
    font-size: 16px;
    line-height: 1.6;
    letter-spacing: 0;
  }
  .wrong {
    color: var(--faint);
    text-decoration: line-through 1px;
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
    min-height: 28px;
    margin-top: 8px;
  }
  .trust {
    margin-right: 6px;
    font-size: 13px;
    color: var(--soft);
  }
  .actions {
    margin-top: 18px;
  }
  h2 {
    margin: 32px 0 10px;
    font-size: 13px;
    font-weight: 650;
  }
  @media (max-width: 720px) {
    .body {
      padding: 20px 16px 96px;
    }
    .text:not(.long) {
      font-size: 21px;
    }
  }
</style>

<!-- @component One memory: its text, what can be done with it, and the evidence around it. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import { call } from '../../lib/api';
  import { storedBy } from '../../lib/captions';
  import { say } from '../../lib/changes.svelte';
  import Icon from '../../lib/Icon.svelte';
  import { keys, muteKeysUntil, type Bindings } from '../../lib/keys.svelte';
  import { load, whenLoaded } from '../../lib/load.svelte';
  import Located from '../../lib/Located.svelte';
  import More from '../../lib/More.svelte';
  import Query from '../../lib/Query.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { exact } from '../../lib/words';
  import Life from '../lifecycle/Life.svelte';
  import Provenance from '../provenance/Provenance.svelte';
  import { moveTo, remove, revive, setPersonal, toggleLock, togglePin } from './actions';
  import Conversation from './Conversation.svelte';
  import Cues from './Cues.svelte';
  import { beginDraft, drafts } from './drafts.svelte';
  import Editor from './Editor.svelte';
  import { erasing } from './erasing.svelte';

  import Given from './Given.svelte';
  import History from './History.svelte';
  import { isCurrent, isRemoved, ownText, sourceWords, stateWords, TRUST, type Listed } from './memory';
  import Neighbours from './Neighbours.svelte';
  import ProjectForm from './ProjectForm.svelte';
  import { askToRemove } from './removing.svelte';
  import Trust from './Trust.svelte';
  import Wordings from './Wordings.svelte';

  interface Props {
    id: string;
    /** What the list knows, which is shown until the rest arrives. */
    row?: Listed;
    place: string;
    move: (by: 1 | -1) => void;
    close: () => void;
    /** Whether some memories are ticked. The keys that change memories are then theirs. */
    hasSelection: boolean;
  }
  let { id, row, place, move, close, hasSelection }: Props = $props();

  const inspected = load(() => call('inspect', { id }));
  const found = $derived(inspected.value);
  const memory = $derived(found?.memory ?? row);
  const text = $derived(found?.text ?? row?.content ?? '');
  const own = $derived(ownText({ content: text, heading: memory?.heading }));
  const details = $derived(found?.details ?? {});
  const rival = $derived(found?.neighbours?.find((one) => one.relation === 'contradicts' && isCurrent(one.memory)));
  const repeated = $derived(found?.neighbours?.find((one) => one.relation === 'repeats' && !one.incoming));
  const draft = $derived(drafts[id]);
  let wantsEdit = $state(false);
  let isMoving = $state(false);
  let isLifeOpen = $state(false);
  let cues = $state<Cues>();
  let body: HTMLElement;

  $effect(() => {
    if (!draft) body.focus({ preventScroll: true });
  });
  $effect(() => {
    if (!wantsEdit || !found || inspected.loading) return;
    beginDraft(found);
    wantsEdit = false;
  });

  function edit() {
    if (memory && isRemoved(memory))
      say('Only a memory in use can be corrected.', ['Revive it', () => revive([memory])]);
    else {
      wantsEdit = true;
      muteKeysUntil(whenLoaded());
    }
  }
  const askWhy = () => memory && askToRemove([memory], () => erasing.selected && close());
  /** The key of a reason removes at once, and revives what was removed for that reason. */
  const toggle = (mode: 'retract' | 'archive', status: string) =>
    memory && (memory.status === status ? revive([memory]) : remove([memory], mode));
  const pin = () => memory && togglePin([memory]);
  const lock = () => memory && toggleLock([memory]);

  keys('The open memory', () => ({ e: ['Correct', edit], ...(!hasSelection && changingKeys) }));
  const changingKeys: Bindings = {
    'r Delete': ['Remove', askWhy],
    w: ['Remove as wrong', () => toggle('retract', 'retracted')],
    a: ['Remove as outdated', () => !memory?.hidden && memory?.status !== 'retracted' && toggle('archive', 'archived')],
    p: ['Pin', pin],
    l: ['Lock against changes', lock],
  };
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
    {#if memory && !draft}
      {#if isRemoved(memory)}<button onclick={() => revive([memory])}><Icon name="undo" /> Revive</button>
      {:else}<button onclick={edit}><Icon name="edit" /> Correct <kbd>E</kbd></button>{/if}
      <button onclick={askWhy}>
        <Icon name="remove" /> Remove {#if !hasSelection}<kbd>R</kbd>{/if}
      </button>
      <More
        actions={[
          [memory.pinned ? 'Unpin' : 'Pin to every session', pin, hasSelection ? undefined : 'P'],
          [memory.locked ? 'Unlock' : 'Lock against changes', lock, hasSelection ? undefined : 'L'],
          [
            details.personal ? 'Mark as not personal' : 'Mark as personal',
            () => setPersonal(memory, !details.personal),
          ],
          ['Move to a project…', () => (isMoving = true)],
          isCurrent(memory) && ['Words to find it by…', () => cues?.edit()],
          isCurrent(memory) && ['Expiry and hold…', () => (isLifeOpen = true)],
        ]}
      />
    {/if}
    <Query text={found?.memql} of="memory" />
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
        </p>
      {:else if repeated}
        <p class="note">
          <b>This repeats what was taken back</b> of
          <a href={address('memories', repeated.memory.id, route.params)}>another memory</a>. Assistants are not given
          it without that change.
        </p>
      {:else if rival && (memory.status === 'conflict' || rival.memory.status === 'conflict')}
        <p class="note waiting">
          Another memory says something else: <q>
            <Stored text={rival.memory.content} />
          </q>
          <a href={address('review', id)}><b>Which one is true?</b></a>
          <Caption id={rival.memory.id} />
        </p>
      {:else if memory.status === 'proposed'}
        <p class="note waiting">This is a proposal. <a href={address('review', id)}><b>Decide on it</b></a></p>
      {/if}

      {#if draft && found}
        <Editor {found} bind:draft={drafts[id]} />
      {:else}
        <div class={['text', { long: own.length >= 160 || own.includes('\n'), wrong: memory.status === 'retracted' }]}>
          <Caption {id} whole />
          <Stored text={own} limit={4000} search={route.params.q} blocks />
        </div>
      {/if}
      <p class="lead">
        {#if details.distilled && memory.source === 'human_curation'}
          You corrected it after your language model had distilled it. Its trust is at most that of its messages.
        {:else if details.distilled}Your language model distilled it from the messages that it rests on.
        {:else}{sourceWords(memory)[1]}
          {#if storedBy(memory)}<bdi>{storedBy(memory)}</bdi> stored it.{/if}{/if}
        {#if found?.location}It is from <Located location={found.location} />.{/if}
        {#if details.model}The model <bdi>{details.model}</bdi> wrote it.{/if}
        {#if details.received_from}It came from the machine <bdi>{details.received_from}</bdi>.{/if}
        {#if details.valid_to}Valid until {exact(details.valid_to)}.{/if}
      </p>
      <p class="line">
        <span class="trust">
          <Trust level={memory.trust} /> <span aria-hidden="true">{TRUST[memory.trust]}</span>
        </span>
        {#if memory.pinned}<span class="tag" title="Every session starts with it.">Pinned</span>{/if}
        {#if memory.locked}<span class="tag" title="It cannot be replaced or removed.">Locked</span>{/if}
        {#if details.personal}<span
            class="tag"
            title="Unless it is pinned, briefings in git repositories leave it out."
          >
            Personal
          </span>{/if}
        {#if memory.space}<a class="chip" href={address('memories', '', { space: memory.space })}>
            Space <bdi>{memory.space}</bdi>
          </a>{/if}
        {#if memory.project}<a class="chip" href={address('memories', '', { project: memory.project })}>
            Project <bdi title={memory.project}>{memory.project.split(/[/\\]/).at(-1)}</bdi>
          </a>{/if}
        {#each found?.about?.filter((name) => name !== 'captured') ?? [] as about}<a
            class="chip"
            dir="auto"
            href={address('memories', '', { about })}
          >
            {about}
          </a>{/each}
      </p>

      {#if found && !draft}{#key id}<Cues bind:this={cues} {memory} cues={details.cues} />{/key}{/if}

      {#if isMoving && !draft}
        <ProjectForm
          label="To the project"
          action="Move"
          value={memory.project}
          mayBeNone
          submit={async (name) => (isMoving = !(await moveTo([memory], name)))}
          cancel={() => (isMoving = false)}
        />
      {/if}

      {#if found}
        <Life {id} isCurrent={isCurrent(memory)} isOpen={isLifeOpen} />
        <Provenance {id} space={memory.space} isCurrent={isCurrent(memory)} />
        {#if found.session || (found.conversation?.length ?? 0) > 1}
          <h2>Where it comes from</h2>
          <Conversation {found} />
        {/if}
        {#if found.wordings}
          <h2>Other wordings</h2>
          <Wordings {memory} wordings={found.wordings} />
        {/if}
        <h2>Who was given it</h2>
        <Given {id} />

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
  header small {
    white-space: nowrap;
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
    margin-bottom: 16px;
    font-size: 24px;
    line-height: 1.35;
    letter-spacing: -0.01em;
  }

  .text :global(small:first-child) {
    margin-bottom: 6px;
  }
  .long {
    font-size: 17px;
    line-height: 1.55;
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

  h2 {
    margin: 32px 0 10px;
    font-size: 13px;
    font-weight: 650;
  }
  @media (max-width: 720px) {
    header small {
      visibility: hidden;
      width: 0;
    }
    .body {
      padding: 20px 16px 96px;
    }
    .text:not(.long) {
      font-size: 21px;
    }
  }
</style>

<!-- @component A memory's changes, newest first: who, when, why, and the difference. -->
<script lang="ts">
  import { call, type Answer, type Item } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { change } from '../../lib/changes.svelte';
  import Diff from '../../lib/Diff.svelte';
  import { load } from '../../lib/load.svelte';
  import { count, exact, moment } from '../../lib/words';
  import { sourceWords, TRUST } from './memory';

  type Values = Record<string, string | undefined>;
  type Revision = Item<History['revisions']>;
  type History = Answer<'history'>;

  const STATUSES: Values = {
    archived: 'removed it as outdated',
    retracted: 'removed it as wrong',
    hidden: 'removed it as not to be kept',
    ended: 'replaced it',
    conflict: 'contradicted it',
    active: 'put it into use',
  };
  /** The fields that a person can set, and whose changes `deed` does not tell. All others are bookkeeping. */
  const FIELDS = {
    type: 'kind',
    speaker: 'speaker',
    role: 'role',
    at: 'said',
    importance: 'importance',
    confidence: 'confidence',
    source: 'origin',
    trust: 'trust',
    object: 'value',
    valid_from: 'valid from',
    valid_to: 'valid until',
    review_by: 'due for review',
    personal: 'personal',
    project: 'project',
    space: 'space',
    cues: 'cues',
    metadata: 'own fields',
  };

  let { id, fingerprint }: { id: string; fingerprint: string } = $props();
  let limit = $state(10);
  // Reading the log is costly, so the answer is reused until this memory changes.
  let kept: { key: string; answer: History } | undefined;
  const history = load(async () => {
    const key = `${limit} ${fingerprint}`;
    if (kept?.key !== key) kept = { key, answer: await call('history', { id, limit }) };
    return kept.answer;
  });

  const undo = ({ transaction: number }: Revision) =>
    change('undo', { number }, ({ ids = [] }) => `Took back a change of ${count(ids.length, 'memory', 'memories')}.`);

  function deed({ change, tool, before = {}, after = {} }: Revision): string {
    if (change === 'created') return 'stored it';
    if (tool === 'memory.merge') return 'merged it with another';
    if (tool === 'memory.markChecked') return 'checked it against its evidence';
    if (tool === 'memory.move' || tool === 'memory.renameProject') return 'moved it';
    if (tool === 'memory.hold') return after.held ? 'put it on hold' : 'released the hold';
    const flags = ['pinned', 'locked'].filter((flag) => !before[flag] !== !after[flag]);
    const deeds = [
      tool?.startsWith('memory.undo') && 'undid a change',
      STATUSES[after.status ?? ''],
      ...flags.map((flag) => `${after[flag] ? '' : 'un'}${flag} it`),
    ];
    return (
      deeds.filter(Boolean).join(' and ') || (after.reviewed || after.reviewed_earlier ? 'reviewed it' : 'corrected it')
    );
  }

  function shown(name: string, value?: string | number | boolean): string {
    if (name === 'personal') return value ? 'yes' : 'no';
    if (value === undefined) return 'none';
    if (name === 'source') return sourceWords({ source: `${value}` })[0];
    if (name === 'trust') return TRUST[+value] ?? `${value}`;
    return /^\d{4}-\d\d-\d\dT/.test(`${value}`) ? exact(`${value}`) : `${value}`;
  }
</script>

{#if history.value}
  <ol>
    {#each history.value.revisions as revision, place}
      {const { before = {}, after = {}, at, reason } = $derived(revision)}
      <li>
        <p class="step">
          {#if revision.change === 'kept'}Earlier changes are no longer kept.
          {:else}
            <b><bdi>{who(revision.client)}</bdi></b>
            {deed(revision)} <time datetime={at} title={exact(at)}>{moment(at)}</time>
            {#if reason}· <bdi>{reason}</bdi>{/if}
          {/if}
          {#if place === 0 && revision.change === 'changed'}
            · <button class="link" onclick={() => undo(revision)}>Undo</button>
          {/if}
        </p>
        {#if after.content && history.value.total > 1}<p class="text">
            <Diff before={before.content ?? after.content} after={after.content} />
          </p>{/if}
        {#if revision.change === 'changed'}
          {#each Object.entries(FIELDS).filter(([name]) => name in before || name in after) as [name, label]}
            <p>
              <small>
                {label}: <bdi>{shown(name, before[name])}</bdi> → <bdi>{shown(name, after[name])}</bdi>
              </small>
            </p>
          {/each}
        {/if}
      </li>
    {/each}
  </ol>
  {#if history.value.total > limit}<button onclick={() => (limit *= 4)}>Earlier changes</button>{/if}
{:else}
  <p class="none">{history.error?.message ?? 'Reading…'}</p>
{/if}

<style>
  li {
    position: relative;
    padding: 0 0 14px 20px;
  }
  li::before {
    content: '';
    position: absolute;
    left: 0;
    top: 6px;
    width: 7px;
    height: 7px;
    border-radius: 50%;
    background: var(--edge);
  }
  li:not(:last-child)::after {
    content: '';
    position: absolute;
    inset: 17px auto -2px 3px;
    border-left: 1px solid var(--line);
  }
  .step {
    font-size: 13px;
    color: var(--soft);
  }
  b {
    font-weight: 550;
    color: var(--ink);
  }
  .text {
    font-size: 15px;
  }
</style>

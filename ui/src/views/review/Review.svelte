<!-- @component What waits for a decision, one case at a time. -->
<script lang="ts">
  import Loading from '../../lib/Loading.svelte';
  import Caption from '../../lib/Caption.svelte';
  import { untrack } from 'svelte';
  import Query from '../../lib/Query.svelte';
  import { call } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import { address, go, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { count } from '../../lib/words';
  import { drawn, offerRelease, ofOne } from '../memories/actions';
  import { ownText, type Listed } from '../memories/memory';
  import Policy from './Policy.svelte';
  import Question from './Question.svelte';
  import Retention from './Retention.svelte';
  import { DONE, KINDS, newer, type Case, type Review } from './cases';

  const expired = $derived(!!route.params.expired);
  const review = load(() => call('review', { expired, including: untrack(() => route.id) }) as Promise<Review>);
  const cases = $derived(review.value?.cases ?? []);
  /** Where the shown case was. When it leaves the queue, the next one takes its place. */
  let lastPlace = 0;
  const current = $derived(
    cases.find(({ memories }) => memories.some(({ id }) => id === route.id)) ?? cases.at(lastPlace) ?? cases.at(0),
  );
  const hasNew = $derived(cases.some(({ kind }) => kind === 'new' || kind === 'changed'));
  /** The cases decided here. One that returns was undone. */
  const decided = new Set<string>();

  const show = (one?: Case) => one && route.view === 'review' && go('review', newer(one).id, route.params, true);
  const beside = (step: number) => current && cases.at((cases.indexOf(current) + step) % cases.length);

  // The address names the shown case, so that one that arrives does not take its place just before a key is pressed.
  $effect(() => {
    const undone = cases.find((one) => decided.delete(newer(one).id));
    untrack(() => show(undone ?? current));
  });
  $effect(() => {
    if (current) lastPlace = cases.indexOf(current);
  });
  $effect(() => {
    if (!route.id && !review.loading) show(current);
  });

  /** The next case is shown only once the queue has been read again, so a second decision meanwhile is for this one. */
  async function decide(verdict: keyof typeof DONE, memories: Listed[]) {
    const { id } = newer(current!);
    if (decided.has(id)) return;
    const inputs = { ...drawn(memories), verdict, reason: `${DONE[verdict]} in the review` };
    if (await change('decide', inputs, ofOne(DONE[verdict], memories[0]), offerRelease(memories))) decided.add(id);
  }

  function keepAll() {
    if (!hasNew || route.params.policy || route.params.retention) return;
    const inputs = { newest: review.value?.newest, reason: 'Kept all new memories' };
    change('keepAll', inputs, ({ kept = 0 }) => `Kept ${count(kept, 'new memory', 'new memories')}.`);
  }

  keys('Review', () => ({
    'j ArrowDown': ['Next', () => show(beside(1))],
    'k ArrowUp': ['Previous', () => show(beside(-1))],
    m: ['Keep all new memories', keepAll],
  }));
</script>

{#snippet links()}
  <p class="links">
    <a href={address('review', '', { policy: 1 })}>What needs approval</a>
    <a href={address('review', '', { retention: 1 })}>How long memories are kept</a>
    {#if expired}<a href={address('review')}>Current questions</a>
    {:else if review.value?.expired}<a href={address('review', '', { expired: 1 })}>
        {review.value.expired} expired
      </a>{/if}
  </p>
{/snippet}

{#if review.error?.status}<p class="error" role="alert">{review.error.message}</p>{/if}
{#if route.params.policy}
  <Policy />
{:else if route.params.retention}
  <Retention />
{:else if review.value && current}
  <div class="review">
    <header class="top">
      <h1>Review</h1>
      <p class="lead">{count(review.value.total || cases.length, 'memory waits', 'memories wait')} for you</p>
      {@render links()}
    </header>
    <section aria-label="The question" aria-live="polite">
      {#key current.kind === 'hidden' || current.memories.length}<Question
          {...current}
          {decide}
          skip={() => show(beside(1))}
        />{/key}
    </section>
    <ol aria-label="The next questions">
      {#each cases as one (newer(one).id)}
        <li>
          <a href={address('review', newer(one).id, route.params)} aria-current={one === current}>
            <small>{KINDS[one.kind].label}</small>
            <Caption id={newer(one).id} />
            <span class="clamp"><Stored text={ownText(newer(one))} /></span>
          </a>
        </li>
      {/each}
    </ol>
    <footer>
      <button disabled={!hasNew} onclick={keepAll}><kbd>M</kbd> Keep all new ones</button>
      <Query text={review.value.memql} />
    </footer>
  </div>
{:else if review.value}
  <div class="empty">
    <h1>Nothing waits for you</h1>
    <p>What assistants store or propose appears here, and so do memories that repeat or contradict each other.</p>
    <a class="button main" href={address('memories')}>See all memories</a>
    {@render links()}
    <Query text={review.value.memql} />
  </div>
{:else if !review.error}<Loading />
{/if}

<style>
  .review {
    display: grid;
    grid-template: auto minmax(0, 1fr) auto / 288px minmax(0, 1fr);
    height: 100%;
  }
  section {
    grid-area: 1 / 2 / 4;
    padding: 9vh max(32px, (100% - 860px) / 2) 80px;
    border-left: 1px solid var(--line);
    overflow: auto;
  }
  .links {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 14px;
    margin-top: 6px;
  }
  ol {
    padding: 12px;
    overflow: auto;
  }
  li a {
    display: block;
    padding: 8px 12px;
    border-radius: 6px;
    text-decoration: none;
  }
  li a:hover,
  li a[aria-current='true'] {
    background: var(--current);
  }

  footer {
    display: flex;
    justify-content: space-between;
    padding: 12px 16px;
  }
  @media (max-width: 900px) {
    .review {
      display: block;
    }
    header {
      display: flex;
      flex-wrap: wrap;
      align-items: baseline;
      gap: 10px;
      padding-left: 16px;
    }
    header h1 {
      font-size: 14px;
    }
    section {
      padding: 12px 16px 20px;
      border-left: 0;
      border-bottom: 1px solid var(--line);
    }
    ol {
      padding-inline: 4px;
    }
  }
</style>

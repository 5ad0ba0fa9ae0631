<!-- @component One session in the order of time: each occasion, and the memories that the assistant was given. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import Icon from '../../lib/Icon.svelte';
  import { keys } from '../../lib/keys.svelte';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address } from '../../lib/route.svelte';
  import { count, moment } from '../../lib/words';
  import Occasion from './Occasion.svelte';
  import { amountOf, placeOf, type Summary } from './sessions';
  import { stepping } from './stepping';

  const PAGE = 25;
  /** `number` is that of any of its questions. `summary` is missing if the list does not reach back to it. */
  let { number, summary }: { number: number; summary?: Summary } = $props();
  let limit = $state(PAGE);
  const read = load(() => call('questions', { session_of: number, limit: limit + 1 }), 'activity');
  const questions = $derived(read.value?.questions ?? []);

  /** Press a button of the memory that has the focus, or else the pointer, or else of the first one. */
  function press(name: string) {
    const memory = ['.given:focus-within', '.given:hover', '.given'].map((it) => document.querySelector(it));
    memory.find(Boolean)?.querySelector<HTMLElement>(`button[name=${name}]`)?.click();
  }
  keys('What was given', () => ({
    ...stepping('main .given'),
    e: ['Correct', () => press('correct')],
    'r Delete': ['Remove', () => press('remove')],
  }));
</script>

<article aria-label="One session">
  <a class="back" href={address('activity')}><Icon name="back" /> All sessions</a>
  {#if summary}
    <h2 class="title"><bdi>{placeOf(summary)}</bdi></h2>
    <p class="lead">
      Began {moment(summary.first)}, and was given {amountOf(summary)}.
      {#if summary.changed}
        {count(summary.changed, 'has', 'have')} been corrected, replaced or removed since.
      {/if}
    </p>
  {/if}
  {#if read.error}<p class="error" role="alert">{read.error.message}</p>{/if}
  {#if questions.length > limit}<button onclick={() => (limit *= 4)}>Earlier in this session</button>{/if}
  {#each questions.slice(0, limit).reverse() as question (question.number)}
    <Occasion {question} />
  {:else}
    {#if read.value}<p class="none">This session is no longer in the query log.</p>{:else if !read.error}<Loading
      />{/if}
  {/each}
  {#if questions.some(({ operation }) => operation === 'briefing' || operation === 'remind')}
    <p class="end"><small>Prompts for which nothing was given are not recorded.</small></p>
  {/if}
</article>

<style>
  article {
    position: relative;
    overflow: auto;
    padding: 22px 32px 40px;
    overflow-wrap: anywhere;
  }
  .lead {
    margin: 4px 0 12px;
  }
  .end {
    margin-top: 24px;
  }
  .back {
    display: none;
  }
  @media (max-width: 900px) {
    article {
      padding: 12px 16px 32px;
    }
    .back {
      display: inline-block;
      padding: 4px 0 10px;
      color: var(--soft);
      text-decoration: none;
    }
  }
</style>

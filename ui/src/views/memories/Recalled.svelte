<!-- @component What `recall` gives an assistant for the search, in its order and with its reasons. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Loading from '../../lib/Loading.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Caption from '../../lib/Caption.svelte';
  import { chosen } from '../../lib/store.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { ownText } from './memory';

  /** `ids` tells the page which memories are listed, in their order. */
  let { ids = $bindable() }: { ids: string[] } = $props();

  const FIT_MIN = 0.3;
  const FIT_STRONG = 0.55;
  const recalled = load(() =>
    call('recall', {
      question: route.params.q,
      space: chosen('space'),
      speaker: chosen('speaker') || undefined,
      current_project: chosen('project') || undefined,
    }),
  );
  const found = $derived(recalled.value?.memories ?? []);
  const inSections = $derived(new Set(found.flatMap(({ section }) => section?.items ?? []).map(({ id }) => id)));
  const given = $derived(found.filter(({ id, section }) => section || !inSections.has(id)));

  $effect(() => {
    ids = given.flatMap(({ id, section }) => section?.items?.map((item) => item.id) ?? [id]);
  });
</script>

{#if recalled.error?.status}<p class="error" role="alert">{recalled.error.message}</p>
{:else if found.length}
  <p class="lead fit">
    {#if found[0].fit >= FIT_STRONG}Strong match.
    {:else if found[0].fit >= FIT_MIN}Possible match.
    {:else}Weak match. An assistant gets these results with a warning that they may be irrelevant.{/if}
  </p>
  <ol aria-label="What an assistant would get">
    {#each given as { id, content, why, heading, section, stale }}
      <li class={{ on: id === route.id }}>
        {#each section?.items ?? [{ id, content: ownText( { content, heading } ), heading: undefined, stale }] as item, place}
          {#if !place || item.heading}<Caption id={item.id} />{/if}
          <p>
            <a id="row-{item.id}" href={address('memories', item.id, route.params)}>
              <Stored text={item.content} limit={Infinity} />
            </a>
          </p>
          {#if item.stale}<p class="note waiting"><Stored text={item.stale} limit={Infinity} /></p>{/if}
        {/each}
        <p class="lead">
          {#if section?.left_out}Partial: {section.left_out} more ·{/if}
          <bdi>{why}</bdi>
        </p>
      </li>
    {/each}
  </ol>
{:else if recalled.value}
  <div class="empty">
    <h2>An assistant would get nothing</h2>
    <p>It looks in one space, and without an embedding model it needs a word in common.</p>
  </div>
{:else}<Loading />{/if}

<style>
  p {
    font-size: 13px;
    overflow-wrap: anywhere;
  }
  .fit,
  li {
    padding: 9px var(--side);
    border-bottom: 1px solid var(--line);
  }
  li {
    position: relative;
    padding-left: calc(var(--side) + 27px);
    counter-increment: place;
  }
  li::before {
    content: counter(place);
    position: absolute;
    left: var(--side);
    color: var(--soft);
  }
  p + :global(.caption) {
    margin-top: 6px;
  }
  a {
    font-size: 15px;
  }
  a:not(:hover) {
    text-decoration: none;
  }
</style>

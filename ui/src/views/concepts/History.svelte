<!-- @component When a topic was talked about: a bar for each period between its first and its last memory. -->
<script lang="ts">
  import { count, date } from '../../lib/words';

  let { first, last, periods }: { first: string; last: string; periods: number[] } = $props();
  const most = $derived(Math.max(...periods));

  /** The day in the middle of a period. */
  function middle(period: number): string {
    const [start, end] = [first, last].map((at) => Date.parse(at.replace(/\[.*/, '')));
    return date(new Date(start + ((end - start) * (period + 0.5)) / periods.length).toJSON() ?? '');
  }
</script>

{#if date(first) === date(last)}
  <p>On {date(first)}</p>
{:else}
  <div role="img" aria-label="Talked about most around {middle(periods.indexOf(most))}">
    {#each periods as memories, period}
      <span title="{count(memories, 'memory', 'memories')} around {middle(period)}">
        {#if memories}<i style:height="{(100 * memories) / most}%"></i>{/if}
      </span>
    {/each}
  </div>
  <p><time>{date(first)}</time> <time>{date(last)}</time></p>
{/if}

<style>
  div {
    display: flex;
    gap: 2px;
    height: 36px;
    margin-top: 10px;
    border-bottom: 1px solid var(--edge);
  }
  span {
    flex: 1;
    display: flex;
    align-items: end;
  }
  i {
    flex: 1;
    min-height: 2px;
    border-radius: 2px 2px 0 0;
    background: var(--link);
    opacity: 0.7;
  }
  span:hover i {
    opacity: 1;
  }
  p {
    display: flex;
    justify-content: space-between;
    margin-top: 2px;
    font-size: 12px;
    color: var(--faint);
  }
</style>

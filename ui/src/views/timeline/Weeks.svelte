<!-- @component A bar for each week, or longer period, which leads there. `weeks` has the counts by last day. -->
<script lang="ts">
  import { go } from '../../lib/route.svelte';
  import { count, day } from '../../lib/words';

  let { weeks, shown = '' }: { weeks: Record<string, number>; shown?: string } = $props();
  const month = new Intl.DateTimeFormat('en-GB', { month: 'short', timeZone: 'UTC' });
  const days = $derived(Object.keys(weeks).sort());
  const isYears = $derived(Date.parse(days.at(-1)!) - Date.parse(days[0]) > 366 * 864e5);
  const highest = $derived(Math.max(1, ...Object.values(weeks)));
  const current = $derived(Math.min(days.filter((last) => !shown || last < shown).length, days.length - 1));
</script>

<div class="weeks">
  {#each days as last, i}
    <div class={{ current: i === current }} style:height="{Math.sqrt(weeks[last] / highest) * 100}%" aria-hidden="true">
      {#if isYears}
        {#if i % 10 === 0 && i < days.length - 6}<small>
            {month.format(Date.parse(last))}&nbsp;{last.slice(0, 4)}
          </small>{/if}
      {:else if i && i < days.length - 2 && last.slice(0, 7) !== days[i - 1].slice(0, 7)}
        <small class={{ odd: Number(last.slice(5, 7)) % 2 }}>{month.format(Date.parse(last))}</small>
      {/if}
    </div>
  {/each}
  <input
    type="range"
    aria-label="Week"
    aria-valuetext="{day(days[current])}: {count(weeks[days[current]], 'memory', 'memories')}"
    max={days.length - 1}
    value={current}
    onchange={(event) => go('timeline', '', { day: days[event.currentTarget.valueAsNumber] })}
  />
</div>

<style>
  .weeks {
    position: relative;
    display: flex;
    align-items: end;
    gap: 2px;
    height: 52px;
    margin: 12px 0 28px;
  }
  .weeks:has(:focus-visible) {
    outline: 2px solid var(--link);
    outline-offset: 2px;
  }
  .weeks div {
    position: relative;
    flex: 1;
    min-height: 1px;
    border-radius: 2px 2px 0 0;
    background: color-mix(in srgb, var(--edge) 50%, transparent);
  }
  .weeks .current {
    min-height: 3px;
    background: var(--ink);
  }
  small {
    position: absolute;
    top: calc(100% + 3px);
  }
  input {
    position: absolute;
    width: 100%;
    height: 100%;
    margin: 0;
    opacity: 0;
    cursor: pointer;
  }
  @media (max-width: 720px) {
    .odd {
      display: none;
    }
  }
</style>

<!-- @component A column of numbers against the first column: a line over time, or else bars. Both start at zero. -->
<script lang="ts">
  import { count } from '../../lib/words';
  import { BARS_MAX, measures, names, positions, spaced, ticks } from './chart';
  import type { Result } from './requests';

  let { result }: { result: Result } = $props();

  const short = new Intl.NumberFormat('en', {
    maximumFractionDigits: 2,
    maximumSignificantDigits: 3,
    roundingPriority: 'morePrecision',
  } as Intl.NumberFormatOptions).format;
  const choices = $derived(measures(result));
  let column = $derived(choices[0]);

  const places = $derived(positions(result));
  const naming = $derived(places ? [0] : names(result));
  const points = $derived(
    result.rows
      .slice(0, places ? undefined : BARS_MAX)
      .map((row, i) => ({
        name: naming.map((c) => row[c] ?? 'null').join(', '),
        text: row[column],
        value: Number(row[column] ?? NaN),
        at: places?.[i] ?? i,
      }))
      .sort((a, b) => a.at - b.at),
  );
  const drawn = $derived(points.filter(({ value }) => Number.isFinite(value)));
  const low = $derived(Math.min(0, ...drawn.map(({ value }) => value)));
  const high = $derived(Math.max(0, ...drawn.map(({ value }) => value)));
  const [first, last] = $derived([points[0], points.at(-1)!]);
  const title = $derived(
    `${result.columns[column].name} by ${naming.map((c) => result.columns[c].name).join(' and ')}`,
  );

  /** The width of the line in pixels. */
  let width = $state(0);
  /** A name along the axis needs about 8 pixels for each character, and half as much again beside those at the ends. */
  const namesMax = $derived(Math.max(1, Math.floor(width / (12 * Math.max(first.name.length, last.name.length, 5)))));

  const share = (value: number) => (100 * (value - low)) / (high - low || 1);
  const x = (at: number) => (100 * (at - first.at)) / (last.at - first.at);
</script>

<figure>
  <figcaption>
    <b>{title}</b>
    {#if choices.length > 1}
      <select aria-label="Column to draw" bind:value={column}>
        {#each choices as i}<option value={i}>{result.columns[i].name}</option>{/each}
      </select>
    {/if}
  </figcaption>
  {#if places}
    <div class="line">
      <div class="axis up">
        {#each ticks(low, high) as value}<span style:top="{100 - share(value)}%">{short(value)}</span>{/each}
      </div>
      <svg role="img" aria-label="{title}, as a line. The table has the values.">
        {#each ticks(low, high) as value}
          <line class={{ zero: !value }} x2="100%" y1="{100 - share(value)}%" y2="{100 - share(value)}%" />
        {/each}
        <svg viewBox="0 0 100 100" preserveAspectRatio="none">
          <polyline points={drawn.map(({ at, value }) => `${x(at)},${100 - share(value)}`).join(' ')} />
        </svg>
        {#each drawn as { name, text, at, value }}
          <circle cx="{x(at)}%" cy="{100 - share(value)}%" r={drawn.length > 100 ? 2 : 4}>
            <title>{name}: {text}</title>
          </circle>
        {/each}
      </svg>
      <div class="axis along" bind:clientWidth={width}>
        {#each spaced(points, namesMax) as { name, at }}
          <span style:left="{x(at)}%" style:translate="-{x(at)}%">{name}</span>
        {/each}
      </div>
    </div>
  {:else}
    <ul>
      {#each points as { name, text, value }}
        <li>
          <span class="name" dir="auto" title={name}>{name}</span>
          <span>
            {#if Number.isFinite(value)}
              <i style:margin-left="{share(Math.min(0, value))}%" style:width="{Math.abs(share(value) - share(0))}%"
              ></i>
            {/if}
          </span>
          <span class="value" title={text}>{Number.isFinite(value) ? short(value) : text}</span>
        </li>
      {/each}
    </ul>
  {/if}
  {#if points.length < result.summary.rows}<small>The chart holds the first {count(points.length, 'row')}.</small>{/if}
</figure>

<style>
  figure {
    margin: 4px 0;
    overflow-wrap: anywhere;
  }
  figcaption {
    display: flex;
    flex-wrap: wrap;
    gap: 8px;
    align-items: center;
    justify-content: space-between;
    margin-bottom: 14px;
  }
  select {
    max-width: 100%;
  }
  ul,
  .line {
    display: grid;
    grid-template-columns: fit-content(35%) 1fr auto;
    gap: 6px 12px;
    margin: 0;
    padding: 0;
    font-size: 13px;
  }
  li {
    display: grid;
    grid-column: 1 / -1;
    grid-template-columns: subgrid;
  }
  .name {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .value,
  .axis {
    color: var(--soft);
    font-variant-numeric: tabular-nums;
    text-align: end;
  }
  i {
    display: block;
    height: 100%;
    min-width: 1px;
    border-radius: 2px;
    background: #4e79a7;
  }
  .line {
    grid-template: 320px auto / auto minmax(0, 1fr);
  }
  /* The labels share one cell, which takes the size of the largest, and each is moved to its place. */
  .axis {
    display: grid;
    align-items: start;
  }
  .axis span {
    position: relative;
    grid-area: 1 / 1;
  }
  .up {
    grid-template-rows: 100%;
  }
  .up span {
    translate: 0 -50%;
  }
  .along {
    grid-column: 2;
    justify-items: start;
  }
  .along span {
    max-width: 50%;
  }
  svg {
    width: 100%;
    height: 100%;
    overflow: visible;
    fill: #4e79a7;
  }
  line {
    stroke: var(--line);
  }
  .zero {
    stroke: var(--edge);
  }
  polyline {
    fill: none;
    stroke: #4e79a7;
    stroke-width: 2;
    vector-effect: non-scaling-stroke;
  }
</style>

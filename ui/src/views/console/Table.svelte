<!-- @component Rows of text, a page at a time. A heading sorts them up, then down, and then not. -->
<script lang="ts">
  import type { Rows } from './requests';

  let { columns, rows, label }: Rows & { label: string } = $props();

  const PAGE = 50;
  const FOLDED_CHARACTERS = 240;
  let start = $state(0);
  let unfolded = $state<Record<string, boolean>>({});
  let sorting = $state<{ column: number; direction: 'ascending' | 'descending' }>();

  /** The numbers of the rows, in the order in which they are shown. */
  const order = $derived.by(() => {
    const numbers = [...rows.keys()];
    const ranks = sorting && columns[sorting.column].ranks;
    const sign = sorting?.direction === 'descending' ? -1 : 1;
    return ranks ? numbers.sort((a, b) => sign * (ranks[a] - ranks[b])) : numbers;
  });

  function sortBy(column: number) {
    if (sorting?.column !== column) sorting = { column, direction: 'ascending' };
    else if (sorting.direction === 'ascending') sorting = { column, direction: 'descending' };
    else sorting = undefined;
    start = 0;
  }
</script>

{#key start}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
  <div class="rows" role="group" aria-label={label} tabindex="0">
    <table>
      <thead>
        <tr>
          {#each columns as { name, numeric, ranks }, c}
            <th scope="col" class={{ numeric }} aria-sort={sorting?.column === c ? sorting.direction : undefined}>
              {#if ranks && rows.length > 1}<button onclick={() => sortBy(c)}>{name}</button>{:else}{name}{/if}
            </th>
          {/each}
        </tr>
      </thead>
      <tbody>
        {#each order.slice(start, start + PAGE) as r}
          <tr>
            {#each rows[r] as text, c}
              {const key = $derived(`${r} ${c}`)}
              <td class={{ numeric: columns[c].numeric }}>
                {#if text === null}
                  <i>null</i>
                {:else}
                  <div dir="auto" class={{ long: text.length > 32 }}>
                    {unfolded[key] ? text : text.slice(0, FOLDED_CHARACTERS)}
                  </div>
                  {#if text.length > FOLDED_CHARACTERS}
                    <button class="link" onclick={() => (unfolded[key] = !unfolded[key])}>
                      {unfolded[key] ? 'Less' : 'More'}
                    </button>
                  {/if}
                {/if}
              </td>
            {/each}
          </tr>
        {/each}
      </tbody>
    </table>
  </div>
{/key}
{#if rows.length > PAGE}
  <div class="pages">
    <button disabled={!start} onclick={() => (start -= PAGE)}>Previous</button>
    <button disabled={start + PAGE >= rows.length} onclick={() => (start += PAGE)}>Next</button>
    <span role="status">Rows {start + 1} to {Math.min(start + PAGE, rows.length)}</span>
  </div>
{/if}

<style>
  .rows {
    overflow: auto;
    max-height: max(320px, 100vh - 400px);
  }
  table {
    border-collapse: collapse;
  }
  th,
  td {
    padding: 8px 12px;
    box-shadow: inset 0 -1px var(--line);
    text-align: start;
    vertical-align: baseline;
  }
  th {
    position: sticky;
    top: 0;
    background: var(--paper);
    color: var(--soft);
    font-size: 12px;
    font-weight: 600;
    white-space: nowrap;
  }
  th button {
    min-height: 24px;
    padding: 0;
    border: 0;
    background: none;
    color: inherit;
    font: inherit;
  }
  [aria-sort='ascending'] button::after {
    content: ' ↑' / '';
  }
  [aria-sort='descending'] button::after {
    content: ' ↓' / '';
  }
  td div {
    font: 13px/1.5 var(--mono);
    white-space: pre;
  }
  td .long {
    min-width: 28ch;
    max-width: 100ch;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .numeric {
    text-align: end;
  }
  i {
    color: var(--faint);
  }
  .pages {
    display: flex;
    align-items: center;
    gap: 8px;
    padding-top: 8px;
    color: var(--soft);
  }
</style>

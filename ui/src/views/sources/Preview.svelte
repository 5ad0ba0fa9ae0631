<!-- @component How an upload would be read: its days, speakers, spaces and some samples. -->
<script lang="ts" module>
  export interface Summary {
    first: string | null;
    last: string | null;
    speakers: Record<string, number>;
    spaces: Record<string, number>;
    samples: { at: string | null; speaker: string | null; content: string }[];
  }
</script>

<script lang="ts">
  import { date, exact, figure } from '../../lib/words';

  const NAMES_MAX = 10;
  let { summary }: { summary: Summary } = $props();

  function counted(counts: Record<string, number>): string {
    const sorted = Object.entries(counts).sort(([, first], [, second]) => second - first);
    const names = sorted.slice(0, NAMES_MAX).map(([name, number]) => `${name} (${figure(number)})`);
    return names.join(', ') + (sorted.length > NAMES_MAX ? ', …' : '');
  }
</script>

<p class="lead">
  {#if summary.first && summary.last}From {date(summary.first)} to {date(summary.last)}.{/if}
  {#if counted(summary.speakers)}Speakers: <bdi>{counted(summary.speakers)}</bdi>.{/if}
  {#if counted(summary.spaces)}Spaces: <bdi>{counted(summary.spaces)}</bdi>.{/if}
</p>
<ul aria-label="Samples">
  {#each summary.samples as { at, speaker, content }}
    <li>
      <small>
        {#if speaker}<b><bdi>{speaker}</bdi></b> ·{/if}
        {at ? exact(at) : 'No time'}
      </small>
      <div class="said" dir="auto">{content}</div>
    </li>
  {/each}
</ul>

<style>
  p,
  li {
    margin-top: 8px;
  }
</style>

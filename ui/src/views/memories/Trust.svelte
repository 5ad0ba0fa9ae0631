<!-- @component A level of trust as five rising bars. -->
<script lang="ts">
  import { TRUST } from './memory';

  let { level }: { level: number } = $props();
  const BARS = [1, 2, 3, 4, 5].map((bar) => `M${3 * bar - 2} 11v-${1 + 2 * bar}`);
</script>

<svg width="14" height="11" role="img" stroke-width="2">
  <title>{TRUST[level] ?? level}</title>
  <path d={BARS.join('')} stroke="currentColor" opacity="0.22" />
  <path d={BARS.slice(0, level).join('')} stroke="currentColor" />
</svg>

<style>
  svg {
    margin-right: 4px;
  }
</style>

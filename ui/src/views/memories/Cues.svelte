<!-- @component Shows and edits the further words by which a memory is found. -->
<script lang="ts">
  import { setCues } from './actions';
  import type { Listed } from './memory';

  /** The server keeps no more characters. */
  const CUES_MAX = 300;

  let { memory, cues }: { memory: Listed; cues?: string } = $props();
  let draft = $state<string>();

  export const edit = () => (draft = cues ?? '');

  async function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (draft === (cues ?? '') || (await setCues(memory, draft ?? ''))) draft = undefined;
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'Escape') return;
    event.stopPropagation();
    draft = undefined;
  }
</script>

{#if draft !== undefined}
  <form class="fields" {onsubmit}>
    <input
      bind:value={draft}
      aria-label="Cues"
      placeholder="Further words to find it by, with commas"
      maxlength={CUES_MAX}
      dir="auto"
      {onkeydown}
      {@attach (field) => field.focus()}
    />
    <button>Save cues</button>
    <button type="button" class="quiet" onclick={() => (draft = undefined)}>Cancel</button>
  </form>
{:else if cues}
  <p>Also found by: <bdi>{cues}</bdi></p>
{/if}

<style>
  p,
  form {
    margin-top: 8px;
  }
  p {
    font-size: 13px;
    color: var(--soft);
  }
  form {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
  }
  input {
    flex: 1 1 260px;
  }
</style>

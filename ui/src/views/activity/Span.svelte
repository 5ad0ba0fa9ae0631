<!-- @component Undoes all changes in a span of time, or says what stands on them. -->
<script lang="ts">
  import type { Problem } from '../../lib/api';
  import { who } from '../../lib/captions';
  import { change } from '../../lib/changes.svelte';
  import { instant } from '../../lib/words';
  import { describeUndone } from './trail';

  let { client }: { client?: string } = $props();
  let since = $state('');
  let until = $state('');
  let refusal = $state<Problem>();

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    refusal = undefined;
    const inputs = { since: instant(since), until: instant(until), client, reason: 'Decided in the web UI' };
    change('undoSpan', inputs, describeUndone, (failure) => (refusal = failure.problem));
  }
</script>

<form class="note" {onsubmit}>
  <p>Undo what <b>{client ? who(client) : 'anybody'}</b> stored or changed in this span. You can undo that too.</p>
  <div class="fields">
    <label>From <input type="datetime-local" required bind:value={since} /></label>
    <label>Until, or now <input type="datetime-local" min={since} bind:value={until} /></label>
    <button class="main">Undo</button>
  </div>
  {#if refusal}<p class="error" role="alert">Nothing was undone. {refusal.detail}</p>{/if}
</form>

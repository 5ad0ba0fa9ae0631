<!-- @component How long one memory lasts: its strength, expiry and hold. Unless it `isOpen`, it shows only if one is set. -->
<script lang="ts">
  import { call } from '../../lib/api';
  import { change } from '../../lib/changes.svelte';
  import { load } from '../../lib/load.svelte';
  import { date, exact, instant } from '../../lib/words';

  let { id, isCurrent, isOpen }: { id: string; isCurrent: boolean; isOpen: boolean } = $props();
  const life = load(() => call('lifecycle', { id }));
  let day = $state('');

  /** `done` is said if the operation has changed the memory. Another client may have done the same already. */
  const apply = (operation: 'expire' | 'hold', inputs: object, done: string) =>
    change(operation, { ids: [id], reason: 'Decided in the web UI', ...inputs }, ({ ids }) =>
      ids?.length ? done : 'Nothing changed: it was so already.',
    );

  async function expire(event: SubmitEvent) {
    event.preventDefault();
    if (await apply('expire', { at: instant(day) }, `Set the expiry to the start of ${date(day)}.`)) day = '';
  }
</script>

{#if life.value && (life.value.held || (isCurrent && (isOpen || life.value.expires)))}
  {const { strength, held, expires } = $derived(life.value)}
  <h2>How long it lasts</h2>
  <p class="lead">
    {#if held}
      <b>On hold.</b> It does not fade or expire, and cannot be removed as outdated or wrong.
      {#if expires}Once released, it is valid until {exact(expires)}.{/if}
    {:else}
      <b>Strength {Math.round(strength * 100)} %.</b> Of two equally good answers, the stronger comes first.
      {#if expires}It expires on {exact(expires)}.{/if}
    {/if}
  </p>
  <form class="fields" onsubmit={expire}>
    {#if !held}
      <input type="date" aria-label="Day of expiry" required bind:value={day} />
      <button>Set expiry</button>
      {#if expires}
        <button type="button" onclick={() => apply('expire', { never: true }, 'Removed the expiry.')}>
          Never expire
        </button>
      {/if}
    {/if}
    <button type="button" onclick={() => apply('hold', { held: !held }, held ? 'Released the hold.' : 'Put on hold.')}>
      {held ? 'Release the hold' : 'Put on hold'}
    </button>
  </form>
{/if}

<style>
  h2 {
    margin: 32px 0 6px;
    font-size: 13px;
    font-weight: 650;
  }
  form {
    gap: 6px;
    margin-top: 10px;
  }
</style>

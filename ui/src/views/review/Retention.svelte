<!-- @component The rules that delete old memories, and what they would delete now. They are set in the terminal. -->
<script lang="ts">
  import Stored from '../../lib/Stored.svelte';
  import { call } from '../../lib/api';
  import { load } from '../../lib/load.svelte';
  import Pager from '../../lib/Pager.svelte';
  import { address } from '../../lib/route.svelte';
  import { count, date, exact, figure } from '../../lib/words';

  const loaded = load(() => call('retention', {}));
  const rules = $derived(loaded.value?.rules);
  const hasRules = $derived(!!rules?.length);
  /** The memories that one answer lists. */
  const PAGE = 100;
  const IMPORTANCE = ['', '', 'very low', 'up to low', 'up to medium', 'up to high'];
  let skip = $state(0);
  const previewed = load(async () => (hasRules ? call('setRetention', { dry_run: true, skip }) : undefined));
  const preview = $derived(previewed.value);
</script>

<div class="retention">
  <a href={address('review')}>Back to the review</a>
  <h1>How long memories are kept</h1>
  {#if loaded.error?.status}<p class="error" role="alert">{loaded.error.message}</p>{/if}
  {#if rules}
    <p class="lead">
      {rules.length ? 'These rules delete old memories, beyond undo.' : 'Nothing is deleted for its age.'}
      To change that, run <code>memoradb memory set-retention</code>.
    </p>
  {/if}
  {#if rules?.length}
    <table aria-label="Rules">
      <thead>
        <tr><th>Days</th><th>Types</th><th>Importance</th><th>Space</th></tr>
      </thead>
      <tbody>
        {#each rules as rule}
          <tr>
            <td>{rule.days}</td>
            <td>{rule.types?.join(', ') ?? 'all'}</td>
            <td>{rule.importance_below ? IMPORTANCE[rule.importance_below] : 'any'}</td>
            <td><bdi>{rule.space === '' ? 'the default one' : (rule.space ?? 'all')}</bdi></td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if previewed.error?.status}
      <p class="none">There is no preview. {previewed.error.message}</p>
    {:else if !preview}
      <p role="status">Finding what is due…</p>
    {:else}
      <h2>Due now</h2>
      <p>{preview.due ? `The next run deletes ${count(preview.due, 'memory', 'memories')}.` : 'Nothing is due.'}</p>
      {#if preview.examples}
        <ul aria-label="Due memories">
          {#each preview.examples as { at, content, space }}
            <li>
              <span><Stored text={content} verbatim /></span>
              <small>
                {date(at)}{#if space}, in the space <bdi>{space}</bdi>{/if}
              </small>
            </li>
          {/each}
        </ul>
      {/if}
      <Pager bind:skip size={PAGE} total={preview.due} />
      {#if preview.put_off}
        <h2>Put off</h2>
        <p>
          {count(preview.put_off, 'memory stays', 'memories stay')} until {exact(preview.put_off_until)}, in case the
          clock is wrong. It has jumped ahead, or the store was closed for more than three days.
        </p>
      {/if}
      {#if preview.spared}
        <h2>As old, but kept</h2>
        <table aria-label="Kept">
          <thead>
            <tr><th>Memories</th><th>Why</th></tr>
          </thead>
          <tbody>
            {#each Object.entries(preview.spared) as [why, number]}
              <tr><td>{figure(number)}</td><td>{why}</td></tr>
            {/each}
          </tbody>
        </table>
      {/if}
    {/if}
  {/if}
</div>

<style>
  .retention {
    display: grid;
    align-content: start;
    justify-items: start;
    gap: 12px;
    height: 100%;
    padding: 32px max(16px, (100% - 680px) / 2) 80px;
    overflow: auto;
  }
  h2 {
    margin-top: 20px;
    font-size: 17px;
  }
  th,
  td {
    padding: 2px 24px 2px 0;
    text-align: start;
    overflow-wrap: anywhere;
  }
  code {
    white-space: nowrap;
  }
  ul {
    justify-self: stretch;
  }
  li {
    display: grid;
    padding: 8px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
</style>

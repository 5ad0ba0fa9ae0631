<!-- @component The memories that are linked to one memory or worded like it, each with the reason. -->
<script lang="ts">
  import Caption from '../../lib/Caption.svelte';
  import { address, route } from '../../lib/route.svelte';
  import Stored from '../../lib/Stored.svelte';
  import { ownText, STATES, type Inspected } from './memory';

  const RELATIONS: Record<string, [outgoing: string, incoming?: string]> = {
    supersedes: ['Replaced by this memory', 'Replaces this memory'],
    contradicts: ['Says something else'],
    supports: ['Supported by this memory', 'Supports this memory'],
    derives_from: ['This memory was concluded from it', 'Concluded from this memory'],
    based_on: ['This memory rests on it', 'Rests on this memory'],
    repeats: ['This message repeats what was taken back of it', 'Repeats what was taken back'],
    stated: ['Overtakes what this message says', 'Says what this memory said before'],
    caused_by: ['The cause', 'A consequence'],
  };

  let { neighbours }: Pick<Inspected, 'neighbours'> = $props();

  const reason = (relation: string | undefined, incoming: boolean) =>
    relation
      ? (RELATIONS[relation]?.at(incoming ? -1 : 0) ?? `Linked: ${relation.replaceAll('_', ' ')}`)
      : 'Similar wording';
</script>

<ul>
  {#each neighbours ?? [] as { memory, relation, incoming }}
    <li>
      <a href={address('memories', memory.id, route.params)}>
        <Caption id={memory.id} />
        <span class="clamp" dir="auto"><Stored text={ownText(memory)} /></span>
        <small>
          {[reason(relation, incoming), STATES[memory.status]].filter(Boolean).join(' · ')}
        </small>
      </a>
    </li>
  {/each}
</ul>

<style>
  a {
    display: grid;
    margin: 0 -10px;
    padding: 6px 10px;
    border-radius: 6px;
    text-decoration: none;
  }
  a:hover {
    background: var(--hover);
  }
  span {
    font-size: 15px;
  }
</style>

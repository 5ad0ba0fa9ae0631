import { call } from '../../lib/api';
import { change, say } from '../../lib/changes.svelte';
import { go } from '../../lib/route.svelte';

/** Propose a summary in the space of the newest memory of a session or topic, and show it. */
export async function summarise({ session, topic }: { session?: string; topic?: string }): Promise<void> {
  const newest = await call('browse', { session, about: topic, limit: 1 }).catch(({ message }) => say(message));
  if (!newest) return;
  const inputs = { session, topic, space: newest.memories?.[0].space, reason: 'Asked for in the web UI' };
  const made = await change('summarise', inputs, 'Proposed a summary.');
  if (!made) return;
  if (made.status !== 'pending') say('You have already decided on this summary.');
  go(made.status === 'pending' ? 'review' : 'memories', made.id);
}

import { call, type Answer } from '../../lib/api';
import { change, changes, say } from '../../lib/changes.svelte';
import { isRepeatedGesture } from '../../lib/gesture';
import { go } from '../../lib/route.svelte';
import { count } from '../../lib/words';

function outcome({ status, sources = [], transaction }: Answer<'summarise'>): string {
  if (status === 'unchanged') return 'You have already kept this summary.';
  if (status !== 'pending') return 'You have already rejected this summary.';
  if (!transaction) return 'This summary already waits for your decision.';
  return `Proposed a summary that quotes ${count(sources.length, 'memory', 'memories')}.`;
}

/** Propose a summary in the space of the newest memory of a session or topic, and show it. */
export async function summarise({ session, topic }: { session?: string; topic?: string }): Promise<void> {
  // `change` checks this too, but by then the gesture is over.
  if (changes.isBusy || isRepeatedGesture()) return;
  const quotable = { session, about: topic, state: 'active', limit: 1 };
  const found = await call('browse', quotable).catch(({ message }) => say(message));
  if (!found) return;
  const newest = found.memories?.[0];
  if (!newest) return say('There is nothing to summarise: none of these memories is in use.');
  const inputs = { session, topic, space: newest.space, reason: 'Asked for in the web UI' };
  const made = await change('summarise', inputs, outcome);
  if (made) go(made.status === 'pending' ? 'review' : 'memories', made.id);
}

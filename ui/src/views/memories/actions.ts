// The changes that the list, one memory and the review share. Each takes the memories as they were drawn.

import { type Answer, type Failure, type Operation } from '../../lib/api';
import { change, say, type Summary } from '../../lib/changes.svelte';
import { count, quote } from '../../lib/words';
import { withoutHeading, type Known, type Listed } from './memory';

const REASON = 'Decided in the web UI';

/** The inputs that make an operation fail unless it changes the memories that the user saw. */
export function drawn(memories: Known[]) {
  const versions = memories.map(({ version }) => version);
  return { ids: memories.map(({ id }) => id), expected: versions.includes(undefined) ? undefined : versions };
}

const several = (number: number) => count(number, 'memory', 'memories');

/** Word a change of one memory, or of a pair. Undo names it by its text. */
export const ofOne = (done: string, memory: Known, effect = ''): Summary => ({
  text: `${done}. ${effect}`.trim(),
  name: `${done}: ${quote(withoutHeading(memory))}`,
});

/** Word a change of some memories, of which the operation has really changed `changed`. */
function outcome(done: string, memories: Known[], changed: number, effect = ''): Summary {
  if (!changed) return 'Nothing has changed: that was so already.';
  return memories.length > 1 ? `${done}: ${several(changed)}.` : ofOne(done, memories[0], effect);
}

/** Show a refusal. If a lock or a hold may be its cause, offer to lift that. */
export function offerRelease(memories: Known[]) {
  return ({ message, status }: Failure) => {
    const locked = memories.filter((memory) => memory.locked);
    const held = memories.filter((memory) => memory.held);
    if (status && locked.length)
      say(message, [`Unlock ${locked.length > 1 ? several(locked.length) : 'it'}`, () => unlock(locked)]);
    else if (status && held.length) say(message, ['Release the hold', () => release(held)]);
    else say(message);
  };
}

function apply<Name extends Operation>(
  operation: Name,
  memories: Known[],
  inputs: object,
  summary: (answer: Answer<Name>) => Summary,
) {
  return change(operation, { ...drawn(memories), reason: REASON, ...inputs }, summary, offerRelease(memories));
}

function mark(
  operation: 'pin' | 'lock' | 'revive' | 'hold',
  memories: Known[],
  inputs: object,
  done: string,
  effect = '',
) {
  return apply(operation, memories, inputs, ({ ids = [] }) => outcome(done, memories, ids.length, effect));
}

const GONE = 'No assistant is given it any more.';
const REMOVED = {
  archive: ['Removed as outdated', GONE],
  retract: ['Removed as wrong', GONE],
  hide: ['Removed as not to be kept', 'No assistant can read it any more.'],
} as const;
export type Mode = keyof typeof REMOVED;

/** Views call `askToRemove`, which asks for the mode. */
export function remove(memories: Known[], mode: Mode) {
  const [done, effect] = REMOVED[mode];
  return apply('forget', memories, { mode }, (answer) => {
    const changed = answer.memories.filter(({ unchanged }) => !unchanged);
    return outcome(done, memories, changed.length, effect);
  });
}

export const revive = (memories: Known[]) => mark('revive', memories, {}, 'Revived');
export const unlock = (memories: Known[]) => mark('lock', memories, { locked: false }, 'Unlocked');
export const release = (memories: Known[]) => mark('hold', memories, { held: false }, 'Released');

/** The first one remains. */
export const merge = (memories: Listed[]) =>
  apply('merge', memories, {}, ({ merged = [] }) => `Merged: ${several(merged.length + 1)}.`);

/** Without a project, they apply to all. */
export function moveTo(memories: Listed[], project: string) {
  const inputs = project ? { project } : { everywhere: true };
  const effect = project ? 'It is offered only in that project.' : 'It applies to all projects.';
  return apply('move', memories, inputs, ({ moved }) => outcome('Moved', memories, moved, effect));
}

export const togglePin = (memories: Listed[]) =>
  memories.every(({ pinned }) => pinned)
    ? mark('pin', memories, { pinned: false }, 'Unpinned')
    : mark('pin', memories, {}, 'Pinned', 'Every context includes it.');

export const toggleLock = (memories: Listed[]) =>
  memories.every(({ locked }) => locked)
    ? unlock(memories)
    : mark('lock', memories, {}, 'Locked', 'It cannot be replaced or removed until you unlock it.');

/** Naming the lock lets its owner edit a locked memory. */
export function update(memory: Listed, inputs: object, done: string, onfailure?: (failure: Failure) => unknown) {
  const { id, version: expected, locked } = memory;
  const all = { id, expected, locked: locked || null, reason: 'Corrected in the web UI', ...inputs };
  return change('update', all, ofOne(done, memory), onfailure);
}

export const setCues = (memory: Listed, cues: string) => update(memory, { cues }, 'Cues corrected');
export const setPersonal = (memory: Listed, personal: boolean) =>
  update(memory, { personal }, personal ? 'Marked personal' : 'No longer personal');

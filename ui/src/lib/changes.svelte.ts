// The one way to run a change. It happens once for each gesture, says what it did, and can be undone.

import { call, type Answer, type Failure, type Operation } from './api';
import { isRepeatedGesture } from './gesture';
import { live } from './live.svelte';
import { whenLoaded } from './load.svelte';

const TOAST_MS = 8000;

type Action = [label: string, run: () => unknown];

/** A change that this tab has made. Without a transaction, it cannot be undone. */
interface Change {
  summary: string;
  transaction?: number;
}

export const toast = $state({
  text: '',
  canUndo: false,
  action: undefined as Action | undefined,
});

export const changes = $state({
  /** Whether a change is under way, or the page does not show its outcome yet. */
  isBusy: false,
  /** What Undo takes back, oldest first. Only the first can be a change that cannot be undone. */
  stack: [] as Change[],
});

let timer: number | undefined;

/** Show a message for a moment. One with an action stays longer. */
export function say(text: string, action?: Action): void {
  Object.assign(toast, { text, action, canUndo: false });
  clearTimeout(timer);
  timer = setTimeout(() => (toast.text = ''), action ? 3 * TOAST_MS : TOAST_MS);
}

/** Record a change that cannot be undone, so that Undo does not pass over it and take back an older one. */
export function endUndoStack(summary: string): void {
  changes.stack = [{ summary }];
}

const sayFailure = (failure: Failure): unknown => say(failure.message);

/**
 * Run `work`, which writes, and wait until the page shows the stored state again.
 *
 * Returns undefined if it fails, or if it was not run because another change is busy or the gesture is a repeat.
 */
export async function write<Result>(work: () => Promise<Result>, onfailure = sayFailure): Promise<Result | undefined> {
  if (changes.isBusy || isRepeatedGesture()) return undefined;
  changes.isBusy = true;
  try {
    return await work();
  } catch (error) {
    onfailure(error as Failure);
  } finally {
    live.edits++;
    // The caller goes on meanwhile, so that the loads which its navigation starts are awaited too.
    setTimeout(() => whenLoaded().then(() => (changes.isBusy = false)));
  }
}

type Row = { transaction?: number; note?: string };
/** Their `note` tells what became of the messages and files that repeat a memory. */
const TAKING_BACK: Operation[] = ['update', 'forget', 'decide', 'approve'];

/** Run a memory operation by `write`, and show `summary`, with Undo if it has changed anything. */
export function change<Name extends Operation>(
  operation: Name,
  inputs: object,
  summary: string | ((answer: Answer<Name>) => string | Promise<string>),
  onfailure = sayFailure,
): Promise<Answer<Name> | undefined> {
  return write(async () => {
    const answer = await call(operation, inputs);
    // An operation that returns a list has the number in each row.
    const rows = [answer, ...Object.values(answer).flat()] as (Row | undefined)[];
    const transaction = rows.find((row) => row?.transaction)?.transaction;
    const text = typeof summary === 'string' ? summary : await summary(answer);
    const notes = TAKING_BACK.includes(operation) ? new Set(rows.map((row) => row?.note)) : [];
    say([text, ...notes].filter(Boolean).join(' '));
    if (transaction) {
      changes.stack.push({ summary: text, transaction });
      toast.canUndo = true;
    }
    return answer;
  }, onfailure);
}

/** Take back a change, by default this tab's latest, and name it. */
export async function undo(undone = changes.stack.at(-1)): Promise<void> {
  if (changes.isBusy || isRepeatedGesture()) return;
  if (!undone) return say('There is nothing to undo.');
  const { summary, transaction } = undone;
  if (!transaction) return say(`The last change cannot be undone. It was: ${summary}`);

  async function takeBack() {
    await call('undo', { number: transaction });
    changes.stack = changes.stack.filter((other) => other.transaction !== transaction);
    say(`Undone: ${summary}`);
  }
  await write(takeBack, ({ status, message }) => {
    const mayWorkLater = status === 0 || status >= 500;
    if (!mayWorkLater && transaction === changes.stack.at(-1)?.transaction) endUndoStack(summary);
    say(`Not undone. ${message}`);
  });
}

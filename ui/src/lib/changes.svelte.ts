// The one way to run a change. It happens once for each gesture, says what it did, and can be undone.

import { call, inBackground, type Answer, type Failure, type Operation } from './api';
import { isRepeatedGesture, renewControl, usedControl } from './gesture';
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

/** The controls whose change is under way, or not on the page yet. */
const busyControls = new Set<unknown>();
let latestWork: Promise<unknown> = Promise.resolve();

/** Whether `write` would ignore the gesture that is being handled. */
export const isIgnoredGesture = () => isRepeatedGesture() || busyControls.has(usedControl());

/**
 * Run `work`, which writes. Its control is busy until the page shows the stored state again.
 *
 * The change of another control waits for its turn. Returns undefined if `work` fails, or the gesture is ignored.
 */
export async function write<Result>(work: () => Promise<Result>, onfailure = sayFailure): Promise<Result | undefined> {
  if (isIgnoredGesture()) return undefined;
  const control = usedControl();
  busyControls.add(control);
  changes.isBusy = true;
  const working = latestWork.then(work);
  latestWork = working.catch(() => {});
  try {
    const result = await working;
    // The caller goes on meanwhile, so that the loads which its navigation starts are awaited too.
    setTimeout(() => whenLoaded().then(() => release(control)));
    return result;
  } catch (error) {
    release(control); // the user may try again at once
    onfailure(error as Failure);
  } finally {
    live.edits++;
  }
}

const waiting: (() => void)[] = [];

/** Resolves when no change is under way, and the page shows the outcome of the last. */
export const whenIdle = () => new Promise<void>((resolve) => (changes.isBusy ? waiting.push(resolve) : resolve()));

function release(control: unknown): void {
  busyControls.delete(control);
  changes.isBusy = busyControls.size > 0;
  if (!changes.isBusy) waiting.splice(0).forEach((resolve) => resolve());
}

type Row = { transaction?: number; note?: string };
/** Their `note` tells what else the change has led to, such as messages that are withheld, or stale memories. */
const WITH_NOTES: Operation[] = ['update', 'forget', 'decide', 'approve', 'merge'];
/** A change of many memories may have a note for each. */
const NOTES_MAX = 2;

/** What a change has done, and the name by which Undo calls it if the text does not say what was changed. */
export type Summary = string | { text: string; name: string };

/** Run a memory operation by `write`, and show `summary`, with Undo if it has changed anything. */
export function change<Name extends Operation>(
  operation: Name,
  inputs: object,
  summary: Summary | ((answer: Answer<Name>) => Summary | Promise<Summary>),
  onfailure = sayFailure,
): Promise<Answer<Name> | undefined> {
  return write(async () => {
    const answer = await call(operation, inputs);
    // An operation that returns a list has the number in each row.
    const rows = [answer, ...Object.values(answer).flat()] as (Row | undefined)[];
    const transaction = rows.find((row) => row?.transaction)?.transaction;
    const worded = typeof summary === 'function' ? await summary(answer) : summary;
    const { text, name } = typeof worded === 'string' ? { text: worded, name: worded } : worded;
    const notes = new Set(rows.map((row) => row?.note).filter(Boolean));
    const hasNotes = WITH_NOTES.includes(operation);
    say([text, ...(hasNotes ? [...notes].slice(0, NOTES_MAX) : [])].join(' '));
    if (transaction) {
      if (hasNotes && operation !== 'merge' && isSingle(operation, inputs)) void addRepeats(transaction);
      changes.stack.push({ summary: name, transaction });
      toast.canUndo = true;
    }
    return answer;
  }, onfailure);
}

/** Whether a change concerns one memory, or one case of the review. */
const isSingle = (operation: Operation, { ids = [] }: { ids?: string | string[] }) =>
  [ids].flat().length <= (operation === 'decide' ? 2 : 1);

/** Add to the message about a change how many messages repeat what it took back. Nothing waits for that count. */
async function addRepeats(transaction: number): Promise<void> {
  const { text } = toast;
  const counted = await inBackground(() => call('repeats', { number: transaction })).catch(() => undefined);
  if (counted?.note && toast.text === text) toast.text = `${text} ${counted.note}`;
}

/** Take back a change, by default this tab's latest, and name it. */
export async function undo(chosen?: Change): Promise<void> {
  if (!chosen) renewControl(); // each press takes back one more
  await write(async () => {
    const undone = chosen ?? changes.stack.at(-1); // read here, since a change may have been under way
    if (!undone) say('There is nothing to undo.');
    else if (!undone.transaction) say(`The last change cannot be undone. It was: ${undone.summary}`);
    else await takeBack(undone);
  });
}

async function takeBack({ summary, transaction }: Change): Promise<void> {
  try {
    await call('undo', { number: transaction });
    changes.stack = changes.stack.filter((other) => other.transaction !== transaction);
    say(`Undone: ${summary}`);
  } catch (error) {
    const { status, message } = error as Failure;
    const mayWorkLater = status === 0 || status >= 500;
    if (!mayWorkLater && transaction === changes.stack.at(-1)?.transaction) endUndoStack(summary);
    say(`Not undone. ${message}`);
  }
}

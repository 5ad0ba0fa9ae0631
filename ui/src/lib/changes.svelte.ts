// Changes happen at once, say what they did, and can be undone.

import { call, type Answer, type Failure, type Operation } from './api';
import { live } from './live.svelte';

const TOAST_MS = 8000;

type Action = [label: string, run: () => unknown];

export const toast = $state({
  text: '',
  transaction: undefined as number | undefined,
  action: undefined as Action | undefined,
});

/** The transactions of this tab that have not been undone, oldest first. */
export const done: number[] = $state([]);

let timer: number | undefined;

/** Show a message for a moment, with Undo if it is about a transaction. One with an action stays longer. */
export function say(text: string, transaction?: number, action?: Action): void {
  Object.assign(toast, { text, transaction, action });
  clearTimeout(timer);
  timer = setTimeout(() => (toast.text = ''), action ? 3 * TOAST_MS : TOAST_MS);
}

type Row = { transaction?: number; note?: string };
/** Their `note` tells what became of the messages and files that repeat a memory. */
const TAKING_BACK: Operation[] = ['update', 'forget', 'decide', 'approve'];

/** Run an operation that writes, and show `summary` with Undo. If it fails, call `onfailure` and return undefined. */
export async function change<Name extends Operation>(
  operation: Name,
  inputs: object,
  summary: string | ((answer: Answer<Name>) => string | Promise<string>),
  onfailure = (failure: Failure): unknown => say(failure.message),
): Promise<Answer<Name> | undefined> {
  try {
    const answer = await call(operation, inputs);
    // An operation that returns a list has the number in each row.
    const rows = [answer, ...Object.values(answer).flat()] as (Row | undefined)[];
    const transaction = rows.find((row) => row?.transaction)?.transaction;
    if (transaction) done.push(transaction);
    const text = typeof summary === 'string' ? summary : await summary(answer);
    const notes = TAKING_BACK.includes(operation) ? new Set(rows.map((row) => row?.note)) : [];
    say([text, ...notes].filter(Boolean).join(' '), transaction);
    return answer;
  } catch (error) {
    onfailure(error as Failure);
  } finally {
    live.edits++;
  }
}

/** Undo a transaction, by default this tab's latest. */
export async function undo(transaction = done.at(-1)): Promise<void> {
  if (!transaction) return say('There is nothing to undo.');
  const place = done.indexOf(transaction);
  if (place >= 0) done.splice(place, 1);
  try {
    await call('undo', { number: transaction });
    say('Undone.');
  } catch (error) {
    const { status, message } = error as Failure;
    const mayWorkLater = status === 0 || status >= 500;
    if (place >= 0 && mayWorkLater) done.splice(place, 0, transaction);
    say(message);
  }
  live.edits++;
}

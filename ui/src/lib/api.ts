// Requests to the server: memory operations and statements.

import type { Answers } from './answers';
import { live } from './live.svelte';
import { quote } from './words';

/** The name of a memory operation. */
export type Operation = keyof Answers;
export type Answer<Name extends Operation> = Answers[Name];
/** An item of a list that an answer may omit. */
export type Item<List extends unknown[] | undefined> = NonNullable<List>[number];

/** The server's problem document. */
export interface Problem {
  detail: string;
  error?: string;
  hint?: string | null;
  position?: { offset: number; line: number; column: number } | null;
  length?: number | null;
}

/** A failed request. `status` is 0 if no answer came. */
export class Failure extends Error {
  constructor(
    readonly status: number,
    readonly problem: Problem,
  ) {
    super(problem.detail);
  }
}

let refresh = false;

export const isRefreshing = () => refresh;

/** Mark the requests that `start` sends at once as refreshes, which the user does not wait for. */
export function inBackground<T>(start: () => T): T {
  refresh = true;
  try {
    return start();
  } finally {
    refresh = false;
  }
}

/** Send JSON text or a file to a path below `api/` and return the JSON text of the answer. Aborting cancels the statement. */
export const post = (path: string, body: BodyInit, signal?: AbortSignal) =>
  send(`api/${path}${refresh ? '?refresh' : ''}`, { method: 'POST', body, signal });

/** Return the answer of a path below `api/` that takes no input. */
export const get = async <Answer>(path: string): Promise<Answer> => JSON.parse(await send(`api/${path}`));

/** Make a request, and return the text of the answer. Throws `Failure`. */
export async function send(url: string, request: RequestInit = {}): Promise<string> {
  const awaited = refresh ? 0 : 1;
  queueMicrotask(() => (live.requests += awaited)); // later, so that a calling effect does not depend on it
  try {
    const response = await fetch(url, request);
    if (!response.ok) throw new Failure(response.status, await response.json());
    return await response.text();
  } catch (error) {
    if (error instanceof Failure || request.signal?.aborted) throw error;
    throw new Failure(0, { detail: 'MemoraDB does not answer.' });
  } finally {
    live.requests -= awaited;
  }
}

/** Run a memory operation. As in the HTTP API, the answer omits null and empty fields. Throws `Failure`. */
export async function call<Name extends Operation>(operation: Name, inputs: object = {}): Promise<Answer<Name>> {
  try {
    return JSON.parse(await post(`memory/${operation}`, JSON.stringify(inputs)));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(error.status, { ...error.problem, detail: await withTexts(error.message) });
  }
}

/** A memory's id as messages give it. */
const QUOTED_ID = /`(0[0-9a-hjkmnp-tv-z]{15})`/g;

/** Replace the ids in a message with the start of their memories' texts, by which the user knows them. */
async function withTexts(message: string): Promise<string> {
  const names = new Map<string, string>();
  for (const [, id] of message.matchAll(QUOTED_ID)) {
    const name = await post('memory/get', JSON.stringify({ id })).then(
      (answer) => quote(JSON.parse(answer).content),
      () => 'with that id',
    );
    names.set(id, name);
  }
  return message.replace(QUOTED_ID, (_, id) => names.get(id)!);
}

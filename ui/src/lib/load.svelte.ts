// Data that a component shows, kept up to date. Create loaders while the component initialises.

import { tick, untrack } from 'svelte';
import { inBackground, type Failure } from './api';
import { live, type Counter } from './live.svelte';

/** The reads that are under way because of something that the user did. */
const awaited = new Set<Promise<unknown>>();

/** Wait until every component shows what it has asked for, including what the answers make it ask for. */
export async function whenLoaded(): Promise<void> {
  do {
    await Promise.all(awaited);
    await tick();
  } while (awaited.size);
}

class Loader<T> {
  /** The latest answer. It stays while the next one loads, and if that fails. */
  value = $state.raw<T>();
  error = $state.raw<Failure>();
  /** Whether `value` belongs to earlier inputs, or predates the user's last change. */
  loading = $state(true);
  #running = $state(false);
  #turn = 0;
  #version = 0;

  constructor(
    read: () => Promise<T>,
    private follows: Counter,
  ) {
    $effect(() => {
      void live.edits;
      this.loading = true;
      const taking = this.#take(read()).finally(() => awaited.delete(taking));
      awaited.add(taking);
    });
    $effect(() => {
      if (!this.#running && live[follows] !== this.#version) untrack(() => this.#take(inBackground(read)));
    });
  }

  async #take(answer: Promise<T>): Promise<void> {
    const turn = ++this.#turn;
    this.#version = untrack(() => live[this.follows]);
    this.#running = true;
    const [result] = await Promise.allSettled([answer]);
    if (turn !== this.#turn) return;
    if (result.status === 'fulfilled') this.value = result.value;
    this.error = result.status === 'rejected' ? result.reason : undefined;
    this.loading = this.#running = false;
  }
}

/** Call `read` now, whenever state changes that it uses before its first `await`, and when `live[follows]` grows. */
export const load = <T>(read: () => Promise<T>, follows: Counter = 'version') => new Loader(read, follows);

import type { Bindings } from '../../lib/keys.svelte';

/** J and K move the focus among the elements that match a selector. */
export function stepping(selector: string): Bindings {
  function step(by: number) {
    const all = [...document.querySelectorAll<HTMLElement>(selector)];
    all[all.findIndex((element) => element.contains(document.activeElement)) + by]?.focus();
  }
  return { j: ['Next', () => step(1)], k: ['Previous', () => step(-1)] };
}

// Single keys. They are silent while the user types, and the help lists those that are active.

import { tick } from 'svelte';

/** Actions by `KeyboardEvent.key`, letters in lower case. "j ArrowDown" means either key, and "g+m" one after the other. */
export type Bindings = Record<string, [label: string, action: () => unknown]>;

const groups = new Set<{ title: string; read: () => Bindings }>();
let prefix = '';

/** Bind keys while the calling component is shown. The group that was bound last takes precedence. */
export function keys(title: string, read: () => Bindings): void {
  $effect(() => {
    const group = { title, read };
    groups.add(group);
    return () => groups.delete(group);
  });
}

let muting = 0;
let typedMeanwhile = '';

/** Keep what is typed until a field is ready, and then give it to that field. It must not run as commands. */
export async function muteKeysUntil(ready: Promise<unknown>): Promise<void> {
  muting++;
  await ready.then(tick).finally(() => {
    if (--muting) return;
    if (typedMeanwhile && document.activeElement instanceof HTMLTextAreaElement) {
      document.execCommand('insertText', false, typedMeanwhile);
    }
    typedMeanwhile = '';
  });
}

/** Run what a key means now, if it means anything. */
export const press = (key: string): unknown => actionOf(key)?.();

const activeBindings = () => activeKeys().flatMap((group) => group.bindings);
const actionOf = (key: string) => activeBindings().find(([names]) => names.split(' ').includes(key))?.[1][1];

export function activeKeys() {
  const all = [...groups].reverse().map(({ title, read }) => ({ title, bindings: Object.entries(read()) }));
  return all.filter(({ bindings }) => bindings.length);
}

function isTaken(event: KeyboardEvent): boolean {
  const target = event.composedPath()[0] as Element;
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return true;
  if (document.querySelector('dialog[open]')) return true; // even if its focused button was disabled
  if (event.key === 'Enter' && target.closest('a, button, summary')) return true;
  if (event.key === 'Escape' && document.querySelector(':popover-open')) return true;
  return !!target.closest('input:not([type=checkbox]), textarea, select, [contenteditable]');
}

addEventListener('keydown', (event) => {
  if (isTaken(event)) return;
  if (muting) {
    if (event.key.length === 1) typedMeanwhile += event.key;
    return event.preventDefault();
  }
  const name = prefix + (event.key.length === 1 ? event.key.toLowerCase() : event.key);
  prefix = activeBindings().some(([names]) => names.startsWith(`${name}+`)) ? `${name}+` : '';
  const action = actionOf(name);
  if (action) {
    event.preventDefault();
    action();
  }
});

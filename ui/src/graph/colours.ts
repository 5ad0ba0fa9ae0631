// A group's colour follows from its name. If another group has it, the next free one is taken and kept in the browser.

import { storageKey } from '../lib/storage';
import { OTHERS } from './elements';

/** A tier is used up before the next, whose colours are harder to tell apart. */
const TIERS = [
  ['#4c86d6', '#ec9130', '#4aa65a', '#e05561', '#9a6fd8'],
  ['#25b3bd', '#d4bc20', '#ec8cc8', '#a0714f', '#a3c653'],
  ['#8fbdf0', '#b03a86', '#1f7f74', '#f0a88e', '#5a58c4', '#84801f', '#7fd6ae', '#b8481c', '#c6aef0', '#56788f'],
];
export const PALETTE = TIERS.flat();
const GREY = '#8a8f98';
const KEY = storageKey('colours');

function hash(text: string): number {
  let sum = 0;
  for (const character of text) sum = Math.imul(sum ^ character.codePointAt(0)!, 0x01000193) >>> 0;
  return sum;
}

/** Return the colour of each group. Of those that are new, the first get the clearest colours. */
export function coloursOf(groups: string[]): Map<string, string> {
  const kept = new Map<string, string>(JSON.parse(localStorage.getItem(KEY) ?? '[]'));
  const colours = new Map([[OTHERS, GREY]]);
  for (const group of groups) {
    if (colours.has(group)) continue;
    if (!kept.has(group) && kept.size < PALETTE.length) {
      const taken = new Set(kept.values());
      const preferred = TIERS.flatMap((tier) => [...tier.slice(hash(group) % tier.length), ...tier]);
      const free = preferred.find((colour) => !taken.has(colour))!;
      kept.set(group, free);
    }
    colours.set(group, kept.get(group) ?? `hsl(${hash(group) % 360}, 50%, ${40 + (hash(group) % 29)}%)`);
  }
  try {
    localStorage.setItem(KEY, JSON.stringify([...kept]));
  } catch {
    // The storage is full. Only groups whose names lead to the same colour may then swap.
  }
  return colours;
}

// When this browser last left the window. The time holds for a tab, so a reload keeps what is marked as new.

import { storageKey } from '../../lib/storage';
import type { Listed } from './memory';

const KEY = storageKey('visit');
const now = () => new Date().toISOString();

export const lastVisit: string = (sessionStorage[KEY] ??= localStorage[KEY] ?? now());
export const isNew = ({ at = '' }: Listed) => Date.parse(at.replace(/\[.*/, '')) >= Date.parse(lastVisit);

document.addEventListener('visibilitychange', () => document.hidden && localStorage.setItem(KEY, now()));

// Numbers and times in words. Times are in the store's zone, so that the pages have the same days as the terminal.

import { store } from './store.svelte';

const DAY_MS = 864e5;
const QUOTE_MAX = 80;

const digits = new Intl.NumberFormat('en-GB');

export const figure = (n: number) => digits.format(n);
export const count = (n: number, one: string, many = `${one}s`) => `${figure(n)} ${n === 1 ? one : many}`;

/** The start of a text in quotation marks, to name a memory in a message. */
export function quote(text: string): string {
  const characters = [...text.replace(/\s+/g, ' ')];
  return `“${characters.slice(0, QUOTE_MAX).join('')}${characters.length > QUOTE_MAX ? '…' : ''}”`;
}

/** Formatters are costly, so each is made once for a zone. */
function formats(options: Intl.DateTimeFormatOptions) {
  const made = new Map<string, Intl.DateTimeFormat>();
  return (timeZone: string) => {
    if (!made.has(timeZone)) made.set(timeZone, new Intl.DateTimeFormat('en-GB', { ...options, timeZone }));
    return made.get(timeZone)!;
  };
}

const calendar = formats({ year: 'numeric', month: 'numeric', day: 'numeric' });

/** The zone in which times are shown: the store's, or UTC if the browser does not know that one. */
export function zone(): string {
  const name = store.about?.zone ?? 'UTC';
  try {
    calendar(name);
    return name;
  } catch {
    return 'UTC';
  }
}

/** Whether the browser has that zone too. Both names go through `Intl`, since a zone may have several. */
export const isBrowserZone = () =>
  calendar(zone()).resolvedOptions().timeZone === new Intl.DateTimeFormat().resolvedOptions().timeZone;

/**
 * Parse a time from the server, which may end in a zone's name, and return it with the zone to show it in.
 *
 * A day, or a time without an offset, is shown as it is written. Reading and showing it in UTC ensures that.
 */
function parse(at: string): [time: Date, timeZone: string] {
  const text = at.replace(/\[.*/, '');
  if (/T.*[Z+-]/.test(text)) return [new Date(text), zone()];
  return [new Date(text.includes('T') ? `${text}Z` : `${text}T00:00Z`), 'UTC'];
}

/** The value of an input field for the server, which reads a time without an offset in the store's zone. */
export const instant = (local?: string) => local || undefined;

function formatter(options: Intl.DateTimeFormatOptions) {
  const formatIn = formats(options);
  return (at = '') => {
    const [time, timeZone] = parse(at);
    return isNaN(+time) ? at : formatIn(timeZone).format(time);
  };
}

export const exact = formatter({ dateStyle: 'long', timeStyle: 'short' });
export const clock = formatter({ timeStyle: 'short' });
export const date = formatter({ dateStyle: 'long' });
const shortDate = formatter({ day: 'numeric', month: 'short' });
const shortYear = formatter({ day: 'numeric', month: 'short', year: 'numeric' });
export const month = formatter({ month: 'long', year: 'numeric' });
const weekday = formatter({ weekday: 'long', day: 'numeric', month: 'short' });

/** The number of the day that a time has in a zone. */
function dayNumber(time: Date, timeZone: string): number {
  if (isNaN(+time)) return NaN;
  const [day, month, year] = calendar(timeZone).format(time).split('/').map(Number);
  return Date.UTC(year, month - 1, day) / DAY_MS;
}

const daysAgo = (at: string) => dayNumber(new Date(), zone()) - dayNumber(...parse(at));
const nearDay = (at: string): string | undefined => ['Today', 'Yesterday'][daysAgo(at)];
const isRecent = (at: string) => daysAgo(at) >= 0 && daysAgo(at) < 300;

/** For a column: "09:12", "Yesterday", "2 Nov", "2 Nov 2021". */
export const when = (at = '') =>
  daysAgo(at) === 0 ? clock(at) : (nearDay(at) ?? (isRecent(at) ? shortDate : shortYear)(at));
/** For a sentence: "today at 09:12", "on 2 November 2021". */
export const moment = (at = '') =>
  nearDay(at) ? `${nearDay(at)?.toLowerCase()} at ${clock(at)}` : at && `on ${date(at)}`;
/** For the heading of a day: "Today", "Tuesday 2 Nov". */
export const day = (at = '') => nearDay(at) ?? (isRecent(at) ? weekday : date)(at);
/** For a heading in a long list: "Today", "November 2021". */
export const group = (at = '') => nearDay(at) ?? month(at);

/** What stands for a question whose wording and inputs have gone with an erasure. It cannot be asked again. */
export const ERASED = '(erased)';
/** The same for the prompt of a turn that was not captured. */
export const NOT_RECORDED = '(not recorded)';
export const isWithheld = (question?: string) => question === ERASED || question === NOT_RECORDED;

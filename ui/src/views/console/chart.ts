// Which results suit a chart: a first column that names the rows, and another with numbers.

import type { Result } from './requests';

export const BARS_MAX = 50;
/** Steps count as even up to the ratio of the longest month to the shortest, with room for a change of the clocks. */
const EVEN_RATIO_MAX = 1.12;

/** Return the positions of the columns that can be drawn against the first. */
export function measures({ columns, rows, graph }: Result): number[] {
  if (rows.length < 2 || graph.nodes.length) return [];
  const hasNumber = (i: number) => rows.some((row) => Number.isFinite(Number(row[i] ?? NaN)));
  return columns.flatMap(({ numeric }, i) => (i && numeric && hasNumber(i) ? [i] : []));
}

/** Return the positions of the columns that name a row: the first, and all others that hold no numbers. */
export const names = ({ columns }: Result) => columns.flatMap(({ numeric }, i) => (i && numeric ? [] : [i]));

/** Return a date's or a time's milliseconds. One without a zone counts as UTC, in which no hour is skipped. */
function timeOf(text: string): number {
  if (!/^\d{4}-\d\d(-\d\d|$)/.test(text)) return NaN;
  return Date.parse(/T[\d:.]+$/.test(text) ? `${text}Z` : text.replace(/\[.*/, ''));
}

/** Return each row's place along a line, if the first column holds dates or numbers in order. */
export function positions({ columns, rows }: Result): number[] | undefined {
  const places = rows.map(([text]) => (columns[0].numeric ? Number(text ?? NaN) : timeOf(text ?? '')));
  const steps = new Set(places.slice(1).map((place, i) => Math.sign(place - places[i])));
  const isOrdered = places.every(Number.isFinite) && steps.size === 1 && !steps.has(0);
  return isOrdered && rows.length > (columns[0].numeric ? 12 : 2) ? places : undefined;
}

/** Return round numbers within a range, at most about five, to label an axis. */
export function ticks(low: number, high: number): number[] {
  if (low === high) return [low];
  const rough = (high - low) / 5;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= rough)!;
  const [first, last] = [Math.ceil(low / step), Math.floor(high / step)];
  return Array.from({ length: last - first + 1 }, (_, i) => (first + i) * step + 0); // adding 0 turns -0 into 0
}

/** Return up to `most` points, in order and far enough apart that their names fit along an axis. */
export function spaced<Point extends { at: number }>(points: Point[], most: number): Point[] {
  const last = points.at(-1)!;
  const gap = (last.at - points[0].at) / most;
  const steps = points.slice(1).map(({ at }, i) => at - points[i].at);
  const shortest = Math.min(...steps);
  if (Math.max(...steps) <= EVEN_RATIO_MAX * shortest) {
    const stride = Math.ceil(gap / shortest);
    return points.filter((_, i) => i % stride === 0);
  }
  const chosen = [points[0]];
  for (const point of points) if (point.at - chosen.at(-1)!.at >= gap && last.at - point.at >= gap) chosen.push(point);
  return [...chosen, last];
}

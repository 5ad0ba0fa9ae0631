export interface Part {
  kind: 'same' | 'old' | 'new';
  text: string;
}

/** Beyond this many pairs of words, the differing middle counts as replaced whole. */
const PAIRS_MAX = 1_000_000;

/** Split into words and punctuation, each with the space before it. A time or a decimal number is one word. */
const words = (text: string): string[] => text.match(/\s*(?:[^\s.,;!?]+(?:[.,]\d+)*|\S)|\s+/g) ?? [];

/** Compare two texts word by word. */
export function diff(before: string, after: string): Part[] {
  const [a, b] = [words(before), words(after)];
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;

  const parts: Part[] = [];
  function add(kind: Part['kind'], text: string) {
    const last = parts.at(-1);
    if (last?.kind === kind) last.text += text;
    else if (text) parts.push({ kind, text });
  }
  add('same', a.slice(0, head).join(''));
  align(a.slice(head, a.length - tail), b.slice(head, b.length - tail), add);
  add('same', a.slice(a.length - tail).join(''));
  return parts;
}

/** Report the words of both lists along their longest common subsequence. */
function align(a: string[], b: string[], add: (kind: Part['kind'], text: string) => void): void {
  if ((a.length + 1) * (b.length + 1) > PAIRS_MAX) {
    add('old', a.join(''));
    return add('new', b.join(''));
  }
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (a[i] === b[j]) {
      add('same', a[i++]);
      j++;
    } else if (i < a.length && (j === b.length || common[i + 1][j] >= common[i][j + 1])) add('old', a[i++]);
    else add('new', b[j++]);
  }
}

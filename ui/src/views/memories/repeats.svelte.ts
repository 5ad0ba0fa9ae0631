// Other memories that may repeat one that was just corrected or removed, such as the messages it was learned from.

import { call, type Answer } from '../../lib/api';
import { say, toast } from '../../lib/changes.svelte';
import { count } from '../../lib/words';

/** The same as `SAME_SCORE_MIN` of memory/search/similar.py. */
const SCORE_MIN = 0.35;
const WORD = /[\p{L}\p{N}]+/gu;

/** Setting `shown` opens their dialog. */
export const repeats = $state({ shown: undefined as Answer<'similar'>['memories'] | undefined });

/**
 * Add them to the message about a removal. After a correction to `now`, only those count that have a word which it took
 * out. They would overrule it, so their dialog opens at once.
 */
export async function mentionRepeats(memory: { id: string; content: string; space?: string }, now = ''): Promise<void> {
  const { transaction } = toast;
  const wordsOf = (text: string) => new Set(text.toLowerCase().match(WORD));
  const kept = wordsOf(now);
  const gone = [...wordsOf(memory.content)].filter((word) => !kept.has(word));
  const inputs = { to: memory.content, space: memory.space };
  const { memories } = await call('similar', inputs).catch(() => ({ memories: [] }));
  const others = memories.filter(({ id, score, content }) => {
    const words = wordsOf(content);
    return id !== memory.id && score >= SCORE_MIN && gone.some((word) => words.has(word));
  });
  if (!others.length || toast.transaction !== transaction) return;
  if (now) repeats.shown = others;
  else {
    const text = `${toast.text} But ${count(others.length, 'other memory', 'other memories')} may say the same.`;
    say(text, transaction, ['Show', () => (repeats.shown = others)]);
  }
}

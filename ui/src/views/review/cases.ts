// What `review` answers, and the words for each kind of case.

import type { Answer, Item } from '../../lib/api';

type Answered = Item<Answer<'review'>['cases']>;
/** The schema says neither which kinds there are, nor that a case always has memories. */
export type Case = Required<Pick<Answered, 'memories'>> & Answered & { kind: keyof typeof KINDS };

export type Review = Omit<Answer<'review'>, 'cases'> & { cases?: Case[] };

export const KINDS = {
  hidden: {
    label: 'Not to be kept',
    question: 'Erase this for good?',
    why: 'No assistant is given this memory, but it is still on the disk. Others may say the same: Erase lists them.',
  },
  deleted: {
    label: 'Removed elsewhere',
    question: 'Remove them here too?',
    why: 'Another machine removed most memories, such as this one. No assistant is given them.',
  },
  conflict: {
    label: 'Contradiction',
    question: 'Which one is true?',
    why: 'They contradict each other, and assistants are given both.',
  },
  pending: {
    label: 'Held back',
    question: 'May assistants use this?',
    why: 'No assistant is given it until you keep it.',
  },
  contradiction: {
    label: 'Possible contradiction',
    question: 'Can both be true?',
    why: 'Their wording suggests not, and assistants are given both.',
  },
  outdated: {
    label: 'Perhaps outdated',
    question: 'Does the second replace the first?',
    why: 'It seems to tell of a change. Until you decide, the first is marked, and left out of the briefing.',
  },
  proposal: {
    label: 'Proposal',
    question: 'Is this right?',
    why: 'An assistant is not sure, and asks you. Until then, it is in use as a guess.',
  },
  faded: {
    label: 'Faded',
    question: 'Do you still need this?',
    why: 'It is old, and the query log shows no assistant using it.',
  },
  due: { label: 'Due', question: 'Is this still right?', why: 'The day set for checking it has come.' },
  duplicate: { label: 'Twice', question: 'Is this the same?', why: 'They are worded much alike.' },
  changed: {
    label: 'Changed',
    question: 'Is this right?',
    why: 'An assistant has changed it, or your decision was undone.',
  },
  new: { label: 'New', question: 'Is this right?', why: 'It was stored since your last review, and is in use.' },
};

/** What each verdict reports, and records as the reason. */
export const DONE = {
  keep: 'Kept',
  retract: 'Removed as wrong',
  archive: 'Removed as outdated',
  prefer: 'Kept one and removed the other as wrong',
  supersede: 'Replaced the older one',
  merge: 'Merged',
};

/** The memory that stands for a case in the list and the address. */
export const newer = ({ memories }: Case) => memories.at(-1)!;

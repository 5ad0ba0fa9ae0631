// Rank the manual's sections for a question in a reader's own words.
//
// The site generator's search needs every word in one section, as it is spelled there. It found nothing for "stop
// capturing" or "hook not working". This one ranks by BM25 over stems, so that some of the words are enough.

import MiniSearch from 'minisearch';
import { stemmer } from 'stemmer';

/** A heading with the text below it. */
export interface Section {
  address: string;
  page: string;
  title: string;
  text: string;
  /** Whether it is on a generated page, which names everything and explains little. */
  isReference: boolean;
}

export interface Result {
  section: Section;
  /** The stems that it matches. */
  terms: string[];
}

const WORD = /[\p{L}\p{N}]+/gu;
const FILLER = new Set(
  `a an and are as at be by can do does for from how i if in into is it its me my of on or that the this to want was what
  when which with you your`.split(/\s+/),
);
const stemOf = (word: string) => (word === 'https' ? word : stemmer(word)); // it is no plural
/** Words that readers use for the same thing. */
const SYNONYMS = [
  'delete remove forget erase wipe',
  'correct fix edit change mend',
  'machine computer laptop device pc',
  'stop disable off pause',
  'undo revert rollback',
  'upgrade update',
  'install setup',
  'assistant agent',
  'team colleague',
  'folder directory',
  'slow speed performance',
  'error problem fail troubleshoot',
  'authentication login password',
  'tls ssl https',
].map((group) => group.split(' ').map(stemOf));
const SYNONYM_WEIGHT = 0.5;
const REFERENCE_WEIGHT = 0.2;
/** What the further sections of a page add to its best one. */
const FURTHER_WEIGHT = 0.15;
const FURTHER_MAX = 2;

export const stemsOf = (text: string) =>
  (text.toLowerCase().match(WORD) ?? []).filter((word) => !FILLER.has(word)).map(stemOf);

/** The stems, and each pair of neighbours as a term of its own, so that a phrase counts more than its scattered words. */
function termsOf(text: string): string[] {
  const stems = stemsOf(text);
  return [...stems, ...stems.slice(1).map((stem, place) => `${stems[place]} ${stem}`)];
}

/** Index the sections. The returned function gives the best section of each page that matches, best page first. */
export function searcher(sections: Section[]): (question: string) => Result[] {
  const index = new MiniSearch<Section & { id: number }>({ fields: ['page', 'title', 'text'], tokenize: termsOf });
  index.addAll(sections.map((section, id) => ({ ...section, id })));
  const holders = (stem: string) => index.search(stem, { tokenize: (text) => [text] }).length;
  /** A word that the manual lacks may be half typed, or misspelt. */
  const isUnknown = (term: string) => !term.includes(' ') && !holders(term);

  return (question) => {
    const asked = termsOf(question);
    const words = stemsOf(question).map((stem) => ({
      spellings: [stem, ...SYNONYMS.filter((group) => group.includes(stem)).flat()],
      rarity: Math.log(1 + sections.length / (1 + holders(stem))),
    }));
    const hits = index.search(question, {
      tokenize: () => [...new Set([...asked, ...words.flatMap((word) => word.spellings)])],
      boost: { page: 2, title: 2.5 },
      boostTerm: (term) => (asked.includes(term) ? 1 : SYNONYM_WEIGHT),
      boostDocument: (id) => (sections[id].isReference ? REFERENCE_WEIGHT : 1),
      prefix: isUnknown,
      fuzzy: (term) => term.length > 4 && isUnknown(term) && 0.25,
    });
    // MiniSearch multiplies a score by the number of matching terms, synonyms too. Rare words should count instead.
    for (const hit of hits) {
      const found = words.filter(({ spellings }) => spellings.some((stem) => hit.queryTerms.includes(stem)));
      hit.score *= found.reduce((sum, word) => sum + word.rarity, 0) ** 2 / hit.queryTerms.length;
    }
    const pages = new Map<string, Result & { score: number; further: number }>();
    for (const { id, terms, score } of hits.sort((a, b) => b.score - a.score)) {
      const section = sections[id];
      const file = section.address.split('#')[0];
      const best = pages.get(file);
      if (!best) pages.set(file, { section, terms, score, further: 0 });
      else if (best.further++ < FURTHER_MAX) best.score += FURTHER_WEIGHT * score;
    }
    return [...pages.values()].sort((a, b) => b.score - a.score);
  };
}

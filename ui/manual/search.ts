// The search dialog of the manual's site. `docs/build_site.py` adds it to each page, and writes the sections.

import { searcher, stemsOf, type Result, type Section } from './ranking';

const RESULTS_MAX = 10;
const EXCERPT_WORDS = 28;
const root = (document.currentScript as HTMLScriptElement).src;
const dialog = document.querySelector<HTMLDialogElement>('#manual-search')!;
const input = dialog.querySelector('input')!;
const status = dialog.querySelector('p')!;
const list = dialog.querySelector('ol')!;
let search: ReturnType<typeof searcher> | undefined;
let isLoading = false;

/** A page that is opened as a file may load scripts, but not fetch data. */
function loadSections(): void {
  const script = Object.assign(document.createElement('script'), { src: new URL('sections.js', root) });
  script.onload = () => {
    search = searcher((window as unknown as { sections: Section[] }).sections);
    show();
  };
  document.head.append(script);
}

function open(): void {
  if (!isLoading) loadSections();
  isLoading = true;
  dialog.showModal();
  input.select();
}

function element(tag: string, ...children: (Node | string)[]): HTMLElement {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

/** Return some words from just before the first match, with the matches marked. */
function excerpt(text: string, terms: string[]): (Node | string)[] {
  const words = text.split(/\s+/);
  const matches = (word: string) => stemsOf(word).some((stem) => terms.includes(stem));
  const start = Math.max(0, words.findIndex(matches) - 6);
  const shown = words.slice(start, start + EXCERPT_WORDS);
  return [start ? '… ' : '', ...shown.flatMap((word) => [matches(word) ? element('mark', word) : word, ' '])];
}

function item({ section, terms }: Result): HTMLElement {
  const title = section.title === section.page ? section.page : `${section.page} › ${section.title}`;
  const link = element('a', element('b', title), element('span', ...excerpt(section.text, terms)));
  link.setAttribute('href', new URL(section.address, root).href);
  return element('li', link);
}

function show(): void {
  if (!search) return;
  const results = search(input.value).slice(0, RESULTS_MAX);
  list.replaceChildren(...results.map(item));
  status.textContent = results.length || !input.value.trim() ? '' : 'Nothing was found. Try other words.';
}

function onkeydown(event: KeyboardEvent): void {
  const stops = [input, ...list.querySelectorAll('a')];
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step) stops[stops.indexOf(event.target as HTMLInputElement) + step]?.focus();
  else if (event.key === 'Enter' && event.target === input) stops[1]?.click();
  else return event.stopPropagation(); // the site has keys of its own
  event.preventDefault();
}

input.addEventListener('input', show);
dialog.addEventListener('keydown', onkeydown);
dialog.addEventListener('click', ({ target }) => {
  if (target === dialog || (target as Element).closest('a')) dialog.close();
});
for (const opener of document.querySelectorAll('.md-search__button, label[for=__search]')) {
  opener.addEventListener('click', (event) => {
    event.preventDefault();
    open();
  });
}
addEventListener('keydown', (event) => {
  if (event.key !== '/' && !(event.key === 'k' && (event.ctrlKey || event.metaKey))) return;
  event.preventDefault();
  open();
});

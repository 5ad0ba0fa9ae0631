// Builds DOM nodes from stored Markdown. Stored text only ever becomes text nodes and checked link targets, so it can
// neither run nor load anything. People come here to check what assistants read, so no words may get lost either.

import markdownIt, { type Token } from 'markdown-it';
import { splitFrontMatter, type Field } from './fields';

/** Longer texts are shown as they are written, which costs no time. */
const CHARACTERS_MAX = 30_000;
/** Browsers crash on elements that are nested thousands deep. */
const DEPTH_MAX = 30;
/** The number of characters that the narrowest list is sure to show. */
const LATE = 60;
const WIKILINK = /!?\[\[([^[\]\n|]{1,200})(?:\|([^[\]\n]{1,200}))?\]\]/;
/** The start of a link at the end of an excerpt. */
const CUT_LINK = /\[([^[\]\n]{1,200})\]\([^\s)]{0,300}$/;
const TASK = /^\[([ xX])\] /;

// Link definitions would be invisible. The other rules turn too much plain text into something else.
const parser = markdownIt({ linkify: true }).disable(['reference', 'entity', 'code', 'lheading', 'text_join']);
parser.linkify.set({ fuzzyLink: false });
parser.validateLink = () => true; // `link` decides, and shows the targets that it refuses
parser.normalizeLink = parser.normalizeLinkText = (target) => target;
const paragraph = parser.block.ruler.getRules('').at(-1)!;
// ">5 people" and ">.<" are no quotations.
parser.block.ruler.before('blockquote', 'greater', (state, line, end, silent) => {
  const start = state.bMarks[line] + state.tShift[line];
  return /^>[^\s>]/.test(state.src.slice(start, start + 2)) && paragraph(state, line, end, silent);
});

export interface Style {
  /** Whether to build paragraphs, lists, tables and links. Otherwise the result fits into a line or another link. */
  blocks?: boolean;
  /** Whether the text is no Markdown. */
  verbatim?: boolean;
  /** Words to mark. */
  search?: string;
  /** Whether to begin shortly before the first of those words, or else before the first difference from `unlike`. */
  excerpt?: boolean;
  unlike?: string;
}

export function render(text: string, style: Style): DocumentFragment {
  const { blocks, verbatim, search = '' } = style;
  const root = document.createDocumentFragment();
  const [fields, rest] = verbatim || text.length > CHARACTERS_MAX ? [[], text] : splitFrontMatter(text);
  const body = blocks || verbatim ? rest : rest.replace(CUT_LINK, '$1…');
  const tokens = verbatim ? undefined : parse(body);
  if (fields.length) root.append(fieldList(fields, !!blocks), blocks || !body ? '' : '\n');
  if (!tokens) root.append(element('span', 'as-written', body));
  else if (blocks) addBlocks(root, tokens);
  else addLines(root, tokens);
  // A text of signs alone, such as "#" or "-", would leave nothing to read or click.
  if (!root.textContent?.trim()) root.replaceChildren(text);
  if (style.excerpt) skipTo(root, style);
  mark(root, search);
  return root;
}

/** Return the tokens of a text, unless it is too large or the parser drops some of its letters. */
function parse(text: string): Token[] | undefined {
  if (text.length > CHARACTERS_MAX) return;
  // The parser fills up short rows, so a small text can make a huge table.
  const lines = text.split('\n');
  const columns = Math.max(...lines.map((line) => line.split('|').length));
  if (columns * lines.length > 2 * text.length + 100) return;
  const tokens = parser.parse(text, {});
  const letters = (some: string) => some.replace(/\P{L}+/gu, '').length;
  const kept = tokens.map((token) => token.info + token.content).join('');
  return letters(kept) < letters(text) ? undefined : tokens;
}

function element(tag: string, name = '', ...children: (Node | string)[]): HTMLElement {
  const made = document.createElement(tag);
  if (name) made.className = name;
  made.append(...children);
  return made;
}

function fieldList(fields: Field[], hasLinks: boolean): HTMLElement {
  const list = element('span', 'fields-of-note');
  for (const [name, text] of fields) {
    const value = element('bdi');
    addInline(value, parser.parseInline(text, {})[0], hasLinks, false);
    list.append(element('bdi', 'name', `${name}:`), ' ', value, ' ');
  }
  return list;
}

/** A box that scrolls sideways, which the keyboard must be able to reach. */
const scrolling = (box: HTMLElement) => Object.assign(box, { tabIndex: 0 });

function addBlocks(root: ParentNode, tokens: Token[]): void {
  const open = [root];
  for (const [place, token] of tokens.entries()) {
    const parent = open.at(-1)!;
    if (token.nesting < 0) open.pop();
    else if (token.nesting > 0) open.push(parent.appendChild(block(token)));
    else if (token.type === 'hr') parent.append(element('hr'));
    else if (token.type === 'fence') {
      const language = token.info.trim() && element('small', '', token.info);
      parent.append(scrolling(element('pre', '', language, element('code', '', token.content.trimEnd()))));
    } else {
      const isItem = tokens[place - 2]?.type === 'list_item_open';
      if (isItem && TASK.test(token.content)) (parent.parentNode as Element).className = 'task';
      addInline(parent, token, true, isItem);
    }
  }
}

function block(token: Token): HTMLElement {
  // A heading within a text is none of the page.
  if (token.type === 'heading_open') return element('p', `heading ${token.tag}`);
  if (token.type === 'table_open') return scrolling(element('table'));
  // A table's corner is often empty, which a header cell must not be.
  if (token.type === 'th_open') return element('td', 'head');
  const made = element(token.tag);
  // Items keep the number or sign that they were written with.
  if (token.type === 'list_item_open' && token.info) made.setAttribute('value', token.info);
  if (token.type === 'bullet_list_open') made.dataset.sign = token.markup;
  if (token.type === 'paragraph_open') made.dir = 'auto';
  return made;
}

/** Put each block on a line of its own. */
function addLines(root: ParentNode, tokens: Token[]): void {
  let before = '';
  for (const [place, token] of tokens.entries()) {
    if (token.type === 'list_item_open') before += token.info ? `${token.info}${token.markup} ` : `${token.markup} `;
    if (token.nesting || !(token.content || token.type === 'hr')) continue;
    const opener = tokens[place - 1]?.type;
    const isItem = tokens[place - 2]?.type === 'list_item_open';
    const isNextCell = /^t[hd]_open/.test(opener) && tokens[place - 2].type !== 'tr_open';
    if (root.firstChild) root.append(isNextCell ? ' · ' : '\n');
    if (!(isItem && TASK.test(token.content))) root.append(before.replace(/[-*] /g, '– '));
    before = '';
    if (token.type === 'hr') root.append('—');
    else if (token.type === 'fence') root.append(element('code', '', token.content.trim()));
    else addInline(opener === 'heading_open' ? root.appendChild(element('strong')) : root, token, false, isItem);
  }
}

function addInline(root: ParentNode, { children, content }: Token, hasLinks: boolean, isItem: boolean): void {
  const open = [{ parent: root, close: () => {} }];
  const tokens = children ?? [];
  for (const [place, token] of tokens.entries()) {
    const { parent } = open.at(-1)!;
    if (token.nesting < 0) open.pop()!.close();
    else if (token.type === 'link_open') {
      const label = parent.appendChild(element('span'));
      if (tokens[place + 1].type === 'link_close') label.append(targetOf(token));
      open.push({ parent: label, close: () => hasLinks && link(label, token) });
    } else if (token.nesting > 0) {
      const isLiteral = open.length > DEPTH_MAX || isNoEmphasis(token, tokens, place);
      if (isLiteral) parent.append(token.markup);
      open.push({
        parent: isLiteral ? parent : parent.appendChild(element(token.tag)),
        close: () => isLiteral && parent.append(token.markup),
      });
    } else if (token.type === 'image') {
      const label = parent.appendChild(element('span', 'image', token.content ? `Image: ${token.content}` : 'Image'));
      const isInLink = open.length > 1;
      if (hasLinks) link(label, token, !isInLink);
    } else if (token.type === 'code_inline') parent.append(element('code', '', token.content));
    else if (token.type.endsWith('break')) parent.append('\n');
    else if (token.type === 'text_special')
      parent.append(token.markup); // paths and patterns keep their backslashes
    else if (isItem && place === 0 && TASK.test(content)) {
      addText(parent, token.content.replace(TASK, content[1] === ' ' ? '☐ ' : '☑ '));
    } else addText(parent, token.content);
  }
}

/** Whether the signs are more likely those of "2*3*4", a path's pattern or "__init__". */
function isNoEmphasis({ markup }: Token, tokens: Token[], place: number): boolean {
  const before = tokens[place - 1];
  return markup === '__' || (before?.type === 'text' && /[A-Za-z0-9/.]$/.test(before.content.slice(-1)));
}

function addText(parent: ParentNode, text: string): void {
  const parts = text.split(WIKILINK);
  parent.append(parts[0]);
  for (let place = 1; place < parts.length; place += 3) {
    const [page, alias, after] = parts.slice(place, place + 3);
    parent.append(Object.assign(element('span', 'wikilink', alias ?? page), { title: page }), after);
  }
}

const targetOf = (token: Token) => String(token.attrGet('href') ?? token.attrGet('src') ?? '');

/** Make `label` a link if its target is a web or mail address. Say where it leads, unless the label does. */
function link(label: HTMLElement, token: Token, mayOpen = true): void {
  const target = targetOf(token);
  const url = /^(https?:\/\/|mailto:)/i.test(target) && URL.canParse(target) ? new URL(target) : undefined;
  const text = label.textContent;
  const leadsTo = url ? url.host || url.pathname : target;
  const isPlain = text === leadsTo || (!!url && [text, `${text}/`].includes(url.href) && !url.username);
  const notes = [!isPlain && leadsTo, token.attrGet('title')].filter(Boolean).join(', ');
  if (notes) label.after(' ', element('small', '', `(${notes})`));
  if (!url || !mayOpen) return;
  const anchor = Object.assign(element('a'), { href: url.href, title: url.href, target: '_blank', rel: 'noreferrer' });
  label.replaceWith(anchor);
  anchor.append(text.trim() ? label : url.href);
}

function patternOf(search: string): RegExp | undefined {
  const words = search.match(/[\p{L}\p{M}\p{N}]{3,}/gu);
  return words ? new RegExp(`(?<!\\p{L})(${words.join('|')})`, 'iu') : undefined;
}

/** Drop the start of a rendered line, if what the reader looks for comes too late to be seen. */
function skipTo(root: DocumentFragment, { search = '', unlike = '' }: Style): void {
  const text = root.textContent ?? '';
  let place = text.search(patternOf(search) ?? /$^/);
  if (place < 0) {
    const other = render(unlike, {}).textContent ?? '';
    place = text.split('').findIndex((character, at) => character !== other[at]);
  }
  if (place < LATE) return;
  let left = text.lastIndexOf(' ', place - LATE / 3) + 1;
  if (!left) return;
  for (const node of textsIn(root)) {
    const dropped = Math.min(left, node.length);
    node.deleteData(0, dropped);
    left -= dropped;
  }
  root.prepend('… ');
}

function textsIn(root: DocumentFragment): Text[] {
  const texts: Text[] = [];
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) texts.push(walker.currentNode as Text);
  return texts;
}

function mark(root: DocumentFragment, search: string): void {
  const pattern = patternOf(search);
  if (!pattern) return;
  for (const text of textsIn(root)) {
    if (text.length > CHARACTERS_MAX) continue;
    text.replaceWith(...text.data.split(pattern).map((part, place) => (place % 2 ? element('mark', '', part) : part)));
  }
}

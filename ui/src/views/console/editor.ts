/** CodeMirror, set up for MemQL. The server knows the grammar; this file only colours words. */

import {
  acceptCompletion,
  autocompletion,
  closeCompletion,
  moveCompletionSelection,
  type CompletionContext,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { bracketMatching, HighlightStyle, StreamLanguage, syntaxHighlighting } from '@codemirror/language';
import { setDiagnostics } from '@codemirror/lint';
import { Compartment } from '@codemirror/state';
import { EditorView, keymap, lineNumbers, placeholder } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { complete, type Place, type Problem } from './requests';

const CLOSERS: Record<string, RegExp> = {
  "'": /^(?:[^'\\]|\\.)*'/,
  '"': /^(?:[^"\\]|\\.)*"/,
  '`': /^[^`]*`/,
  '/*': /^.*?\*\//,
};

const language = (keywords: Set<string>) =>
  StreamLanguage.define({
    startState: () => ({ opener: '' }),
    languageData: { commentTokens: { line: '//' } },
    token(stream, state) {
      const opener = state.opener || (stream.match(/^(['"`]|\/\*)/) ? stream.current() : '');
      if (opener) {
        state.opener = stream.match(CLOSERS[opener]) ? '' : opener;
        if (state.opener) stream.skipToEnd();
        return opener === '/*' ? 'comment' : opener === '`' ? null : 'string';
      }
      if (stream.match(/^\/\/.*/)) return 'comment';
      if (stream.match(/^(\$\w+|\d[\w.]*)/)) return 'literal';
      if (!stream.match(/^[.:]?[\p{L}\w]+/u)) stream.next();
      return keywords.has(stream.current()) ? 'keyword' : null;
    },
  });

const colours = HighlightStyle.define([
  { tag: tags.keyword, color: 'var(--link)' },
  { tag: tags.literal, color: 'var(--good)' },
  { tag: tags.comment, color: 'var(--faint)', fontStyle: 'italic' },
]);

// CodeMirror's own underlines are `data:` pictures, which the content policy forbids.
const underline = (colour: string) => ({
  backgroundImage: 'none',
  textDecoration: `underline wavy ${colour}`,
  textDecorationSkipInk: 'none',
  textUnderlineOffset: '3px',
});

const theme = EditorView.theme({
  '&': { maxHeight: '40vh' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: '14px/1.6 var(--mono)' },
  '.cm-content': { padding: '10px 0', caretColor: 'var(--ink)' },
  '.cm-gutters': { background: 'none', border: 'none', color: 'var(--faint)', padding: '0 4px' },
  '.cm-placeholder': { color: 'var(--faint)' },
  '.cm-tooltip': {
    background: 'var(--paper)',
    border: '1px solid var(--edge)',
    borderRadius: '6px',
    overflow: 'hidden',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { font: '13px var(--mono)', padding: '4px 10px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--current)', color: 'var(--ink)' },
  '.cm-lintRange-error': underline('var(--bad)'),
  '.cm-lintRange-warning, .cm-lintRange-info': underline('var(--edge)'),
});

/** Replace selected text in place of Chrome, which would keep its colour by an inline style, against the policy. */
function typeOverSelection(event: InputEvent, view: EditorView): boolean {
  const selection = (view.root as Document).getSelection?.(); // the editor's state may lag behind it
  if (event.inputType !== 'insertText' || !event.data || selection?.type !== 'Range') return false;
  const range = selection.getRangeAt(0);
  if (view.state.selection.main.empty) {
    const anchor = view.posAtDOM(range.startContainer, range.startOffset);
    view.dispatch({ selection: { anchor, head: view.posAtDOM(range.endContainer, range.endOffset) } });
  }
  view.dispatch(view.state.replaceSelection(event.data), { userEvent: 'input.type' });
  return true;
}

interface Options {
  parameters: () => string;
  onchange: (text: string) => void;
}

export class Editor {
  #view: EditorView;
  #language = new Compartment();

  constructor(host: HTMLElement, { parameters, onchange }: Options) {
    async function completions(context: CompletionContext) {
      if (!context.explicit && !context.matchBefore(/[\p{L}\w$.:]/u)) return null;
      const found = await complete({ text: context.state.sliceDoc(0, context.pos), parameters: parameters() }).catch(
        () => null,
      );
      return found && { from: found.from, options: found.words.map((label) => ({ label })), filter: false };
    }
    // In a shadow root CodeMirror uses constructed style sheets, which the content policy allows.
    const root = host.attachShadow({ mode: 'open' });
    this.#view = new EditorView({
      root,
      parent: root,
      extensions: [
        this.#language.of([]),
        theme,
        syntaxHighlighting(colours),
        history(),
        lineNumbers(),
        bracketMatching(),
        placeholder('MATCH (n) RETURN n LIMIT 25'),
        // Nothing is preselected, so that Enter after a finished word starts a new line.
        autocompletion({ override: [completions], icons: false, selectOnOpen: false, interactionDelay: 0 }),
        keymap.of([
          {
            key: 'Tab',
            run: (view) => acceptCompletion(view) || (moveCompletionSelection(true)(view) && acceptCompletion(view)),
          },
          ...defaultKeymap.filter(({ key }) => key !== 'Mod-Enter'),
          ...historyKeymap,
        ]),
        EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': 'Query', tabindex: '0' }),
        EditorView.updateListener.of((update) => update.docChanged && onchange(update.state.doc.toString())),
      ],
    });
  }

  /** Show a text, and underline its problems. */
  show(text: string, problems: Problem[]) {
    const { doc } = this.#view.state;
    if (text !== doc.toString()) {
      const insert = this.#view.state.toText(text);
      this.#view.dispatch({ changes: { from: 0, to: doc.length, insert }, selection: { anchor: insert.length } });
    }
    const marks = problems.flatMap(({ place, ...problem }) => (place ? { ...place, ...problem } : []));
    this.#view.dispatch(setDiagnostics(this.#view.state, marks));
  }

  colour(keywords: string[]) {
    this.#view.dispatch({ effects: this.#language.reconfigure(language(new Set(keywords))) });
  }

  focus(place?: Place) {
    if (place) this.#view.dispatch({ selection: { anchor: place.from, head: place.to }, scrollIntoView: true });
    this.#view.focus();
  }

  closeCompletion() {
    closeCompletion(this.#view);
  }

  destroy() {
    this.#view.destroy();
  }
}

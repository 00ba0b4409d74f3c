// SPDX-License-Identifier: MPL-2.0
// The editor's CodeMirror extensions. Tab moves the focus as elsewhere in the browser, and Enter indents automatically.

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { bracketMatching, indentOnInput, indentService, indentUnit } from '@codemirror/language';
import { highlightSelectionMatches, search, searchKeymap } from '@codemirror/search';
import { EditorState, type Extension } from '@codemirror/state';
import { drawSelection, EditorView, keymap, lineNumbers } from '@codemirror/view';
import { editorStrings as strings } from '../../strings/editor.ts';
import { marks } from './diagnostics.ts';

/** Spaces per indentation level. */
const step = 2;

/**
 * Returns the number of spaces by which the web UI's HCL editor indents a line: that of the line above, adjusted for
 * opening and closing brackets.
 */
export function indentationOf(above: string, line: string): number {
  const before = /^\s*/.exec(above)?.[0].replaceAll('\t', ' '.repeat(step)).length ?? 0;
  const opens = /[{([]\s*(?:#.*|\/\/.*)?$/.test(above) ? step : 0;
  const closes = /^\s*[})\]]/.test(line) ? step : 0;
  return Math.max(0, before + opens - closes);
}

const indentation = indentService.of((context, at) => {
  const { doc } = context.state;
  let { number, from, text } = doc.lineAt(at);
  let above = context.simulatedBreak === at ? text.slice(0, at - from) : '';
  while (above.trim() === '' && number > 1) {
    number -= 1;
    above = doc.line(number).text;
  }
  return indentationOf(above, context.textAfterPos(at));
});

const hcl = EditorState.languageData.of(() => [
  { indentOnInput: /^\s*[})\]]$/, commentTokens: { line: '#', block: { open: '/*', close: '*/' } } },
]);

/** Replaces selected text manually. The browser would add inline styles, which the Content Security Policy forbids. */
const replacing = EditorView.domEventHandlers({
  beforeinput: (event, view) => {
    const chosen = document.getSelection();
    if (event.inputType !== 'insertText' || event.data === null || view.composing) return false;
    if (!chosen || chosen.isCollapsed || !view.contentDOM.contains(chosen.anchorNode)) return false;
    const range = chosen.getRangeAt(0);
    const from = view.posAtDOM(range.startContainer, range.startOffset);
    const to = view.posAtDOM(range.endContainer, range.endOffset);
    event.preventDefault();
    const insert = view.state.toText(event.data);
    const selection = { anchor: from + insert.length };
    view.dispatch({
      changes: { from, to, insert },
      selection,
      userEvent: 'input.type',
      scrollIntoView: true,
    });
    return true;
  },
});

/** The CodeMirror extensions of every editor: line numbers, history, indentation, search and highlighting. */
export const baseExtensions: Extension = [
  lineNumbers(),
  history(),
  drawSelection(),
  indentUnit.of(' '.repeat(step)),
  EditorState.tabSize.of(step),
  EditorState.phrases.of(strings.phrases),
  indentation,
  indentOnInput(),
  hcl,
  replacing,
  bracketMatching(),
  search({ top: true }),
  highlightSelectionMatches(),
  keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap]),
  marks,
  // Editable content is focusable anyway, but accessibility checkers only recognize that by its tabindex.
  EditorView.contentAttributes.of({
    tabindex: '0',
    spellcheck: 'false',
    autocapitalize: 'off',
    autocorrect: 'off',
  }),
];

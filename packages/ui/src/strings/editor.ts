// SPDX-License-Identifier: MPL-2.0
// UI strings of the editor for job files and policies.

/** Replacements for CodeMirror's built-in phrases, keyed by the original phrase. */
const phrases = {
  Find: 'Find',
  Replace: 'Replace with',
  next: 'Next',
  previous: 'Previous',
  all: 'All',
  'match case': 'Match case',
  'by word': 'Whole words',
  regexp: 'Regular expression',
  replace: 'Replace',
  'replace all': 'Replace all',
  close: 'Close',
  'current match': 'current match',
  'replaced match on line $': 'replaced match on line $',
  'replaced $ matches': 'replaced $ matches',
  'on line': 'on line',
  'Go to line': 'Go to line',
  go: 'Go',
};

/** UI strings of the code editor for job files and ACL policies. */
export const editorStrings = {
  phrases,
  keys: 'Ctrl-F to find, Ctrl-Z to undo, Tab to leave the editor.',
} as const;

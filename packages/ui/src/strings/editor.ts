// SPDX-License-Identifier: MPL-2.0
// The editor of job files and policies.

/** What CodeMirror says by itself, under its own words. */
const phrases = {
  Find: 'Find',
  Replace: 'Replace with',
  next: 'Next',
  previous: 'Previous',
  all: 'All',
  'match case': 'Match case',
  'by word': 'Whole words',
  regexp: 'Pattern',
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

export const editorTexts = {
  phrases,
  keys: 'Ctrl-F finds, Ctrl-Z takes back, Tab leaves the field.',
} as const;

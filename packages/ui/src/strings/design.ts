// SPDX-License-Identifier: MPL-2.0
// UI strings of the design system's components.

import { pluralize } from './count.ts';

/** UI strings of the design system's shared components. */
export const designStrings = {
  loading: 'Loading…',
  close: 'Close',
  outdated: 'This changed after you opened the dialog. Close it and review the current state.',
  cancel: 'Cancel',
  required: (label: string): string => `${label} is required`,
  hasCrlf: 'Has Windows line endings (CRLF), which are kept.',
  endsInBreak: 'Ends with a line break.',
  retry: 'Try again',
  copy: 'Copy',
  copied: 'Copied',
  more: 'More',
  namespace: 'Namespace',
  none: 'none',
  never: 'never',
  outOf: (limits: readonly string[]): string => `of ${limits.join(', ')}`,
  chartSummary: (label: string, value: string, peak: string): string => `${label}: ${value}, peak ${peak}`,
  justNow: 'now',
  moments: 'a few seconds',
  ago: (age: string): string => `${age} ago`,
  inFuture: (age: string): string => `in ${age}`,
  sortBy: (column: string): string => `Sort by ${column}`,
  breadcrumbs: 'Breadcrumbs',
  first: 'First page',
  previous: 'Previous',
  next: 'Next',
  showChanges: (count: number): string => `Show ${pluralize(count, 'change')}`,
  working: 'Working…',
  dismiss: 'Dismiss',
  noRows: 'No items',
  countOf: (shown: number, all: number): string => `${shown} of ${all}`,
} as const;

/** UI strings for an object that someone else changed during an edit. */
export const conflictStrings = {
  changed: 'Someone else changed this while you were editing it',
  deleted: 'Someone else deleted this while you were editing it',
  theirs: 'Their version',
  mine: 'Your draft',
  keep: 'Keep my draft',
  discard: 'Discard my draft',
  notSaved: 'Not saved, because someone else changed it first.',
  unresolved: 'Keep or discard your draft first',
} as const;

/** Names an object together with its namespace, as every dialog does: `web in namespace prod`. */
export const inNamespace = (name: string, namespace: string): string => `${name} in namespace ${namespace}`;

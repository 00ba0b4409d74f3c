// SPDX-License-Identifier: MPL-2.0
// What the parts of the design system say by themselves.

import { counted } from './count.ts';

export const designTexts = {
  loading: 'Loading…',
  close: 'Close',
  cancel: 'Cancel',
  retry: 'Try again',
  copy: 'Copy',
  copied: 'Copied',
  more: 'More',
  none: 'none',
  never: 'never',
  justNow: 'now',
  ago: (age: string): string => `${age} ago`,
  ahead: (age: string): string => `in ${age}`,
  sortBy: (column: string): string => `Sort by ${column}`,
  crumbs: 'Where this page lies',
  first: 'First page',
  previous: 'Previous',
  next: 'Next',
  changesHeld: (count: number): string => `${counted(count, 'change')}, show`,
  working: 'Working…',
  dismiss: 'Dismiss',
  noRows: 'Nothing here',
  shortOf: (shown: number, all: number): string => `${shown} of ${all}`,
} as const;

// SPDX-License-Identifier: MPL-2.0
// UI strings of the design system's components.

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
  crumbs: 'Breadcrumbs',
  first: 'First page',
  previous: 'Previous',
  next: 'Next',
  changesHeld: (count: number): string => `Show ${counted(count, 'change')}`,
  working: 'Working…',
  dismiss: 'Dismiss',
  noRows: 'No items',
  shortOf: (shown: number, all: number): string => `${shown} of ${all}`,
} as const;

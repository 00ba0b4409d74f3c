// SPDX-License-Identifier: MPL-2.0
// The shared layout of region-wide list pages.

export { type ListQuery, parseListQuery, ListPage } from './list-page.tsx';

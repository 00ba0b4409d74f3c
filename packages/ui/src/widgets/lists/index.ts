// SPDX-License-Identifier: MPL-2.0
// The shared layout of region-wide list pages.

export { ListPage, parseListQuery } from './list-page.tsx';

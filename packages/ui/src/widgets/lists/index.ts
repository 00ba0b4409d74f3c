// SPDX-License-Identifier: MPL-2.0
// The shared layout of region-wide list pages.

export { type Chosen, chosenOf, ListPage } from './list-page.tsx';

// SPDX-License-Identifier: MPL-2.0

/** Settings of fuzzy search (the `search` block). */
export interface SearchOptions {
  readonly fuzzyEnabled: boolean;
  /** Maximum number of matching objects per context. */
  readonly limitQuery: number;
  /** Maximum number of results per context. */
  readonly limitResults: number;
  /** Minimum length of a search term, in characters. */
  readonly minTermLength: number;
}

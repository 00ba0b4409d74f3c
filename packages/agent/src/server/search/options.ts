// SPDX-License-Identifier: MPL-2.0

export interface SearchOptions {
  readonly fuzzyEnabled: boolean;
  /** matching objects of one kind that a fuzzy search takes */
  readonly limitQuery: number;
  /** results of one kind in its answer */
  readonly limitResults: number;
  /** shorter texts are refused, in characters */
  readonly minTermLength: number;
}

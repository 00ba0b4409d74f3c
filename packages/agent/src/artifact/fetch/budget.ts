// SPDX-License-Identifier: MPL-2.0
// Enforces the client's limits on the size of an artifact.

import { AppError } from '#base';
import { type FetchLimits, limitKeys } from '../protocol.ts';

/** Counts an artifact's downloaded bytes, unpacked bytes and files against the client's limits. */
export class DownloadBudget {
  readonly #limits: FetchLimits;
  readonly #used = { downloadBytes: 0, unpackedBytes: 0, files: 0 };

  constructor(limits: FetchLimits) {
    this.#limits = limits;
  }

  /** Adds to a counter. A limit of 0 is unlimited. @throws AppError `invalid` that names the exceeded limit */
  add(what: keyof FetchLimits, amount: number): void {
    this.#used[what] += amount;
    this.check(what, this.#used[what]);
  }

  /** Checks a total against its limit without counting it. */
  check(what: keyof FetchLimits, amount: number): void {
    const limit = this.#limits[what];
    if (limit === 0 || amount <= limit) return;
    const unit = what === 'files' ? 'files' : 'bytes';
    const subject = what === 'downloadBytes' ? 'the download has' : 'the unpacked archive has';
    throw new AppError(
      'invalid',
      `${subject} more than ${limit} ${unit}, the limit of this client (${limitKeys[what]})`,
    );
  }
}

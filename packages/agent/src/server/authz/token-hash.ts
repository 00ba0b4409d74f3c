// SPDX-License-Identifier: MPL-2.0
// Tokens are looked up by hash, often several times per request, so the last hash is cached.

import { hash, timingSafeEqual } from 'node:crypto';

/** Maximum size of the cached token, in bytes. Secrets are UUIDs. */
const keptBytes = 64;

/** Hashes token secrets and caches the most recent result. */
export class TokenHasher {
  readonly #last = Buffer.alloc(keptBytes);
  readonly #given = Buffer.alloc(keptBytes);
  #lastLength = 0;
  #lastHash = '';

  /** Returns the hex SHA-256. The cached token is compared in constant time. */
  of(token: string): string {
    if (token.length > keptBytes || Buffer.byteLength(token) > keptBytes) return hash('sha256', token);
    this.#given.fill(0);
    const length = this.#given.write(token);
    const isLast = timingSafeEqual(this.#given, this.#last) && length === this.#lastLength;
    if (isLast && this.#lastHash !== '') return this.#lastHash;
    this.#lastHash = hash('sha256', token);
    this.#given.copy(this.#last);
    this.#lastLength = length;
    return this.#lastHash;
  }
}

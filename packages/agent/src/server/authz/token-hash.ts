// SPDX-License-Identifier: MPL-2.0
// Tokens are looked up by their hash. One request asks several times who shows its token, and the next one is often of the
// same caller: the last answer is kept.

import { hash, timingSafeEqual } from 'node:crypto';

/** Bytes of a token that is kept; secrets are UUIDs. */
const keptBytes = 64;

export class TokenHash {
  readonly #last = Buffer.alloc(keptBytes);
  readonly #given = Buffer.alloc(keptBytes);
  #lastLength = 0;
  #lastHash = '';

  /** SHA-256 in hex. How long it takes says nothing about the token that is kept. */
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

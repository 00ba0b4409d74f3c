// SPDX-License-Identifier: MPL-2.0
// A wrapper that keeps a secret value from accidentally reaching logs, error messages or JSON.

import { inspect } from 'node:util';

const redacted = '[redacted]';

/** A secret string that prints and serializes as `[redacted]`. */
export class Secret {
  readonly #value: string;
  constructor(value: string) {
    this.#value = value;
  }
  /** Returns the secret value. Call it only at the point of use, and do not store the result. */
  reveal(): string {
    return this.#value;
  }
  toString(): string {
    return redacted;
  }
  toJSON(): string {
    return redacted;
  }
  [inspect.custom](): string {
    return redacted;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Escape sequences of an interactive session: at the start of a line, `~.` disconnects and `~~` sends one `~`.

const dot = 0x2e;
const lineEnds = new Set([0x0a, 0x0d]);

interface Filtered {
  /** Bytes to send to the remote process. */
  readonly data: Buffer;
  /** Whether the user typed the disconnect sequence. */
  readonly leave: boolean;
}

/** Removes SSH-style escape sequences from the input of an exec session and detects the disconnect sequence. */
export class EscapeFilter {
  readonly #escape: number | undefined;
  #atLineStart = true;
  /** Whether the last byte was an escape character that the next byte will interpret. */
  #pending = false;

  /** @param escapeKey a single character, or "none". @throws Error for anything else */
  constructor(escapeKey: string) {
    if (escapeKey !== 'none' && Buffer.byteLength(escapeKey) !== 1)
      throw new Error('-e requires "none" or a single character');
    this.#escape = escapeKey === 'none' ? undefined : escapeKey.charCodeAt(0);
  }

  push(typed: Uint8Array): Filtered {
    if (this.#escape === undefined) return { data: Buffer.from(typed), leave: false };
    const out: number[] = [];
    for (const byte of typed) {
      if (this.#pending) {
        this.#pending = false;
        if (byte === dot) return { data: Buffer.from(out), leave: true };
        // A doubled escape character sends one; otherwise both characters are sent.
        if (byte !== this.#escape) out.push(this.#escape);
        this.#take(byte, out);
      } else if (byte === this.#escape && this.#atLineStart) this.#pending = true;
      else this.#take(byte, out);
    }
    return { data: Buffer.from(out), leave: false };
  }

  /** Returns a pending escape character once the input has ended. */
  end(): Buffer {
    return this.#pending && this.#escape !== undefined ? Buffer.of(this.#escape) : Buffer.alloc(0);
  }

  #take(byte: number, out: number[]): void {
    out.push(byte);
    this.#atLineStart = lineEnds.has(byte);
  }
}

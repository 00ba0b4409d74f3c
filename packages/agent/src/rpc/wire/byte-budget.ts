// SPDX-License-Identifier: MPL-2.0
// A byte limit that several readers share.

/** A limit on buffered bytes that the message readers of one RPC connection share. */
export class ByteBudget {
  #left: number;

  constructor(bytes: number) {
    this.#left = bytes;
  }

  /** False when there is not enough left; then nothing was taken. */
  take(bytes: number): boolean {
    if (bytes > this.#left) return false;
    this.#left -= bytes;
    return true;
  }

  give(bytes: number): void {
    this.#left += bytes;
  }
}

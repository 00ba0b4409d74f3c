// SPDX-License-Identifier: MPL-2.0
// Detects replayed gossip messages by their nonce.

/** Nonces that are remembered at least; twice as many at most. */
const remembered = 16_384;

/** Remembers recent nonces to detect replayed gossip messages. */
export class ReplayGuard {
  #recent = new Set<string>();
  #older = new Set<string>();

  /** Returns true the first time. Call it only for authenticated messages, or attackers could flush the set. */
  isNew(nonce: string): boolean {
    if (this.#recent.has(nonce) || this.#older.has(nonce)) return false;
    if (this.#recent.size >= remembered) {
      this.#older = this.#recent;
      this.#recent = new Set();
    }
    this.#recent.add(nonce);
    return true;
  }
}

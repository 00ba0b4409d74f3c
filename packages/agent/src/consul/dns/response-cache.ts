// SPDX-License-Identifier: MPL-2.0
// Cache of encoded DNS responses to frequent queries. It keeps several orderings of each, so that instances are still
// load balanced.

/** Maximum age in milliseconds of a cached DNS response. Older ones are rebuilt. */
const maxAgeMs = 1_000;
/**
 * Number of shuffled variants of a DNS response that are cached. Once there are this many, they are served in rotation.
 */
const maxOrders = 64;
/** Maximum number of distinct queries in the DNS response cache. Responses to further ones are not cached. */
export const maxCachedQueries = 2_000;
/** Maximum number of bytes added to the DNS response cache. Beyond it, the cache is cleared. */
const maxCachedBytes = 16 * 1024 * 1024;

interface Entry {
  readonly madeMs: number;
  readonly answers: Buffer[];
  next: number;
}

/** A short-lived cache of encoded DNS responses. It is cleared whenever the catalog changes. */
export class DnsResponseCache {
  readonly #entries = new Map<string, Entry>();
  #version = -1;
  #addedBytes = 0;

  /** Returns a copy of a cached response with this query's ID, or undefined if one must be built and added. */
  find(
    key: string,
    at: { readonly version: number; readonly nowMs: number; readonly id: number },
  ): Buffer | undefined {
    this.#follow(at.version);
    const entry = this.#entries.get(key);
    if (!entry) return undefined;
    if (at.nowMs - entry.madeMs > maxAgeMs) {
      this.#entries.delete(key);
      return undefined;
    }
    if (entry.answers.length < maxOrders) return undefined;
    const answer = Buffer.from(entry.answers[entry.next] ?? '');
    entry.next = (entry.next + 1) % maxOrders;
    answer.writeUInt16BE(at.id, 0);
    return answer;
  }

  add(key: string, answer: Buffer, at: { readonly version: number; readonly nowMs: number }): void {
    this.#follow(at.version);
    this.#addedBytes += key.length + answer.length;
    if (this.#addedBytes > maxCachedBytes) this.#clear();
    const entry = this.#entries.get(key);
    if (entry) entry.answers.push(answer);
    else if (this.#entries.size < maxCachedQueries)
      this.#entries.set(key, { madeMs: at.nowMs, answers: [answer], next: 0 });
  }

  #clear(): void {
    this.#entries.clear();
    this.#addedBytes = 0;
  }

  #follow(version: number): void {
    if (version <= this.#version) return;
    this.#clear();
    this.#version = version;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Decides whether too many of one instance's recent requests have failed. Pure: the caller passes in the time.

/** An instance is reported from this share of 5xx responses. */
const reportedShare = 0.05;
/** Fewer recent errors than this, among the instances of a route, are never reported. */
const minErrors = 3;
/** Time in milliseconds after which a request counts half. */
const halfLifeMs = 10_000;
/** About this many requests count whatever their age, so that a quiet site has a meaningful share. */
const minSampleSize = 50;
/** An instance has recovered once it has had no error for this long, and in this many requests. */
const recovery = { ms: 30_000, requests: 20 };
/** Time in milliseconds without an error after which all errors are forgotten. */
const rememberedMs = 300_000;

/** The share of errors among the requests to one instance, in which recent requests count most. */
export class ErrorRate {
  #requests = 0;
  #errors = 0;
  #lastRequestMs = 0;
  #lastErrorMs = 0;
  #successesInRow = 0;

  /** Counts a finished request. */
  count(isError: boolean, nowMs: number): void {
    if (nowMs - this.#lastErrorMs > rememberedMs) this.#errors = 0;
    if (this.#requests > minSampleSize) {
      const decay = 0.5 ** ((nowMs - this.#lastRequestMs) / halfLifeMs);
      const weight = Math.max(decay, minSampleSize / this.#requests);
      this.#requests *= weight;
      this.#errors *= weight;
    }

    this.#requests += 1;
    this.#lastRequestMs = nowMs;
    this.#successesInRow = isError ? 0 : this.#successesInRow + 1;
    if (!isError) return;
    this.#errors += 1;
    this.#lastErrorMs = nowMs;
  }

  /** Returns the recent errors if their share is too high. */
  excessAt(nowMs: number): { readonly errors: number; readonly share: number } | undefined {
    const share = this.#errors / this.#requests;
    const reportedMs = this.#successesInRow >= recovery.requests ? recovery.ms : rememberedMs;
    const isRecent = nowMs - this.#lastErrorMs <= reportedMs;
    return share >= reportedShare && isRecent ? { errors: this.#errors, share } : undefined;
  }
}

/** Describes each of a route's instances that has too many errors. They count together, since they share its requests. */
export function erroringInstances<T extends { readonly errorRate: ErrorRate }>(
  instances: readonly T[],
  nowMs: number,
): [instance: T, problem: string][] {
  const found = instances.flatMap((instance) => {
    const excess = instance.errorRate.excessAt(nowMs);
    return excess ? [{ instance, ...excess }] : [];
  });
  if (Math.round(found.reduce((sum, { errors }) => sum + errors, 0)) < minErrors) return [];
  return found.map(({ instance, share }) => [
    instance,
    `${Math.round(share * 100)}% of an instance's recent requests got a 5xx response`,
  ]);
}

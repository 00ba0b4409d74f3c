// SPDX-License-Identifier: MPL-2.0
// Local health awareness (Lifeguard): a member that misses responses that others receive suspects itself first and
// lengthens its timeouts.

/** Highest score; probe intervals stretch to this plus one. */
const worstHealth = 7;

/**
 * This gossip member's estimate of its own health (SWIM's Lifeguard extension), which lengthens its probe intervals
 * while it is degraded.
 */
export class LocalHealth {
  #score = 0;

  /** 0 means healthy. */
  get score(): number {
    return this.#score;
  }

  add(points: number): void {
    this.#score = Math.min(worstHealth, Math.max(0, this.#score + points));
  }

  stretch(durationMs: number): number {
    return durationMs * (this.#score + 1);
  }
}

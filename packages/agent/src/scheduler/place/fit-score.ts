// SPDX-License-Identifier: MPL-2.0
// How well a node would be used: BestFit v3 (Google's cluster data paper), between 0 and 1.

/** Maximum raw bin-packing score, reached when CPU and memory are both exactly full. Higher scores are clamped. */
const maxFitScore = 18;

/** The scheduler algorithm: 'binpack' prefers full nodes, and 'spread' prefers empty ones. */
export type Algorithm = 'binpack' | 'spread';

/**
 * Scores a node from 0 to 1 by the fractions of CPU and memory that remain free after the placement (1 is empty, 0 is
 * full).
 */
export function fitScore(algorithm: Algorithm, freeCpu: number, freeMemory: number): number {
  const total = 10 ** freeCpu + 10 ** freeMemory;
  const raw = algorithm === 'spread' ? total - 2 : 20 - total;
  return Math.min(Math.max(raw, 0), maxFitScore) / maxFitScore;
}

/** Returns the free fraction of a resource. A node that has none of the resource counts as full. */
export function freeFraction(used: number, total: number): number {
  return total > 0 ? 1 - used / total : 0;
}

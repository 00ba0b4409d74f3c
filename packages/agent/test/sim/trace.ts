// SPDX-License-Identifier: MPL-2.0
// The trace of a run, with one line per event. The hash of all lines is the run's fingerprint: the same seed gives the
// same hash.

import { createHash, type Hash } from 'node:crypto';
import type { SimTime } from '#testing';

/** Maximum number of lines kept. The hash also covers dropped lines. */
const maxLines = 200_000;

export interface Violation {
  /** The rule that was violated. */
  readonly rule: string;
  readonly detail: string;
  readonly atMs: number;
}

export class Trace {
  readonly #time: SimTime;
  readonly #hash: Hash = createHash('sha256');
  readonly #lines: string[] = [];
  /** Prints each line as it is added. */
  live: ((line: string) => void) | undefined;

  constructor(time: SimTime) {
    this.#time = time;
  }

  add(text: string): void {
    const line = `${stamp(this.#time.nowMs)} ${text}`;
    this.#hash.update(line);
    this.#hash.update('\n');
    this.#lines.push(line);
    if (this.#lines.length > maxLines) this.#lines.splice(0, maxLines / 2);
    this.live?.(line);
  }

  /** Adds data to the hash without adding a line. */
  digest(bytes: Uint8Array | string): void {
    this.#hash.update(bytes);
  }

  get hash(): string {
    return this.#hash.copy().digest('hex').slice(0, 16);
  }

  /** Returns what users, faults, operations and machines did in the step of the first violation. */
  story(maxShown = 80): string[] {
    const lines = this.#lines.slice(
      0,
      this.#lines.findIndex((line) => line.includes('VIOLATION')),
    );
    const from = lines.findLastIndex((line) => / step \d+:/.test(line));
    return lines
      .slice(Math.max(0, from))
      .filter((line) =>
        /^\+ *[\d.]+ (step|user|fault|operation|server|node-\d+ (started|ended|failed|did (commit|retire|abandon)))/.test(
          line,
        ),
      )
      .slice(-maxShown);
  }

  /** Returns the lines relevant to a violation: those that mention the same objects, and the faults around it. */
  excerpt(violation: Violation, maxShown = 80): string[] {
    const names = namesIn(violation.detail);
    const sought = new Set(names);
    for (const line of this.#lines) {
      // Also includes the evaluations, deployments and allocations related to the objects that the violation names.
      if (names.some((name) => line.includes(name)) && /alloc |eval |deployment /.test(line)) {
        const own = /(?:alloc|eval|deployment) ([0-9a-f]{8})/.exec(line)?.[1];
        if (own && sought.size < 40) sought.add(own);
      }
    }
    const matching = this.#lines.filter(
      (line) => line.includes('fault') || [...sought].some((name) => line.includes(name)),
    );
    if (matching.length === 0) return this.#lines.slice(-maxShown);
    const left = matching.length - maxShown;
    return left > 0 ? [`… ${left} earlier lines`, ...matching.slice(-maxShown)] : matching;
  }
}

/** Returns the IDs, node names and job names in a string. */
function namesIn(text: string): string[] {
  return [...new Set(text.match(/\b[0-9a-f]{8}\b|\bnode-\d+\b|\bjob-[a-z0-9-]+/g) ?? [])];
}

function stamp(ms: number): string {
  return `+${(ms / 1000).toFixed(3).padStart(9)}`;
}

export function short(id: string): string {
  return id.slice(0, 8);
}

// SPDX-License-Identifier: MPL-2.0
// Deterministic time and IDs for state operations, which the write loop may run more than once.

import { createHash } from 'node:crypto';
import type { Clock, Random } from '#base';

/**
 * A fixed time and a repeatable UUID sequence for a write to the cluster state. Writes use it instead of the clock and
 * randomness, because they may run more than once.
 */
export interface Stamp {
  /** A fixed time and a repeatable UUID sequence, used by state operations instead of the clock and randomness. */
  readonly nowMs: number;
  readonly nowNs: number;
  /** RFC 3339 */
  readonly nowIso: string;
  /** Returns the next UUID v4 of the sequence. */
  uuid(): string;
}

interface Sources {
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Captures the time and a UUID seed for a state write that may run more than once. Call the result once inside the
 * write: each call restarts the same UUID sequence.
 */
export function stampFor({ clock, random }: Sources): () => Stamp {
  const salt = random.uuid();
  const times = { nowMs: clock.nowMs(), nowNs: clock.nowNs(), nowIso: clock.nowIso() };
  return () => {
    let drawn = 0;
    return {
      ...times,
      uuid: () => {
        drawn += 1;
        return drawn === 1 ? salt : derivedUuid(`${salt}/${drawn}`);
      },
    };
  };
}

/**
 * Returns the current time and a UUID generator, for server code that runs outside a write to the cluster state and so
 * need not be repeatable.
 */
export function stampNow(sources: Sources): Stamp {
  return stampFor(sources)();
}

function derivedUuid(text: string): string {
  const bytes = createHash('sha256').update(text).digest().subarray(0, 16);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  const hex = bytes.toString('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}

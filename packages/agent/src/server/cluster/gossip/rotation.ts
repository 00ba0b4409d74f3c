// SPDX-License-Identifier: MPL-2.0
// Derives the next gossip key rotation step from the members' keyrings, so any leader can resume an interrupted rotation.

import { createHash } from 'node:crypto';
import type { KeyReport } from '#gossip';
import type { GossipRotationRow } from '#state';

/** The next action in a gossip key rotation. */
type RotationStep =
  /** nothing to do, or nothing that can be done now */
  | { readonly kind: 'wait' }
  | { readonly kind: 'begin' }
  | {
      readonly kind: 'change';
      readonly operation: 'install' | 'use' | 'remove';
      /** in base64 */
      readonly key: string;
    }
  | { readonly kind: 'done' };

/** Which gossip keys the members have installed and use as primary. */
type MemberKeyrings = Pick<KeyReport, 'members' | 'answered' | 'problems' | 'keys' | 'primary'>;

/** The timing and membership inputs of a gossip key rotation step. */
interface RotationTime {
  readonly nowNs: number;
  /** age at which a key is replaced */
  readonly afterNs: number;
  /** Whether a member has failed. It may return with only an old key. */
  readonly someAway: boolean;
}

const wait: RotationStep = { kind: 'wait' };

/** Decides the next step of a gossip key rotation. `row` is the most recent rotation. */
export function nextRotationStep(
  row: GossipRotationRow,
  rings: MemberKeyrings,
  time: RotationTime,
): RotationStep {
  if (rings.answered < rings.members || rings.problems.size > 0) return wait;
  const keys = [...rings.keys.keys()];
  if (row.DoneTime !== 0) {
    // Several keys mean that an operator is changing them.
    const isDue = time.nowNs - row.DoneTime >= time.afterNs;
    return isDue && keys.length === 1 ? { kind: 'begin' } : wait;
  }
  const old = keys.filter((key) => row.OldKeyIDs?.includes(gossipKeyId(key)));
  const next = keys.find((key) => gossipKeyId(key) === row.KeyID);
  // No member received the new key, or all keys have been replaced since.
  if (next === undefined) return old.length > 0 ? { kind: 'begin' } : { kind: 'done' };
  if ((rings.keys.get(next) ?? 0) < rings.members) return { kind: 'change', operation: 'install', key: next };
  if ((rings.primary.get(next) ?? 0) < rings.members) return { kind: 'change', operation: 'use', key: next };
  const [unused] = old;
  if (unused === undefined) return { kind: 'done' };
  return time.someAway ? wait : { kind: 'change', operation: 'remove', key: unused };
}

/** Returns a fingerprint that identifies a gossip key without revealing it. */
export function gossipKeyId(key: string): string {
  return createHash('sha256').update('gossip key ').update(key).digest('hex').slice(0, 16);
}

// SPDX-License-Identifier: MPL-2.0
// Decides how long a Vault response stays valid and when a template reads it again. Pure.

import type { VaultAnswer } from '#vault';

/** Parts of a lease between which a secret is read again that can't be renewed. */
const readFrom = 0.85;
const readTo = 0.95;
/** … of a certificate's life. */
const certificateFrom = 0.87;
const certificateTo = 0.93;
/** Least time between two reads, in milliseconds, whatever the vault says of a lease. */
const leastReadMs = 1_000;

export interface SecretWait {
  readonly nowMs: number;
  /** 0 ≤ x < 1 */
  readonly random: number;
  /** for what has no lease */
  readonly defaultLeaseMs: number;
  /** of a key-value engine: it names a lease, but a change is to be noticed before */
  readonly isKeyValue: boolean;
}

/** Milliseconds until the next read of something that is not renewed. */
export function readAgainMs({ data, leaseSeconds }: VaultAnswer, of: SecretWait): number {
  const spread = readFrom + (readTo - readFrom) * of.random;
  const seconds = (name: string): number => Number(data[name] ?? 0) || 0;
  // A static role's password changes at a known moment: right after it.
  if ('rotation_period' in data && seconds('ttl') > 0) return (seconds('ttl') + 1) * 1_000;
  if (seconds('secret_id_ttl') > 0) return (seconds('secret_id_ttl') + 1) * 1_000;
  if ('certificate' in data && seconds('expiration') > 0)
    return Math.max(leastReadMs, (seconds('expiration') * 1_000 - of.nowMs) * spread);
  const own = of.isKeyValue
    ? Math.min(leaseSeconds * 1_000 || Infinity, of.defaultLeaseMs)
    : leaseSeconds * 1_000;
  return Math.max(leastReadMs, (own || of.defaultLeaseMs) * spread);
}

/** Returns the time in milliseconds until a certificate from Vault is replaced, or 0 for now. */
export function certificateMs(
  life: { readonly fromMs: number; readonly toMs: number },
  of: SecretWait,
): number {
  const left = life.toMs - of.nowMs;
  // A tenth of its life is left for what goes wrong.
  if (left <= (life.toMs - life.fromMs) / 10) return 0;
  return left * (certificateFrom + (certificateTo - certificateFrom) * of.random);
}

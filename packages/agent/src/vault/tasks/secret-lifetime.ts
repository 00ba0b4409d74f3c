// SPDX-License-Identifier: MPL-2.0
// Decides how long a Vault response stays valid and when a template reads it again. Pure.

import type { VaultResponse } from '../vault-client.ts';

/** A non-renewable secret is read again between these fractions of its lease. */
const readFrom = 0.85;
const readTo = 0.95;
/** A certificate is replaced between these fractions of its remaining lifetime. */
const certificateFrom = 0.87;
const certificateTo = 0.93;
/** Minimum time in milliseconds between two reads of a secret, however short its lease. */
const leastReadMs = 1_000;

/** The current time, jitter and lease settings that decide when a template reads a Vault secret again. */
export interface SecretRefreshInputs {
  readonly nowMs: number;
  /** Jitter, 0 ≤ x < 1. */
  readonly random: number;
  /** Refresh interval of secrets without a lease. */
  readonly defaultLeaseMs: number;
  /** Whether the secret is in a KV engine, where the interval is capped at `defaultLeaseMs`. */
  readonly isKeyValue: boolean;
}

/** Returns the time in milliseconds until a non-renewable Vault secret is read again. */
export function secretRefreshMs({ data, leaseSeconds }: VaultResponse, of: SecretRefreshInputs): number {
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
export function certificateRefreshMs(
  validity: { readonly fromMs: number; readonly toMs: number },
  of: SecretRefreshInputs,
): number {
  const left = validity.toMs - of.nowMs;
  // Reserve the last tenth of the lifetime for retries.
  if (left <= (validity.toMs - validity.fromMs) / 10) return 0;
  return left * (certificateFrom + (certificateTo - certificateFrom) * of.random);
}

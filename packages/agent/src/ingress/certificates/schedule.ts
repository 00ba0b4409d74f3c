// SPDX-License-Identifier: MPL-2.0
// When the ingress's certificates are issued, renewed and retried. Pure. The limits stay below those of Let's Encrypt:
// per account, 300 orders in 3 hours, and per name, 5 failed validations in an hour and about one a day in the long run.
// Its limit for each registered domain is left to its `Retry-After`, since only the Public Suffix List defines those.

import { backoffMs, hourMs, minuteMs } from '#base';

/** The ACME directory of Let's Encrypt's staging CA, whose certificates no browser trusts. */
export const stagingAcmeDirectory = 'https://acme-staging-v02.api.letsencrypt.org/directory';

/** The period in milliseconds over which the ingress counts its ACME orders. */
export const acmeOrderWindowMs = 3 * hourMs;
/** Maximum number of ACME orders of a region in 3 hours. Further ones wait. */
const maxAcmeOrders = 280;
/** Maximum number of ACME orders for new host names in 3 hours, which leaves the rest to renewals. Further ones wait. */
const maxNewAcmeOrders = 200;
/** Maximum number of ACME orders of one namespace in 3 hours, for new host names and for renewals each. Further ones wait. */
const maxAcmeOrdersPerNamespace = 40;

/** Maximum age in milliseconds up to which an ACME order is continued. An older one is replaced by a new order. */
const maxAcmeOrderAgeMs = 48 * 3_600_000;

/** The times that decide what happens next to a host's ingress certificate. */
interface IngressCertificateTimes {
  /** The ACME directory that issued it, or '' for the local CA. */
  readonly Directory: string;
  readonly RenewAtMs: number;
  /** When to ask the CA for renewal information (ARI) again. */
  readonly CheckAtMs: number;
  /** No ACME order starts before this time. */
  readonly RetryAtMs: number;
}

/** Where a host's ingress certificate should come from. */
export interface IngressCertificateSource {
  /** An ACME directory, or '' for the local CA. */
  readonly directory: string;
  /** Whether the job asks for the local CA, so that even a valid ACME certificate is replaced. */
  readonly insistsOnLocal: boolean;
}

/** The next thing to do for a host's ingress certificate, and when. */
interface IngressCertificateStep {
  readonly action: 'local' | 'order' | 'check';
  readonly atMs: number;
}

/**
 * Returns how and when the ingress should next obtain a host name's TLS certificate: from its local CA or through ACME.
 * A new host first gets a local one, which serves until ACME succeeds.
 */
export function nextCertificateStep(
  row: IngressCertificateTimes | undefined,
  { directory, insistsOnLocal }: IngressCertificateSource,
  nowMs: number,
): IngressCertificateStep {
  if (!row || (insistsOnLocal && row.Directory !== '')) return { action: 'local', atMs: 0 };
  if (directory === '' || (row.Directory === '' && row.RenewAtMs <= nowMs))
    return { action: 'local', atMs: row.RenewAtMs };
  if (row.Directory !== directory) return { action: 'order', atMs: row.RetryAtMs };
  if (row.CheckAtMs < row.RenewAtMs && nowMs < row.RenewAtMs) return { action: 'check', atMs: row.CheckAtMs };
  return { action: 'order', atMs: Math.max(row.RenewAtMs, row.RetryAtMs) };
}

/** Returns the URL of a host's stored ACME order, if that can still be continued with this directory. */
export function resumableOrderUrl(
  order: { readonly Directory: string; readonly URL: string; readonly AtMs: number } | null | undefined,
  directory: string,
  nowMs: number,
): string | undefined {
  return order && order.Directory === directory && nowMs - order.AtMs < maxAcmeOrderAgeMs
    ? order.URL
    : undefined;
}

/** Returns the time at which two thirds of an ingress certificate's lifetime have passed. */
export const twoThirdsOfLifetime = ({
  NotBeforeMs,
  NotAfterMs,
}: {
  readonly NotBeforeMs: number;
  readonly NotAfterMs: number;
}): number => Math.round(NotBeforeMs + ((NotAfterMs - NotBeforeMs) * 2) / 3);

/** What the wait after a failed ACME order depends on. */
interface AcmeFailure {
  /** Consecutive failures of this kind, including this one. */
  readonly failures: number;
  /** Whether an order has ended, so that the next attempt needs another one and counts against the CA's limits. */
  readonly wasOrdered: boolean;
  /** Whether a validation failed and the next order tries another challenge. Then the first retry follows at once. */
  readonly hasOtherChallenge?: boolean;
  /** The CA's `Retry-After`, or 0. */
  readonly retryAfterMs: number;
  /** How long the current ACME certificate remains valid, or 0. */
  readonly remainingMs: number;
}

/** Returns how long to wait after a failed ACME order. A certificate that is about to expire is retried more often. */
export function acmeRetryDelayMs(failure: AcmeFailure): number {
  const { failures, wasOrdered, hasOtherChallenge = false, retryAfterMs, remainingMs } = failure;
  const longestMs =
    remainingMs > 0 ? Math.min(24 * hourMs, Math.max(30 * minuteMs, remainingMs / 4)) : 24 * hourMs;
  const backoff = wasOrdered
    ? { minMs: 2 * minuteMs, maxMs: longestMs, factor: 4 }
    : { minMs: 10_000, maxMs: 30 * minuteMs };
  const retry = failures - (hasOtherChallenge ? 2 : 1);
  const ownMs = retry < 0 ? 0 : backoffMs(backoff, retry);
  return Math.round(Math.max(Math.min(retryAfterMs, 7 * 24 * hourMs), ownMs));
}

/** An ACME order that the ingress has placed. */
export interface AcmeOrderRecord {
  readonly Namespace: string;
  readonly AtMs: number;
  readonly IsRenewal: boolean;
  /** The CA that it was placed with. Without one, it counts for every CA. */
  readonly Directory?: string;
}

/**
 * Returns the earliest time at which the ingress may order another ACME certificate under its own rate limits, which
 * stay below those of Let's Encrypt. Each CA is counted separately.
 * @param all oldest first
 * @param next with `isRequested` if an operator asked for it, which exempts it from its namespace's limit
 */
export function acmeBudgetFreeAtMs(
  all: readonly AcmeOrderRecord[],
  next: Omit<AcmeOrderRecord, 'AtMs'> & { readonly isRequested?: boolean },
): number {
  const orders = all.filter(({ Directory }) => Directory === undefined || Directory === next.Directory);
  const freeAt = (counted: readonly AcmeOrderRecord[], most: number): number =>
    counted.length < most ? 0 : (counted.at(-most)?.AtMs ?? 0) + acmeOrderWindowMs;
  const alike = orders.filter(({ IsRenewal }) => IsRenewal === next.IsRenewal);
  const ofNamespace = alike.filter(({ Namespace }) => Namespace === next.Namespace);
  return Math.max(
    freeAt(orders, maxAcmeOrders),
    next.IsRenewal ? 0 : freeAt(alike, maxNewAcmeOrders),
    next.isRequested ? 0 : freeAt(ofNamespace, maxAcmeOrdersPerNamespace),
  );
}

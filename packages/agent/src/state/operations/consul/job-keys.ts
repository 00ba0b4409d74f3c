// SPDX-License-Identifier: MPL-2.0
// The part of the KV store that belongs to one job, and its limits.

import { AppError } from '#base';
import type { Tx } from '../../tx.ts';
import { pairBytes } from './kv.ts';

/** Maximum number of a job's own KV keys, including those deleted in the last 15 minutes. A task that adds more gets a 413. */
const maxJobKeys = 1_000;
/** Maximum size in bytes of a job's own KV keys, as JSON. A task that writes more gets a 413. */
const maxJobKeyBytes = 4 * 1024 * 1024;
/** Maximum multiple of a job's keys and bytes that all jobs of a namespace may have, including purged ones. */
const maxJobSharesOfNamespace = 16;

/** Returns a job's own KV prefix, `serai/jobs/<namespace>/<job>/`. Slashes in its ID are escaped, so that none overlap. */
export const jobKeyPrefix = (namespace: string, jobId: string): string =>
  `serai/jobs/${namespace}/${jobId.replace(/[%/]/g, encodeURIComponent)}/`;

function usageOf(tx: Tx, prefix: string): { readonly keys: number; readonly bytes: number } {
  const sizes = new Map<string, number>();
  for (const { Key } of tx.list('kvTraces', { prefix })) sizes.set(Key, Key.length);
  for (const pair of tx.list('kvPairs', { prefix })) sizes.set(pair.Key, pairBytes(pair));
  return { keys: sizes.size, bytes: sizes.values().reduce((sum, size) => sum + size, 0) };
}

/**
 * Runs a KV write within the limits of the job that owns `prefix`, if any.
 * @throws AppError `limit` if the write grows the job's keys beyond them
 */
export function withinJobLimits<T>(tx: Tx, prefix: string | undefined, write: () => T): T {
  if (prefix === undefined) return write();
  const before = usageOf(tx, prefix);
  const result = write();
  const { keys, bytes } = usageOf(tx, prefix);
  const fits = (scope: string, shares: number): boolean => {
    const used = usageOf(tx, scope);
    return (
      (keys <= before.keys || used.keys <= shares * maxJobKeys) &&
      (bytes <= before.bytes || used.bytes <= shares * maxJobKeyBytes)
    );
  };
  // A lock's holder rewrites its keys all the time, so only a new key or each further 4 KiB has the namespace measured.
  const isGrowing = keys > before.keys || bytes >> 12 > before.bytes >> 12;
  if (
    fits(prefix, 1) &&
    (!isGrowing || fits(prefix.replace(/(?<![^/])[^/]+\/$/, ''), maxJobSharesOfNamespace))
  )
    return result;
  throw new AppError(
    'limit',
    `A job may have ${maxJobKeys} keys, including recently deleted ones, and ${maxJobKeyBytes} bytes below ${JSON.stringify(prefix)}, and its namespace ${maxJobSharesOfNamespace} times that: delete some, or have an operator grant the prefix in a catalog policy`,
    { status: 413 },
  );
}

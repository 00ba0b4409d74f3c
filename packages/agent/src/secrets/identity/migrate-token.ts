// SPDX-License-Identifier: MPL-2.0
// The token with which a Nomad client fetches an allocation's ephemeral disk from its previous node: BLAKE2b-512 of the
// allocation ID, keyed with that node's secret.

import { timingSafeEqual } from 'node:crypto';
import { blake2b } from '@noble/hashes/blake2.js';

/** Computes the token that authorizes fetching an allocation's ephemeral disk from its node. */
export function migrateToken(allocId: string, nodeSecret: string): string {
  const hash = blake2b(Buffer.from(allocId), { key: Buffer.from(nodeSecret), dkLen: 64 });
  // Go's URL encoding is padded, and Node's is not.
  return `${Buffer.from(hash).toString('base64url')}==`;
}

/** Verifies an ephemeral disk migration token in constant time. */
export function isMigrateToken(token: string, allocId: string, nodeSecret: string): boolean {
  const wanted = Buffer.from(migrateToken(allocId, nodeSecret));
  const given = Buffer.from(token);
  return given.length === wanted.length && timingSafeEqual(given, wanted);
}

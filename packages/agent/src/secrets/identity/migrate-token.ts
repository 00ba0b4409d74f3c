// SPDX-License-Identifier: MPL-2.0
// The token with which a Nomad client fetches an allocation's ephemeral disk from its previous node: BLAKE2b-512 of the
// allocation ID, keyed with that node's secret.

import { timingSafeEqual } from 'node:crypto';
import { blake2b } from '@noble/hashes/blake2.js';

export function migrateToken(allocId: string, nodeSecret: string): string {
  const hash = blake2b(Buffer.from(allocId), { key: Buffer.from(nodeSecret), dkLen: 64 });
  // Go's URL encoding fills up with "=", Node's does not.
  return `${Buffer.from(hash).toString('base64url')}==`;
}

export function isMigrateToken(token: string, allocId: string, nodeSecret: string): boolean {
  const wanted = Buffer.from(migrateToken(allocId, nodeSecret));
  const given = Buffer.from(token);
  return given.length === wanted.length && timingSafeEqual(given, wanted);
}

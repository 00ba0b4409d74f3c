// SPDX-License-Identifier: MPL-2.0

import { createHash } from 'node:crypto';

/**
 * Returns the SHA-256 hash under which a token's secret ID is stored. It needs no salt or stretching, because a random
 * UUID can't be guessed and tokens are looked up by this hash.
 */
export function secretHash(secretId: string): string {
  return createHash('sha256').update(secretId).digest('hex');
}

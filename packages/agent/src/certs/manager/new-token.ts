// SPDX-License-Identifier: MPL-2.0
// Detects a new join token for an agent that has already joined, whose region changed its CA while the machine was
// offline.

import { readFileSync, statSync } from 'node:fs';
import { type CertificateChainPem, chainsToOtherCa, parseJoinToken } from '#pki';

/**
 * Returns the modification time in milliseconds of a join token for a different CA. Returns undefined if there is none,
 * it is older than the certificate, or it pins the same CA.
 */
export function newJoinTokenTimeMs(
  tokenFile: string,
  { certificateFile, ...held }: CertificateChainPem & { readonly certificateFile: string },
): number | undefined {
  try {
    const { mtimeMs } = statSync(tokenFile);
    if (mtimeMs <= statSync(certificateFile).mtimeMs) return undefined;
    return chainsToOtherCa(parseJoinToken(readFileSync(tokenFile, 'utf8')), held) ? mtimeMs : undefined;
  } catch {
    // An invalid token is reported when it is needed.
    return undefined;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Detects a new join token for an agent that has already joined, whose region changed its CA while the machine was
// offline.

import { readFileSync, statSync } from 'node:fs';
import { type CertificateChainPem, chainsToOtherCa, parseJoinToken } from '#pki';

/**
 * Detects that an agent was given a join token for a different CA than its certificate's, and returns the token file's
 * modification time in Unix milliseconds. Returns undefined if there is no token, it is older than the certificate, or
 * it pins the same CA.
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

// SPDX-License-Identifier: MPL-2.0

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';

/** Returns the region that a server's certificate file names, or undefined if the file is missing or damaged. */
export function serverRegionIn(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  try {
    const { subjectAltName = '' } = new X509Certificate(readFileSync(path));
    return /DNS:server\.([^,\s]{1,253})\.(?:nomad|serai)(?:,|$)/.exec(subjectAltName)?.[1];
  } catch {
    // The code that uses the file reports damage.
    return undefined;
  }
}

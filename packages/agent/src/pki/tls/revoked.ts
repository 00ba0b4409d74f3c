// SPDX-License-Identifier: MPL-2.0
// Turns a trust bundle's revocations into the revocation check of a TlsStore.

import type { TrustBundle } from '@serai/api';
import type { RevocationCheck } from './tls-store.ts';

/**
 * Returns a function that checks a TLS peer against the revoked certificate serials and identities that the cluster's
 * CA publishes.
 */
export function revocationCheck(
  bundle: Pick<TrustBundle, 'RevokedSerials' | 'RevokedHolders'>,
): RevocationCheck {
  const serials = new Set((bundle.RevokedSerials ?? []).map(plainSerial));
  const holders = new Set(bundle.RevokedHolders ?? []);
  return ({ serial, certified }) => {
    if (serials.has(plainSerial(serial))) return `the certificate ${serial} was revoked`;
    const holder = certified && `${certified.role}/${certified.holder}`;
    return holder !== undefined && holders.has(holder)
      ? `all certificates of ${holder} were revoked`
      : undefined;
  };
}

/** Tools write serials with and without leading zeros, in either case. */
const plainSerial = (serial: string): string => serial.toUpperCase().replace(/^0+/, '');

// SPDX-License-Identifier: MPL-2.0
// The output of `tls ca info` and `tls cert info`.

import type { X509Certificate } from 'node:crypto';
import { altNames, permittedDnsNames } from '#pki';
import { formatTime } from '../../output/format.ts';

type Rows = [name: string, value: string][];

/** Returns the rows common to all certificates. The serial number is decimal, as Go prints it. */
function commonRows(certificate: X509Certificate): Rows {
  return [
    ['Serial Number', BigInt(`0x${certificate.serialNumber}`).toString()],
    ['Issuer CN', commonName(certificate.issuer)],
    ['Common Name', commonName(certificate.subject)],
    ['Expiry Date', formatTime(certificate.validToDate)],
  ];
}

/** Returns the key-value rows that `tls ca info` prints for a CA certificate. */
export function caRows(certificate: X509Certificate): Rows {
  return [...commonRows(certificate), ['Permitted DNS Domains', listed(permittedDnsNames(certificate))]];
}

/** Returns the key-value rows that `tls cert info` prints for a certificate. */
export function certificateRows(certificate: X509Certificate): Rows {
  return [
    ...commonRows(certificate),
    ['DNS Names', listed(altNames(certificate, 'DNS'))],
    ['IP Addresses', listed(altNames(certificate, 'IP Address'))],
  ];
}

const listed = (names: readonly string[]): string => `[${names.join(' ')}]`;

const commonName = (name: string | undefined): string => /^CN=(.+)$/m.exec(name ?? '')?.[1] ?? '';

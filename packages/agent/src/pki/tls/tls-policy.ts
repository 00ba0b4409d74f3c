// SPDX-License-Identifier: MPL-2.0
// tls_min_version and tls_cipher_suites in OpenSSL's terms.

import type { SecureVersion } from 'node:tls';
import { AppError } from '#base';

/** The configured minimum TLS version and cipher suites. */
export interface TlsPolicyOptions {
  /** tls10, tls11, tls12, tls13 */
  readonly minVersion: string;
  /** Go's names, separated by commas; '': the default list */
  readonly cipherSuites: string;
  /** The type of the agent's own key. */
  readonly keyType: string;
}

/** The minimum TLS version and ciphers, in OpenSSL's terms. */
export interface TlsPolicy {
  readonly minVersion: SecureVersion;
  /** OpenSSL's names, separated by colons; TLS 1.3 suites are in it as well */
  readonly ciphers: string;
}

const versions: Readonly<Record<string, SecureVersion>> = {
  tls10: 'TLSv1',
  tls11: 'TLSv1.1',
  tls12: 'TLSv1.2',
  tls13: 'TLSv1.3',
};

/** Suites of TLS 1.3 can't be chosen, as in Go. */
const tls13Suites = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256'];

/** Go's name without TLS_ECDHE_{RSA,ECDSA}_WITH_ → OpenSSL's tail. */
const ephemeral: Readonly<Record<string, string>> = {
  CHACHA20_POLY1305: 'CHACHA20-POLY1305',
  CHACHA20_POLY1305_SHA256: 'CHACHA20-POLY1305',
  AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  AES_128_CBC_SHA256: 'AES128-SHA256',
  AES_128_CBC_SHA: 'AES128-SHA',
  AES_256_CBC_SHA: 'AES256-SHA',
};
const plainRsa: Readonly<Record<string, string>> = {
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
};

const defaultSuites = ['AES_256_GCM_SHA384', 'CHACHA20_POLY1305', 'AES_128_GCM_SHA256'].flatMap((tail) => [
  `TLS_ECDHE_ECDSA_WITH_${tail}`,
  `TLS_ECDHE_RSA_WITH_${tail}`,
]);

/**
 * Converts `tls_min_version` and `tls_cipher_suites` to OpenSSL settings.
 * @throws AppError `invalid` with Nomad's messages
 */
export function tlsPolicy(options: TlsPolicyOptions): TlsPolicy {
  const minVersion = versions[options.minVersion];
  if (minVersion === undefined) {
    throw new AppError('invalid', `unsupported TLS version ${JSON.stringify(options.minVersion)}`);
  }
  const given = options.cipherSuites.split(',').flatMap((each) => (each.trim() === '' ? [] : [each.trim()]));
  const suites = given.length > 0 ? given : defaultSuites;
  const ciphers = suites.map(opensslName);
  if (given.length > 0 && minVersion !== 'TLSv1.3') checkKeyFits(suites, options.keyType);
  return { minVersion, ciphers: [...tls13Suites, ...ciphers].join(':') };
}

function opensslName(suite: string): string {
  const rsa = plainRsa[suite];
  if (rsa !== undefined) return rsa;
  const match = /^TLS_ECDHE_(RSA|ECDSA)_WITH_(.+)$/.exec(suite);
  const tail = ephemeral[match?.[2] ?? ''];
  if (match === null || tail === undefined) {
    throw new AppError('invalid', `unsupported TLS cipher ${JSON.stringify(suite)}`);
  }
  return `ECDHE-${match[1]}-${tail}`;
}

/** At least one suite must be able to sign with the agent's key. Ed25519 signs with the ECDSA suites. */
function checkKeyFits(suites: readonly string[], keyType: string): void {
  const signature = keyType === 'rsa' || keyType === 'rsa-pss' ? 'RSA' : 'ECDSA';
  const fits = suites.some((suite) =>
    signature === 'RSA' ? !suite.includes('_ECDSA_') : suite.includes('_ECDSA_'),
  );
  if (fits) return;
  throw new AppError(
    'invalid',
    `Specified cipher suites don't support the certificate signature algorithm ${signature}, consider adding more cipher suites to match this signature algorithm.`,
  );
}

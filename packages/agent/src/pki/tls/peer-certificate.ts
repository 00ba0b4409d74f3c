// SPDX-License-Identifier: MPL-2.0

import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

/**
 * Returns the certificate of a TLS peer, or undefined if it presented none. Use this instead of Node's
 * `getPeerX509Certificate`, which leaks every issuer in the peer's chain in older releases of Node 24.
 */
export function peerCertificate(socket: TLSSocket): X509Certificate | undefined {
  // Node returns an empty object without a certificate, and null once the socket is destroyed.
  const der: Buffer | undefined = socket.getPeerCertificate()?.raw;
  return der && new X509Certificate(der);
}

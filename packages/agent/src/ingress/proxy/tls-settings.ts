// SPDX-License-Identifier: MPL-2.0
// The TLS versions, ciphers and application protocols that the ingress offers to its clients.

import { PassThrough } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';

/** The ingress accepts TLS 1.3, and TLS 1.2 with forward secrecy and authenticated encryption. */
export const ingressTlsSettings = { minVersion: 'TLSv1.2', ciphers: 'ECDHE+AESGCM:ECDHE+CHACHA20' } as const;

/** The protocols that the ingress negotiates with ALPN, in order of preference. */
export const ingressAlpnProtocols = ['h2', 'http/1.1'];

/** Creates the TLS context that the ingress selects by server name for one certificate. */
export function ingressSecureContext(cert: string, key: string): SecureContext {
  const secureContext = createSecureContext({ ...ingressTlsSettings, cert, key });
  // After a HelloRetryRequest, this context negotiates ALPN, and Node enables that only for a context on which a server
  // socket was created. Without this socket, such clients would fall back to HTTP/1.1, and gRPC would fail.
  new TLSSocket(new PassThrough(), {
    isServer: true,
    secureContext,
    ALPNProtocols: ingressAlpnProtocols,
  }).destroy();
  return secureContext;
}

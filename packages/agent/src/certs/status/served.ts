// SPDX-License-Identifier: MPL-2.0
// Finds the certificate that one of this agent's ports actually serves, by a handshake with it.

import { X509Certificate } from 'node:crypto';
import { connect as connectTcp, type Socket } from 'node:net';
import { connect, type SecureContext } from 'node:tls';
import { AppError, type Clock } from '#base';
import { isUnspecified } from '#config';

/** The local port to inspect, and the client certificate to present. */
interface ServedCertificateRequest {
  readonly host: string;
  readonly port: number;
  /** The byte that selects TLS on a multiplexed port. */
  readonly selector: number | undefined;
  readonly context: SecureContext;
}

/**
 * Timeout in milliseconds for the TLS handshake with which an agent inspects its own listener. After it, the check
 * fails.
 */
const handshakeTimeoutMs = 3_000;

/**
 * Returns the certificate that one of this agent's ports serves, by connecting to it.
 * @throws AppError that says why that failed
 */
export async function servedCertificate(
  request: ServedCertificateRequest,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<X509Certificate> {
  const { port, selector } = request;
  const host = isUnspecified(request.host) ? (request.host === '::' ? '::1' : '127.0.0.1') : request.host;
  const raw = connectTcp({ host, port });
  const timer = clock.after(handshakeTimeoutMs, () => raw.destroy(new Error('handshake timed out')), {
    unref: true,
  });
  const onAbort = (): void => {
    raw.destroy(new Error('canceled'));
  };
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    await event(raw, 'connect');
    if (selector !== undefined) raw.write(Buffer.from([selector]));
    // The certificate is only displayed, never trusted, and no data is sent.
    const socket = connect({
      socket: raw,
      secureContext: request.context,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    await event(socket, 'secureConnect');
    const { raw: der } = socket.getPeerCertificate();
    // In TLS 1.3 the peer is still waiting for our half of the handshake, so finish it before closing.
    socket.resume();
    socket.end();
    await new Promise<void>((resolve) => socket.once('close', () => resolve()));
    if (!der) throw new Error('no certificate was presented');
    return new X509Certificate(der);
  } catch (error) {
    throw new AppError('unavailable', error instanceof Error ? error.message : String(error));
  } finally {
    raw.destroy();
    timer.cancel();
    signal.removeEventListener('abort', onAbort);
  }
}

function event(socket: Socket, name: 'connect' | 'secureConnect'): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('the connection was closed')));
    socket.once(name, () => resolve());
  });
}

// SPDX-License-Identifier: MPL-2.0
// Opens a WebSocket to the agent with the same address, token and certificates as other requests.

import { WebSocket } from 'ws';
import { AppError } from '#base';
import type { TransportTls } from '../connection/node-transport.ts';
import { explainTlsError } from '../connection/tls-error.ts';

/**
 * Maximum size in bytes of a WebSocket message from the agent in an exec session, enough for 64 KiB of output in
 * base64. A larger one closes the connection.
 */
const maxMessageBytes = 1024 * 1024;
/** Timeout of the WebSocket handshake, in milliseconds. */
const handshakeMs = 30_000;

/** Address, path and credentials of a WebSocket endpoint of the agent. */
export interface SocketTarget {
  /** The agent's address: an http, https or unix URL. */
  readonly address: string;
  readonly path: string;
  readonly token: string;
  readonly httpAuth: string;
  readonly tls?: TransportTls | undefined;
}

/** Starts connecting a WebSocket to the agent. The returned socket is not open yet. */
export function dialWebSocket(target: SocketTarget): WebSocket {
  const { token, httpAuth, tls } = target;
  return new WebSocket(socketUrl(target.address, target.path), {
    headers: {
      ...(token === '' ? {} : { 'x-nomad-token': token }),
      ...(httpAuth === '' ? {} : { authorization: `Basic ${Buffer.from(httpAuth).toString('base64')}` }),
    },
    perMessageDeflate: false,
    maxPayload: maxMessageBytes,
    handshakeTimeout: handshakeMs,
    followRedirects: false,
    ...tls,
  });
}

/** Converts an agent address and a path to a `ws:`, `wss:` or `ws+unix:` URL. */
export function socketUrl(address: string, path: string): string {
  if (address.startsWith('unix://')) return `ws+unix:${address.slice('unix://'.length)}:${path}`;
  return address.replace(/^http/, 'ws').replace(/(?<!\/)\/+$/, '') + path;
}

/** Resolves when the WebSocket is open. @throws AppError with the agent's response if it rejects the handshake */
export function waitUntilOpen(socket: WebSocket, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('open', () => resolve());
    socket.once('unexpected-response', (_, response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => {
        if (text.length < maxMessageBytes) text += chunk.toString();
      });
      response.on('end', () =>
        reject(
          new AppError('invalid', `Unexpected response code: ${response.statusCode} (${text.trim()})`, {
            context: { status: response.statusCode ?? 0 },
          }),
        ),
      );
      response.on('error', reject);
    });
    socket.on('error', (cause: NodeJS.ErrnoException) => {
      const reason = explainTlsError(cause, address.startsWith('https://')) ?? cause.message;
      reject(new AppError('unavailable', `cannot reach the agent at ${address}: ${reason}`, { cause }));
    });
  });
}

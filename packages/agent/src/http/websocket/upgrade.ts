// SPDX-License-Identifier: MPL-2.0
// From an HTTP request to a WebSocket. The handshake and the frames are those of the library `ws`.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import { AppError, type Clock } from '#base';
import { maxSocketMessageBytes } from '../limits.ts';
import { WebSocketSession } from './web-socket-session.ts';

/** The socket and first bytes that node:http hands over with a request to upgrade to a WebSocket. */
export interface Upgrade {
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Whether a request wants to become a WebSocket. */
export function wantsWebSocket(request: IncomingMessage): boolean {
  return request.headers.upgrade?.toLowerCase() === 'websocket';
}

/** Validates a WebSocket upgrade request and returns its socket. @throws AppError that says what is wrong */
export function checkUpgrade(request: IncomingMessage, upgrade: Upgrade | undefined): Upgrade {
  const { headers } = request;
  if (!upgrade || !wantsWebSocket(request))
    throw new AppError(
      'invalid',
      'this path needs a WebSocket: the headers "Connection: Upgrade" and "Upgrade: websocket" are missing',
    );
  const version = headers['sec-websocket-version'];
  if (version !== '13')
    throw new AppError('invalid', 'WebSocket version 13 is needed: Sec-WebSocket-Version: 13');
  if (!/^[+/0-9A-Za-z]{22}==$/.test(headers['sec-websocket-key'] ?? ''))
    throw new AppError('invalid', 'Sec-WebSocket-Key must be 16 bytes in base64');
  return upgrade;
}

// no compression: it would cost memory per connection, and let a guesser learn secrets from sizes
const handshakes = new WebSocketServer({
  noServer: true,
  clientTracking: false,
  perMessageDeflate: false,
  // WebSocketSession answers pings, without queueing pongs for a peer that does not read.
  autoPong: false,
  maxPayload: maxSocketMessageBytes,
});

/** Completes a WebSocket handshake. The request must have passed `checkUpgrade`. */
export function acceptWebSocket(
  pair: { readonly request: IncomingMessage; readonly response: ServerResponse },
  upgrade: Upgrade,
  clock: Clock,
): Promise<WebSocketSession> {
  const { request, response } = pair;
  response.detachSocket(request.socket);
  response.statusCode = 101;
  return new Promise((resolve, reject) => {
    request.socket.once('close', () => reject(new AppError('canceled', 'the caller is gone')));
    handshakes.handleUpgrade(request, upgrade.socket, upgrade.head, (socket) =>
      resolve(new WebSocketSession(socket, clock)),
    );
  });
}

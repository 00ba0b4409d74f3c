// SPDX-License-Identifier: MPL-2.0
// An HTTP load generator on raw sockets, so that it takes little CPU time from the server that it measures.

import { connect as connectPlain, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';

/** The GET requests that a load generator sends to a port on loopback. */
export interface HttpLoad {
  readonly port: number;
  readonly path: string;
  readonly token: string;
  readonly tls: ConnectionOptions | undefined;
  readonly seconds: number;
}

/** Each connection has one request in flight. */
const connections = 8;
const lastChunk = '\r\n0\r\n\r\n';

/** Sends requests on keep-alive connections for some time, and returns their number. Rejects unless all have status 200. */
export async function sendHttpLoad({ port, path, token, tls, seconds }: HttpLoad): Promise<number> {
  const tokenLine = token === '' ? '' : `X-Nomad-Token: ${token}\r\n`;
  const request = Buffer.from(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n${tokenLine}\r\n`);
  const endMs = performance.now() + seconds * 1_000;
  const address = { host: '127.0.0.1', port };
  const sockets = Array.from({ length: connections }, () =>
    tls ? connectTls({ ...tls, ...address }) : connectPlain(address),
  );
  try {
    const counts = await Promise.all(sockets.map((socket) => repeat(socket, request, endMs)));
    return counts.reduce((sum, count) => sum + count);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

function repeat(socket: Socket, request: Buffer, endMs: number): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  let count = 0;
  /** The bytes of the response that are still to come: 0 before its first, Infinity if it is chunked. */
  let left = 0;
  let tail = '';
  socket.on('error', reject).on('close', () => reject(new Error('the server closed a connection')));
  socket.on('data', (data: Buffer) => {
    if (left === 0) {
      const head = data.toString('latin1', 0, data.indexOf('\r\n\r\n') + 4);
      if (!head.startsWith('HTTP/1.1 200')) return reject(new Error(`unexpected response: ${data}`));
      left = head.length + Number(/content-length: (\d+)/i.exec(head)?.[1] ?? Number.POSITIVE_INFINITY);
    }
    left -= data.length;
    if (left === Number.POSITIVE_INFINITY) {
      tail = (tail + data.subarray(-lastChunk.length).toString('latin1')).slice(-lastChunk.length);
      if (tail === lastChunk) left = 0;
    }
    if (left > 0) return;
    count += 1;
    if (performance.now() < endMs) socket.write(request);
    else resolve(count);
  });
  socket.setNoDelay().write(request);
  return promise;
}

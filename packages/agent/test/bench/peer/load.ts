// SPDX-License-Identifier: MPL-2.0
// HTTP load generators: wrk, and one on raw sockets for mutual TLS, since wrk has no client certificates. Both take
// little CPU time from the server that they measure.

import { execFile } from 'node:child_process';
import type { Socket } from 'node:net';
import { type ConnectionOptions, connect } from 'node:tls';
import { promisify } from 'node:util';

/** The GET requests that a load generator sends to a port on loopback. */
export interface HttpLoad {
  readonly port: number;
  readonly path: string;
  readonly seconds: number;
}

/** How many requests a load generator completed, in all and per second. */
export interface LoadResult {
  readonly requests: number;
  readonly perSecond: number;
}

/** Each connection has one request in flight. */
const connections = 8;
const lastChunk = '\r\n0\r\n\r\n';

/** Runs wrk with one thread. Rejects if a request fails. */
export async function sendWrkLoad({ port, path, seconds }: HttpLoad): Promise<LoadResult> {
  const args = ['-t1', `-c${connections}`, `-d${seconds}s`, `http://127.0.0.1:${port}${path}`];
  const { stdout } = await promisify(execFile)('wrk', args);
  const found = /(\d+) requests in .*\nRequests\/sec: +([\d.]+)/.exec(stdout);
  // wrk lists socket errors and error responses between these two lines.
  if (!found) throw new Error(`wrk reported errors: ${stdout}`);
  return { requests: Number(found[1]), perSecond: Number(found[2]) };
}

/** Sends requests on keep-alive TLS connections. Rejects unless all have status 200. */
export async function sendHttpLoad(
  load: HttpLoad & { readonly token: string; readonly tls: ConnectionOptions },
): Promise<LoadResult> {
  const { port, path, token, tls, seconds } = load;
  const request = Buffer.from(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nX-Nomad-Token: ${token}\r\n\r\n`);
  const startMs = performance.now();
  const endMs = startMs + seconds * 1_000;
  const sockets = Array.from({ length: connections }, () => connect({ ...tls, host: '127.0.0.1', port }));
  try {
    const counts = await Promise.all(sockets.map((socket) => repeat(socket, request, endMs)));
    const requests = counts.reduce((sum, count) => sum + count);
    return { requests, perSecond: (requests * 1_000) / (performance.now() - startMs) };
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

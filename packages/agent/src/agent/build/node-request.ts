// SPDX-License-Identifier: MPL-2.0
// Requests to the HTTP API of another client in the region. HTTPS requests present this agent's certificate.

import { connect, type Socket } from 'node:net';
import { AppError, openHttp, splitHostPort } from '#base';
import type { NodeHttpRequest } from '#client';
import { type TlsStore, tlsConnect } from '#pki';

const defaultPort = 4646;

/** Returns the function with which a client downloads from another client's HTTP API. */
export function nodeHttpRequester({
  region,
  store,
}: {
  readonly region: string;
  readonly store: TlsStore;
}): NodeHttpRequest {
  return async ({ address, secure, path, token }, signal) => {
    const { host, port = defaultPort } = splitHostPort(address) ?? { host: address };
    const raw = await connected(host, port, signal);
    const socket = secure
      ? (await tlsConnect(raw, { role: 'client', region }, { store, signal })).socket
      : raw;
    const headers = { 'X-Nomad-Token': token, Host: address };
    const answer = await openHttp({ target: { socket, path }, headers, signal });
    if (answer.statusCode === 200) return answer;
    answer.resume();
    socket.destroy();
    const code = answer.statusCode === 404 ? 'not-found' : 'unavailable';
    throw new AppError(code, `the agent at ${address} returned status ${answer.statusCode}`);
  };
}

function connected(host: string, port: number, signal: AbortSignal): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal });
    socket.once('error', reject);
    socket.once('connect', () => {
      socket.removeListener('error', reject);
      resolve(socket);
    });
  });
}

// SPDX-License-Identifier: MPL-2.0
// Waits for the browser that comes back from the identity provider. Only this machine can reach it.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { AppError, type Clock } from '#base';
import { isLoopback, joinHostPort, splitHostPort } from '#config';

const path = '/oidc/callback';
/**
 * Timeout in milliseconds for a user to complete an OIDC login, which is as long as the servers keep the request. After
 * it, the login fails.
 */
const userTimeoutMs = 600_000;

export interface CallbackAnswer {
  readonly code: string;
  readonly issuer: string;
}

interface Told {
  /** for the browser */
  readonly text: string;
  /** once it has it */
  readonly told?: () => void;
}

export class OidcCallback {
  /** What the provider sends the browser to. */
  readonly url: string;
  readonly #server: Server;
  #onAnswer: (query: URLSearchParams) => Told = () => ({ text: 'Nobody is logging in.' });

  private constructor(server: Server, url: string) {
    this.#server = server;
    this.url = url;
    server.on('request', (request, response) => this.#serve(request, response));
  }

  /** `localhost:4649`; port 0 takes any. */
  static async listen(address: string): Promise<OidcCallback> {
    const target = splitHostPort(address);
    if (target?.port === undefined || !isLoopback(target.host)) {
      throw new AppError(
        'invalid',
        `-oidc-callback-addr ${JSON.stringify(address)} is no port of this machine`,
      );
    }
    const { host, port } = target;
    const server = createServer({ maxHeaderSize: 16 * 1024 });
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error) =>
        reject(new AppError('unavailable', `the browser can't come back to ${address}: ${error.message}`)),
      );
      server.listen(port, host, resolve);
    });
    const bound = (server.address() as AddressInfo).port;
    return new OidcCallback(server, `http://${joinHostPort(host, bound)}${path}`);
  }

  /** The first answer for this state; others are told off and change nothing. */
  wait(login: {
    readonly state: string;
    readonly signal: AbortSignal;
    readonly clock: Clock;
  }): Promise<CallbackAnswer> {
    const { state, signal, clock } = login;
    return new Promise((resolve, reject) => {
      const timer = clock.after(userTimeoutMs, () =>
        reject(new AppError('timeout', 'nobody came back from the identity provider within ten minutes')),
      );
      const end = (settle: () => void): void => {
        timer.cancel();
        settle();
      };
      signal.addEventListener('abort', () => end(() => reject(new AppError('canceled', 'interrupted'))), {
        once: true,
      });
      this.#onAnswer = (query) => {
        if (query.get('state') !== state) return { text: 'This is not the login that was begun.' };
        const code = query.get('code');
        if (code) {
          const answer = { code, issuer: query.get('iss') ?? '' };
          const text = 'You are logged in. This window can be closed.';
          return { text, told: () => end(() => resolve(answer)) };
        }
        const reason = query.get('error_description') ?? query.get('error') ?? 'it gave no reason';
        const refused = new AppError('denied', `the identity provider refused: ${reason}`);
        const text = 'The login was refused. This window can be closed.';
        return { text, told: () => end(() => reject(refused)) };
      };
    });
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const url = new URL(request.url ?? '/', 'http://localhost');
    const known = request.method === 'GET' && url.pathname === path;
    response.writeHead(known ? 200 : 404, {
      'content-type': 'text/plain; charset=utf-8',
      'cache-control': 'no-store',
      'referrer-policy': 'no-referrer',
      connection: 'close',
    });
    const { text, told }: Told = known ? this.#onAnswer(url.searchParams) : { text: 'Not found' };
    response.end(`${text}\n`, told);
  }
}

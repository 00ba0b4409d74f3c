// SPDX-License-Identifier: MPL-2.0
// An HTTPS client that uses a client certificate and reports which certificate the agent presented.

import { Agent, type RequestOptions, request } from 'node:https';
import type { TLSSocket } from 'node:tls';

export interface HttpsAnswer {
  readonly status: number;
  readonly text: string;
  /** Serial number of the agent's certificate on this connection. */
  readonly serial: string;
}

export class HttpsUser {
  readonly #address: string;
  readonly #options: RequestOptions;
  readonly #sockets: Agent;

  constructor(
    address: string,
    tls: { readonly ca: string; readonly cert: string; readonly key: string },
    sockets = new Agent({ keepAlive: false, maxCachedSessions: 0 }),
  ) {
    this.#address = address;
    this.#sockets = sockets;
    this.#options = { ...tls, servername: 'server.global.nomad', port: 4646 };
  }

  get(path: string): Promise<HttpsAnswer> {
    return this.send('GET', path);
  }

  /**
   * Sends a request. A keep-alive connection may close just as it is reused. The request was not processed in that
   * case, so it is retried.
   */
  async send(method: string, path: string): Promise<HttpsAnswer> {
    for (;;) {
      const answer = await this.#once(method, path);
      if (answer) return answer;
    }
  }

  close(): void {
    this.#sockets.destroy();
  }

  #once(method: string, path: string): Promise<HttpsAnswer | undefined> {
    return new Promise((resolve, reject) => {
      const sent = request(
        { ...this.#options, agent: this.#sockets, host: this.#address, method, path },
        (response) => {
          const serial = (response.socket as TLSSocket).getPeerX509Certificate()?.serialNumber ?? '';
          let text = '';
          response.on('data', (chunk: Buffer) => {
            text += chunk.toString();
          });
          response.on('end', () => resolve({ status: response.statusCode ?? 0, text, serial }));
          response.on('error', reject);
        },
      );
      sent.on('error', (error) => (sent.reusedSocket ? resolve(undefined) : reject(error)));
      sent.end();
    });
  }
}

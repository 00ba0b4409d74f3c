// SPDX-License-Identifier: MPL-2.0
// A client for the server's HTTP API, through the relay. It also asserts that the index never decreases.

import assert from 'node:assert/strict';
import { Agent, request } from 'node:http';

export interface Answer<T> {
  readonly body: T;
  readonly index: number;
}

/** Response timeout in milliseconds. A killed server never responds. */
const defaultAnswerMs = 15_000;

export class Api {
  readonly #socket: string;
  readonly #answerMs: number;
  readonly #connections: Agent | false;
  #index = 0;

  constructor(socket: string, options: { readonly answerMs?: number; readonly connections?: Agent } = {}) {
    this.#socket = socket;
    this.#answerMs = options.answerMs ?? defaultAnswerMs;
    this.#connections = options.connections ?? false;
  }

  /** Returns a client for the same server with a shorter timeout and keep-alive connections, for frequent requests. */
  hasty(answerMs: number): Api {
    return new Api(this.#socket, { answerMs, connections: new Agent({ keepAlive: true }) });
  }

  /** Highest index seen so far. */
  get index(): number {
    return this.#index;
  }

  async get<T>(path: string): Promise<T> {
    return (await this.#send<T>('GET', path)).body;
  }
  async put<T>(path: string, body: unknown = {}): Promise<T> {
    return (await this.#send<T>('PUT', path, body)).body;
  }
  async delete<T>(path: string): Promise<T> {
    return (await this.#send<T>('DELETE', path)).body;
  }

  async #send<T>(method: string, path: string, body?: unknown): Promise<Answer<T>> {
    const asked = this.#index;
    const { status, text, index } = await this.#exchange(method, path, body);
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    // Concurrent responses may arrive out of order, but the response to a later request must not have a lower index.
    if (index > 0 && path.startsWith('/v1/allocations')) {
      assert.ok(index >= Math.min(asked, this.#allocationsIndex), `index went back: ${asked} → ${index}`);
      this.#allocationsIndex = index;
    }
    this.#index = Math.max(this.#index, index);
    return { body: JSON.parse(text === '' ? 'null' : text) as T, index };
  }
  #allocationsIndex = 0;

  #exchange(
    method: string,
    path: string,
    body: unknown,
  ): Promise<{ status: number; text: string; index: number }> {
    return new Promise((resolve, reject) => {
      const call = request(
        {
          socketPath: this.#socket,
          method,
          path,
          agent: this.#connections,
          signal: AbortSignal.timeout(this.#answerMs),
        },
        (response) => {
          let text = '';
          response.setEncoding('utf8');
          response.on('data', (chunk: string) => {
            text += chunk;
          });
          response.on('error', reject);
          response.on('end', () =>
            resolve({
              status: response.statusCode ?? 0,
              text,
              index: Number(response.headers['x-nomad-index'] ?? 0),
            }),
          );
        },
      );
      call.on('error', reject);
      call.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}

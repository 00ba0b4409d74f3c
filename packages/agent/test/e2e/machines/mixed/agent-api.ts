// SPDX-License-Identifier: MPL-2.0
// A client for the HTTP API of an agent on loopback, which authenticates with a token.

export class AgentApi {
  readonly #port: number;
  readonly #token: string;

  /** @param token the token's secret, or '' for anonymous requests */
  constructor(port: number, token: string) {
    this.#port = port;
    this.#token = token;
  }

  async get<T>(path: string): Promise<T> {
    return JSON.parse(await this.text(path)) as T;
  }

  async text(path: string): Promise<string> {
    return await this.#answer('GET', path);
  }

  async put<T>(path: string, body: unknown = {}): Promise<T> {
    return JSON.parse((await this.#answer('PUT', path, body)) || 'null') as T;
  }

  async delete(path: string): Promise<void> {
    await this.#answer('DELETE', path);
  }

  async statusOf(path: string): Promise<number> {
    const answer = await this.#ask('GET', path);
    await answer.text();
    return answer.status;
  }

  async #answer(method: string, path: string, body?: unknown): Promise<string> {
    const answer = await this.#ask(method, path, body);
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
    return text;
  }

  #ask(method: string, path: string, body?: unknown): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#port}${path}`, {
      method,
      headers: this.#token === '' ? {} : { 'X-Nomad-Token': this.#token },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  }
}

// SPDX-License-Identifier: MPL-2.0
// Calls to the Consul agent of this machine.

import { AppError, type Clock, type Secret } from '#base';
import { type VaultServer, VaultTransport } from '#vault';

/** The address and credentials of the local Consul agent. */
export interface ClientConsulOptions {
  readonly server: VaultServer;
  /** The ACL token. Null or empty for none. */
  readonly token: Secret | null;
  /** `user:password` for a reverse proxy in front of it, or null. */
  readonly auth: Secret | null;
  /** Timeout for one request. */
  readonly timeoutMs: number;
}

/** Returns the headers that authenticate a request to the local Consul agent, by default with the agent's token. */
export function consulHeaders(
  options: ClientConsulOptions,
  token = options.token?.reveal() ?? '',
): Readonly<Record<string, string>> {
  const auth = options.auth?.reveal() ?? '';
  return {
    ...(token === '' ? {} : { 'X-Consul-Token': token }),
    ...(auth === '' ? {} : { Authorization: `Basic ${Buffer.from(auth).toString('base64')}` }),
  };
}

interface ConsulRequest {
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly path: string;
  readonly body?: unknown;
  /** Undefined for the agent's token, and empty for none. */
  readonly token: string | undefined;
}

/** An HTTP client for the local Consul agent. */
export class ConsulAgent {
  readonly #options: () => ClientConsulOptions;
  readonly #clock: Clock;
  #connection: { readonly server: VaultServer; readonly transport: VaultTransport } | undefined;

  /** @param options returns the current settings, which a reload replaces */
  constructor(options: () => ClientConsulOptions, dependencies: { readonly clock: Clock }) {
    this.#options = options;
    this.#clock = dependencies.clock;
  }

  /** The agent's token. Consul keeps using the one that a service was registered with, until it is registered again. */
  get token(): string {
    return this.#options().token?.reveal() ?? '';
  }

  close(): void {
    this.#connection?.transport.close();
  }

  #transportTo(server: VaultServer): VaultTransport {
    if (this.#connection?.server !== server) {
      this.#connection?.transport.retire();
      this.#connection = { server, transport: new VaultTransport(server, this.#clock) };
    }
    return this.#connection.transport;
  }

  /** Sends a request and returns the JSON response. @throws AppError `unavailable`, or `invalid` or `denied` if Consul rejects it */
  call(method: 'GET' | 'PUT', path: string, body?: unknown): Promise<unknown> {
    return this.send({ method, path, body, token: undefined });
  }

  /** Like `call`, with a workload's token. An error response has its status in the error's `context.consulStatus`. */
  async send({ method, path, body, token }: ConsulRequest): Promise<unknown> {
    const options = this.#options();
    const late = new AbortController();
    const timer = this.#clock.after(options.timeoutMs, () => late.abort());
    try {
      const { status, text } = await this.#transportTo(options.server).send({
        method,
        path,
        body: body === undefined ? undefined : JSON.stringify(body),
        headers: consulHeaders(options, token),
        signal: late.signal,
      });
      if (status < 300) return text.trim() === '' ? undefined : JSON.parse(text);
      const code = status === 403 ? 'denied' : status < 500 ? 'invalid' : 'unavailable';
      const hint =
        status === 403 && token === undefined
          ? ': give the agent a token, consul { token = "…" }, with service:write'
          : '';
      throw new AppError(code, `Consul returned ${status}: ${text.trim().slice(0, 500)}${hint}`, {
        context: { consulStatus: status },
      });
    } finally {
      timer.cancel();
    }
  }
}

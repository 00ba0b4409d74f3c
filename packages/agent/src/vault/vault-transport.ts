// SPDX-License-Identifier: MPL-2.0
// HTTP requests to one vault, or to another service whose API begins with /v1/, over connections that are kept.

import { AppError, type Clock, fetchHttp, HttpPool } from '#base';

export interface VaultServer {
  /** in messages; left out: vault */
  readonly what?: string;
  /** `https://vault.example.com:8200` */
  readonly address: string;
  /** '' : none */
  readonly namespace: string;
  readonly tls: {
    /** PEM; undefined: what Node trusts */
    readonly ca?: string | undefined;
    readonly certificate?: string | undefined;
    readonly key?: string | undefined;
    /** name that the certificate must have; '' : the host of the address */
    readonly serverName: string;
    readonly skipVerify: boolean;
  };
}

export interface HttpAnswer {
  readonly status: number;
  readonly text: string;
}

interface HttpCall {
  readonly method: string;
  readonly path: string;
  readonly body: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal | undefined;
}

/**
 * Timeout in milliseconds for a response from Vault, the same as in Vault's own client. After it, the request fails.
 */
const vaultAnswerTimeoutMs = 60_000;
/**
 * Maximum size in bytes of a response from Vault, far more than secrets and certificates need. Larger ones fail the
 * request.
 */
const maxVaultAnswerBytes = 4 * 1024 * 1024;
/** Maximum number of concurrent connections to one Vault cluster. Further requests wait. */
const maxVaultConnections = 64;

interface Received extends HttpAnswer {
  /** of the active node, when a standby node sends us there */
  readonly location: string | undefined;
}

export class VaultTransport {
  readonly #server: VaultServer;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #pool: HttpPool;

  constructor(server: VaultServer, clock: Pick<Clock, 'after'>) {
    this.#server = server;
    this.#clock = clock;
    const { ca, certificate, key, serverName, skipVerify } = server.tls;
    this.#pool = new HttpPool({
      maxSockets: maxVaultConnections,
      ...(ca === undefined ? {} : { ca }),
      ...(certificate === undefined ? {} : { cert: certificate, key }),
      ...(serverName === '' ? {} : { servername: serverName }),
      rejectUnauthorized: !skipVerify,
    });
  }

  close(): void {
    this.#pool.close();
  }

  /** @throws AppError `unavailable` without an answer. */
  async send(call: HttpCall): Promise<HttpAnswer> {
    const url = urlOf(this.#server.address, call.path);
    const answer = await this.#send(url, call);
    if (answer.status !== 307 || answer.location === undefined) return answer;
    const active = new URL(answer.location, url);
    // The token goes along, so not to a place where everybody can read it.
    if (active.protocol !== url.protocol)
      throw new AppError(
        'invalid',
        `vault at ${url.host} sends its callers on to ${active.origin}: not followed`,
      );
    return await this.#send(active, call);
  }

  async #send(url: URL, { method, body, headers, signal }: HttpCall): Promise<Received> {
    const response = await fetchHttp(
      {
        target: url,
        connection: this.#pool,
        method,
        headers: { ...headers, ...(body === undefined ? {} : { 'Content-Type': 'application/json' }) },
        body,
        signal,
        timeout: {
          clock: this.#clock,
          ms: vaultAnswerTimeoutMs,
          error: () => new Error('no answer in time'),
        },
        mapError: ({ message }) =>
          new AppError(
            signal?.aborted ? 'canceled' : 'unavailable',
            `${this.#server.what ?? 'vault'} at ${url.host} can not be asked: ${message || 'no connection'}`,
          ),
      },
      { maxBytes: maxVaultAnswerBytes, error: () => new Error('the answer is too large') },
    );
    return { status: response.status, text: response.body.toString(), location: response.headers.location };
  }
}

/** @throws AppError for a path that would lead out of Vault's API. */
function urlOf(address: string, path: string): URL {
  const [way = ''] = path.split('?');
  if (way.split('/').some((part) => /^(\.|%2e){1,2}$/i.test(part)))
    throw new AppError('invalid', `${JSON.stringify(way)} is no path of a vault: it has "." or ".."`);
  return new URL(`${address.replace(/\/+$/, '')}/v1/${path.replace(/^\/+/, '').replaceAll('#', '%23')}`);
}

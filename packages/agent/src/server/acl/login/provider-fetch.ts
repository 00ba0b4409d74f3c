// SPDX-License-Identifier: MPL-2.0
// HTTP requests to identity providers, with custom CAs, a timeout and a size limit. Redirects are not followed.

import { AppError, type Clock, fetchHttp } from '#base';

/** Timeout for a request to an identity provider, in milliseconds. */
const providerTimeoutMs = 10_000;
/** Maximum size of an identity provider's response, in bytes. */
const maxProviderResponseBytes = 1024 * 1024;

/** The subset of `fetch` options that requests to identity providers use. */
export interface FetchInit {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}
/** A `fetch` function for requests to an identity provider. */
type ProviderFetch = (url: string, init?: FetchInit) => Promise<Response>;

/** Whether an identity provider URL uses HTTPS, or HTTP on loopback. */
export function isSafeProviderUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname));
}

const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '[::1]' || /^127(\.\d+){3}$/.test(host);

/** Creates a `fetch` function for an identity provider. `ca` lists PEM CAs; if empty, Node's defaults apply. */
export function providerFetch(ca: readonly string[], clock: Pick<Clock, 'after'>): ProviderFetch {
  return async (url, init = {}) => {
    if (!isSafeProviderUrl(url))
      throw new AppError('invalid', `${JSON.stringify(url)} is not an https address`);
    const target = new URL(url);
    const { status, headers, body } = await fetchHttp(
      {
        target,
        connection: isLoopback(target.hostname) ? 'new' : 'proxy',
        method: init.method ?? 'GET',
        headers: { ...init.headers },
        body: init.body === undefined || init.body === null ? undefined : String(init.body),
        tls: ca.length > 0 ? { ca: [...ca] } : undefined,
        timeout: { clock, ms: providerTimeoutMs, error: () => new Error('the request timed out') },
        mapError: ({ message }) =>
          new AppError('unavailable', `request to ${JSON.stringify(url)} failed: ${message}`),
      },
      { maxBytes: maxProviderResponseBytes, error: () => new Error('the response is too large') },
    );
    return toResponse(status, headers['content-type'], body);
  };
}

function toResponse(status: number, type: string | undefined, body: Buffer): Response {
  const headers = { 'content-type': type ?? '' };
  const hasBody = status !== 204 && status !== 304;
  return new Response(hasBody ? new Uint8Array(body) : null, { status, headers });
}

// SPDX-License-Identifier: MPL-2.0
// HTTP requests to identity providers, in the form of `fetch`, which the OpenID library expects.

import { AppError, type Clock, isLoopbackHost, OutboundClient, retryOutbound } from '#base';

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
  return protocol === 'https:' || (protocol === 'http:' && isLoopbackHost(hostname));
}

/**
 * Creates a `fetch` function for an identity provider. It rejects with an OutboundError unless the status is 2xx.
 * @param roots PEM CAs; if empty, the system's apply
 */
export function providerFetch(roots: readonly string[], clock: Clock): ProviderFetch {
  return async (url, { method = 'GET', headers = {}, body } = {}) => {
    if (!isSafeProviderUrl(url))
      throw new AppError('invalid', `${JSON.stringify(url)} is not an https address`);
    const text = body === undefined || body === null ? undefined : String(body);
    const client = new OutboundClient(
      {
        peer: JSON.stringify(url),
        roots,
        timeoutMs: providerTimeoutMs,
        rootsAdvice: "install its CA on the servers, or add it to the auth method's configuration",
        secrets: new URLSearchParams(text).getAll('client_secret'),
      },
      clock,
    );
    const request = { url: new URL(url), method, headers, body: text };
    const response = await retryOutbound(() => client.send(request, maxProviderResponseBytes), { clock });
    return toResponse(response.status, response.headers['content-type'], response.body);
  };
}

function toResponse(status: number, type: string | undefined, body: Buffer): Response {
  const headers = { 'content-type': type ?? '' };
  const hasBody = status !== 204 && status !== 205;
  return new Response(hasBody ? new Uint8Array(body) : null, { status, headers });
}

// SPDX-License-Identifier: MPL-2.0
// HTTP to whoever vouches for people: with a CA of its own, an end, and a limit. No redirect is followed.

import { AppError, type Clock, fetchHttp } from '#base';

/** Longest wait for an answer of an identity provider, in milliseconds. */
const providerTimeoutMs = 10_000;
/** Largest answer of an identity provider, in bytes. */
const maxProviderAnswerBytes = 1024 * 1024;

export interface FetchInit {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}
export type ProviderFetch = (url: string, init?: FetchInit) => Promise<Response>;

/** Plain HTTP is for a provider on the same machine. */
export function isSafeProviderUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname));
}

const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '[::1]' || /^127(\.\d+){3}$/.test(host);

/** `ca`: PEM; none: what Node trusts. */
export function providerFetch(ca: readonly string[], clock: Pick<Clock, 'after'>): ProviderFetch {
  return async (url, init = {}) => {
    if (!isSafeProviderUrl(url))
      throw new AppError('invalid', `${JSON.stringify(url)} is not an https address`);
    const { status, headers, body } = await fetchHttp(
      {
        target: new URL(url),
        connection: 'global',
        method: init.method ?? 'GET',
        headers: { ...init.headers },
        body: init.body === undefined || init.body === null ? undefined : String(init.body),
        tls: ca.length > 0 ? { ca: [...ca] } : undefined,
        timeout: { clock, ms: providerTimeoutMs, error: () => new Error('no answer in time') },
        mapError: ({ message }) =>
          new AppError('unavailable', `${JSON.stringify(url)} can not be asked: ${message}`),
      },
      { maxBytes: maxProviderAnswerBytes, error: () => new Error('the answer is too long') },
    );
    return answerOf(status, headers['content-type'], body);
  };
}

function answerOf(status: number, type: string | undefined, body: Buffer): Response {
  const headers = { 'content-type': type ?? '' };
  const hasBody = status !== 204 && status !== 304;
  return new Response(hasBody ? new Uint8Array(body) : null, { status, headers });
}

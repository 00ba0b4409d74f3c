// SPDX-License-Identifier: MPL-2.0
// The HTTP probe. Each request uses a new connection, so that it tests whether the service still accepts them.

import { isIPv6 } from 'node:net';
import { AppError, type HttpAddress, type HttpStream, openHttp, readBodyPrefix } from '#base';
import type { CheckConventions } from './conventions.ts';
import { type CheckOutcome, type CheckTls, checkTlsOptions, type ProbeContext } from './probe.ts';

/** The fields of an HTTP check, which Nomad and Consul name alike. */
export interface HttpCheck extends CheckTls {
  /** Empty: GET. */
  readonly Method: string;
  readonly Header: Readonly<Record<string, readonly string[] | null>> | null;
  readonly Body: string;
  readonly DisableRedirects?: boolean;
}

/**
 * Runs an HTTP health check against a URL or an address, and maps the response status to the check's result. Reads only
 * the start of the body.
 */
export async function probeHttp(
  start: string | HttpAddress,
  check: HttpCheck,
  { conventions, signal }: ProbeContext,
): Promise<CheckOutcome> {
  const { redirects, text } = conventions;
  const method = check.Method === '' ? 'GET' : check.Method.toUpperCase();
  const request = {
    method,
    headers: headersOf(check, conventions),
    body: check.Body === '' ? undefined : check.Body,
    tls: checkTlsOptions(check),
    signal,
  };
  let target = typeof start === 'string' ? new URL(start) : start;
  for (let hop = 0; ; hop++) {
    if (target instanceof URL && target.protocol !== 'http:' && target.protocol !== 'https:')
      throw new AppError('invalid', `unsupported protocol scheme ${JSON.stringify(target.protocol)}`);
    const response = await openHttp({ ...request, target });
    const { location } = response.headers;
    if (location === undefined || check.DisableRedirects || !redirects.isRedirect(response.statusCode ?? 0))
      return await outcomeOf(response, { name: urlOf(start), method }, conventions);
    response.destroy();
    target = redirectTarget(target, location, conventions);
    if (hop === redirects.max) throw new AppError('limit', text.tooManyRedirects(redirects.max));
  }
}

async function outcomeOf(
  response: HttpStream,
  request: { readonly name: string; readonly method: string },
  { maxOutputBytes, warningStatuses, text }: CheckConventions,
): Promise<CheckOutcome> {
  const { statusCode: code = 0, statusMessage: reason = '' } = response;
  const body = (await readBodyPrefix(response, maxOutputBytes)).toString('utf8');
  const passing = code >= 200 && code < 300;
  return {
    status: passing ? 'passing' : warningStatuses.includes(code) ? 'warning' : 'critical',
    statusCode: code,
    output: text.http({ ...request, passing, code, reason, body }),
  };
}

function redirectTarget(
  from: URL | HttpAddress,
  location: string,
  { redirects }: CheckConventions,
): URL | HttpAddress {
  const base = urlOf(from);
  if (!redirects.sameOriginOnly) return new URL(location, base);
  const next = URL.parse(location, base);
  if (next === null || next.origin !== new URL(base).origin)
    throw new AppError('denied', `redirect to another address is not followed: ${location.slice(0, 200)}`);
  return from instanceof URL ? next : { ...from, path: next.pathname + next.search };
}

function urlOf(target: string | URL | HttpAddress): string {
  if (typeof target === 'string' || target instanceof URL) return String(target);
  const { secure, host, port, path } = target;
  return `${secure ? 'https' : 'http'}://${isIPv6(host) ? `[${host}]` : host}:${port}${path}`;
}

function headersOf(check: HttpCheck, conventions: CheckConventions): Record<string, string | string[]> {
  const headers: Record<string, string | string[]> = { ...conventions.httpHeaders };
  // Node refuses a list as the Host header.
  for (const [name, values] of Object.entries(check.Header ?? {}))
    headers[name] = name.toLowerCase() === 'host' ? (values?.[0] ?? '') : [...(values ?? [])];
  return headers;
}

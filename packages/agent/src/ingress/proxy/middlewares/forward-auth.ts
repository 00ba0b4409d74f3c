// SPDX-License-Identifier: MPL-2.0
// Forward authentication: an authentication server decides about each request. Only its 2xx response lets one pass.

import type { OutgoingHttpHeaders } from 'node:http';
import { Writable } from 'node:stream';
import { type Clock, must } from '#base';
import { isTrueLabel, listOfLabel } from '../../routes/labels.ts';
import { isSettableHeader } from '../../routes/middleware-kinds.ts';
import { middlewarePattern } from '../../routes/patterns.ts';
import type { Exchange, LocalResponse } from '../exchange.ts';
import { Forwarding } from '../forwarding.ts';
import { backendHeaders } from '../headers.ts';
import type { Route } from '../route-table.ts';
import { addCookie, type ChainRequest, removeHeader, type Step, type StepInput } from './step.ts';

/** Timeout in milliseconds for the whole response of an authentication server. Then the request is denied with 504. */
const authTimeoutMs = 10_000;
/** Maximum size in bytes of the body of an authentication server's response. With more, the request is denied with 502. */
const maxAuthResponseBytes = 256 * 1024;

interface AuthResponse {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body: Buffer;
}

const failure = (status: number, what: string): LocalResponse => ({
  status,
  text: `the authentication server ${what}`,
});

/** Sends a request without a body to an authentication server, with the retries and protocols of any other request. */
function ask(
  server: Route,
  request: Pick<Exchange, 'method' | 'target' | 'authority'> & { readonly headers: OutgoingHttpHeaders },
  { clock, client }: { readonly clock: Clock; readonly client: Writable },
): Promise<{ readonly response: AuthResponse } | LocalResponse> {
  const { promise, resolve } = Promise.withResolvers<{ readonly response: AuthResponse } | LocalResponse>();
  const chunks: Buffer[] = [];
  let bytes = 0;
  let head: Omit<AuthResponse, 'body'> | undefined;
  const abort = (): void => {
    const detail = bytes > maxAuthResponseBytes ? 'it is too large' : forwarding.responseError;
    const reason = `the authentication server sent no valid response (${detail || 'it was cut off'}): check the scheme, port and path of its address`;
    resolve({ ...failure(502, 'sent no valid response'), reason });
  };
  const take = (chunk: Buffer): void => {
    bytes += chunk.length;
    if (bytes > maxAuthResponseBytes) abort();
    else chunks.push(chunk);
  };
  const finish = (_?: OutgoingHttpHeaders, last?: Buffer): void => {
    if (last) take(last);
    if (forwarding.error !== '' && forwarding.status === 503)
      resolve(failure(503, 'has no healthy instance'));
    else if (forwarding.error !== '' && forwarding.backend?.failure)
      resolve(failure(502, 'accepts no connection: see "serai ingress status"'));
    else if (forwarding.error !== '' || !head) abort();
    else resolve({ response: { ...head, body: Buffer.concat(chunks) } });
  };
  const exchange: Exchange = {
    ...request,
    headers: {},
    body: undefined,
    output: new Writable({
      write: (chunk: Buffer, _, done) => {
        take(chunk);
        done();
      },
    }),
    respond: (status, headers, isComplete) => {
      head = { status, headers };
      // The forwarding clears the errors of earlier attempts when this has returned.
      if (isComplete) queueMicrotask(finish);
    },
    finish,
    abort,
  };
  const forwarding: Forwarding = new Forwarding(exchange, server, request);
  const timer = clock.after(authTimeoutMs, () => resolve(failure(504, 'did not respond in time')));
  // A client that has left no longer counts against its limits, so this request must not stay open.
  client.once('close', abort);
  forwarding.attempt();
  return promise.finally(() => {
    client.off('close', abort);
    timer.cancel();
    forwarding.close();
  });
}

/** Returns the headers that describe a request to its authentication server. No other middleware can change who asks for what. */
function describe(
  { exchange, origin, headers, target }: ChainRequest,
  wanted: readonly string[],
): OutgoingHttpHeaders {
  const own = Object.entries(headers).filter(
    ([name]) => name !== 'content-length' && (wanted.length === 0 || wanted.includes(name)),
  );
  return {
    ...Object.fromEntries(own),
    ...backendHeaders({}, exchange.authority, origin),
    'x-forwarded-method': exchange.method,
    'x-forwarded-uri': target,
  };
}

/** The headers that only the ingress sets. */
const ownHeader = /^(x-forwarded-(for|host|proto|port|server)|x-real-ip)$/;

/** Lets an authentication server decide about each request, and passes on who it says the user is. */
export function forwardAuthStep({ middleware, options, route, clock }: StepInput): Step {
  const url = new URL(options['address'] ?? '');
  const names = (option: string): string[] => listOfLabel(options[option]?.toLowerCase());
  const sent = names('authrequestheaders');
  const listed = names('authresponseheaders');
  const cookies = listOfLabel(options['addauthcookiestoresponse']);
  const regex = options['authresponseheadersregex'];
  const pattern = regex ? must(middlewarePattern(`(?i)${regex}`), 'pattern') : undefined;
  const isIdentity = (name: string): boolean =>
    isSettableHeader(name) &&
    !ownHeader.test(name) &&
    (listed.includes(name) || pattern?.test(name.replaceAll('_', '-')) === true);
  const denial = ({ status, headers, body }: AuthResponse, target: string): LocalResponse => {
    const signin = options['authsigninurl']?.replace('{uri}', encodeURIComponent(target));
    if (signin && status === 401) return { status: 302, text: signin, headers: { location: signin } };
    const { location } = headers;
    if (
      typeof location === 'string' &&
      !isTrueLabel(options['preservelocationheader']) &&
      !URL.canParse(location)
    )
      headers['location'] = URL.parse(location, url.href)?.href ?? location;
    return { status, text: '', headers, body, reason: `the authentication server responded with ${status}` };
  };
  return async (request) => {
    const server = route.authServer(middleware);
    if (!server) return failure(503, 'has no healthy instance');
    const method = isTrueLabel(options['preserverequestmethod']) ? request.exchange.method : 'GET';
    const to = { method, target: url.pathname + url.search, authority: url.host };
    const result = await ask(
      server,
      { ...to, headers: describe(request, sent) },
      { clock, client: request.exchange.output },
    );
    if (!('response' in result)) return result;
    const { status, headers } = result.response;
    if (status >= 300) return denial(result.response, request.exchange.target);
    for (const name of [...listed, ...(pattern ? Object.keys(request.headers) : [])])
      if (isIdentity(name)) removeHeader(request.headers, name);
    for (const [name, value] of Object.entries(headers)) if (isIdentity(name)) request.headers[name] = value;
    const added = [headers['set-cookie'] ?? []]
      .flat()
      .filter((line) => cookies.includes(line.split('=', 1)[0] ?? ''));
    for (const line of added) request.onResponse.push((response) => addCookie(response, line));
    return undefined;
  };
}

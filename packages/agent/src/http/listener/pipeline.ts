// SPDX-License-Identifier: MPL-2.0
// The request pipeline, always in this order: limit, authenticate, audit, decode, handle, respond.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { formatDuration, type HttpMethod, type Route } from '@serai/api';
import { AppError, endOfTurn, peerNameOf, Semaphore } from '#base';
import type { PeerIdentity } from '#pki';
import type { Credentials, HttpDependencies, RateOptions } from '../dependencies.ts';
import type { HttpApi } from '../dialects/dialect.ts';
import { maxLargeJobRequests } from '../limits.ts';
import { createdToken, requestSubject } from '../request/audited.ts';
import {
  BodyRejectedError,
  checkDeclaredLength,
  decodeBody,
  isLargeJob,
  readBody,
  streamBody,
} from '../request/body.ts';
import { checkHost, denyBootstrap, requireToken } from '../request/browser-gate.ts';
import { Call, type CallParts, type Entry } from '../request/call.ts';
import { requestedNamespace } from '../request/options.ts';
import { checkOrigin } from '../request/origin.ts';
import { decodeParameters } from '../request/parameters.ts';
import { ConcurrencyLimiter, HttpRateLimiter, noRateLimits } from '../request/rates.ts';
import { reauthorizePeriodically } from '../request/recheck.ts';
import { type Methods, RouteTable } from '../request/route-table.ts';
import { parseSearch, parseTarget, type Target } from '../request/target.ts';
import { acceptsGzip } from '../response/compression.ts';
import { acceptWebSocket, checkUpgrade, type Upgrade } from '../websocket/upgrade.ts';
import { RequestAudit } from './request-audit.ts';
import type { ResponseWriter } from './response-writer.ts';
import type { UiFiles } from './ui-files.ts';

/**
 * What an HTTP listener needs to process requests: the API that it serves, the region, allowed host names, web UI
 * files, the response writer and rate limits.
 */
export interface PipelineOptions {
  readonly api: HttpApi;
  readonly region: string;
  /** See `checkHost`. */
  readonly hostNames: readonly string[];
  readonly ui: UiFiles;
  readonly writer: ResponseWriter;
  readonly rates?: RateOptions | undefined;
  readonly dependencies: HttpDependencies;
  /** Aborted when the agent stops. */
  readonly stopping: AbortSignal;
}

/** Where a request came from, as known to the listener. */
interface Origin {
  /** The identity in the verified client certificate. */
  readonly peer: PeerIdentity | undefined;
  /** Whether it arrived on a browser port. See `requireToken`. */
  readonly browsers: boolean;
  /** Whether it arrived on a task's API socket, which always requires a token. */
  readonly tasks: boolean;
  /** Set for a WebSocket upgrade request. */
  readonly upgrade?: Upgrade | undefined;
}

interface Exchange extends Origin {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly target: Target;
}

/** Routes each HTTP request and runs it through limits, authentication, audit, decoding and its handler. */
export class Pipeline {
  readonly #parts: PipelineOptions;
  readonly #table: RouteTable<Entry>;
  readonly #gate = new ConcurrencyLimiter();
  readonly #largeJobs = new Semaphore(maxLargeJobRequests);
  readonly #rates: HttpRateLimiter;
  /** The abort functions of the reads in progress. */
  readonly #reads = new Set<() => void>();

  constructor(parts: PipelineOptions) {
    this.#parts = parts;
    const endReads = (): void => {
      for (const end of this.#reads) end();
    };
    parts.stopping.addEventListener('abort', endReads, { once: true });
    this.#table = new RouteTable(parts.api.routes);
    this.#rates = new HttpRateLimiter(parts.rates ?? noRateLimits, parts.dependencies);
  }

  /** Never rejects: every failure becomes an error response or closes the connection. */
  async handle(request: IncomingMessage, response: ServerResponse, origin: Origin): Promise<void> {
    const { clock, log } = this.#parts.dependencies;
    const startMs = clock.monotonicMs();
    try {
      const { peer, browsers, tasks, upgrade } = origin;
      await this.#route({
        peer,
        browsers,
        tasks,
        upgrade,
        request,
        response,
        target: parseTarget(request.url ?? ''),
      });
    } catch (error) {
      await this.#fail(request, response, error);
    }
    log.debug('request complete', () => ({
      method: request.method,
      path: pathOf(request),
      code: response.statusCode,
      duration: formatDuration(Math.round((clock.monotonicMs() - startMs) * 1e6)),
    }));
  }

  async #route(exchange: Exchange): Promise<void> {
    const { request, response, target } = exchange;
    const match = this.#table.find(target.path);
    if (!match) return await this.#unknownPath(exchange);
    const { writer } = this.#parts;
    const entry = match.methods.get(effectiveMethod(request.method));
    writer.prepare(request, response, corsMethods(match.methods));
    if (!entry) {
      const { wrongMethod } = this.#parts.api.dialect;
      if (wrongMethod)
        return writer.plain(response, wrongMethod(request.method ?? '', [...match.methods.keys()]));
      if (request.method === 'OPTIONS' && corsMethods(match.methods))
        return writer.preflight(response, corsMethods(match.methods) ?? '');
      response.setHeader('Allow', allowed(match.methods));
      throw new AppError('invalid', 'Invalid method', { status: 405 });
    }
    const { rate } = entry.route.security;
    this.#rates.ofAddress(peerNameOf(request.socket), rate);
    this.#gate.enter(rate);
    try {
      await this.#serve(exchange, entry, match.params);
    } finally {
      this.#gate.leave(rate);
    }
  }

  async #serve(exchange: Exchange, entry: Entry, params: Readonly<Record<string, string>>): Promise<void> {
    const { request, response, target } = exchange;
    const { route } = entry;
    const { api, dependencies } = this.#parts;
    checkDeclaredLength(request, route.request.kind === 'none' ? Number.MAX_SAFE_INTEGER : limitOf(entry));
    if (!('encrypted' in request.socket)) checkHost(request.headers, this.#parts.hostNames);
    checkOrigin(effectiveMethod(request.method), request.headers, route);
    const search = parseSearch(target.search);
    const token = api.dialect.token(request.headers, search);
    const namespace = requestedNamespace(search) || 'default';
    const credentials = credentialsOf(exchange, { token, namespace, object: params['id'] ?? '' });
    const audit = new RequestAudit(
      {
        request,
        route,
        path: target.path,
        search,
        params,
        namespace: api.dialect.namespace(request.headers, search),
        peer: exchange.peer,
      },
      dependencies,
      api.dialect,
    );
    try {
      if (exchange.browsers) requireToken(token, route);
      if (exchange.tasks) denyBootstrap(route);
      await this.#authenticate(credentials, route, audit);
      if (exchange.browsers && !audit.identity.management) denyBootstrap(route);
      // The caller is anonymous: the region has no ACLs, or the token was not checked.
      if (exchange.tasks && audit.identity.accessorId === '') await this.#checkTask(token);
      this.#rates.ofToken(audit.identity, route.security.rate);
      // A session starts its record itself, after the handshake that may carry its token.
      const ready = route.response.kind === 'websocket' ? undefined : audit.admit();
      if (ready) await ready;
      // Answering the reads that arrive together in one go takes about a sixth less CPU time.
      else if (request.method === 'GET' && !exchange.upgrade) await endOfTurn();
      await this.#answer(exchange, entry, { params, search, token, credentials, audit });
      audit.succeeded(response.statusCode);
    } catch (error) {
      this.#recordFailure(request, audit, error);
      throw error;
    }
  }

  /** Stores the caller in the audit record, also if it lacks the permission for a route that the agent serves itself. */
  async #authenticate(credentials: Credentials, route: Route, audit: RequestAudit): Promise<void> {
    const { authenticator } = this.#parts.dependencies;
    try {
      audit.identity = await authenticator.authenticate(credentials, route);
    } catch (error) {
      const { here, ...security } = route.security;
      if (here && credentials.token !== '' && AppError.from(error).code === 'denied')
        audit.identity = await authenticator.authenticate(credentials, { ...route, security });
      throw error;
    }
  }

  #recordFailure(request: IncomingMessage, audit: RequestAudit, error: unknown): void {
    const { failure } = audit.failed(error);
    if (failure === 'unauthenticated') this.#rates.wrongToken(peerNameOf(request.socket));
  }

  async #checkTask(token: string): Promise<void> {
    const { checkTask } = this.#parts.dependencies;
    if (token === '' || !checkTask) throw new AppError('denied', 'Permission denied');
    await checkTask(token);
  }

  async #answer(
    exchange: Exchange,
    entry: Entry,
    known: Pick<CallParts, 'params' | 'search' | 'token'> & {
      readonly credentials: Credentials;
      readonly audit: RequestAudit;
    },
  ): Promise<void> {
    const { request, response } = exchange;
    const { dependencies, stopping, region, writer } = this.#parts;
    const gone = new AbortController();
    const abort = (): void => gone.abort(stopping.reason ?? new AppError('canceled', 'the caller is gone'));
    response.on('close', abort);
    // Writes are not aborted at shutdown, since their outcome would be unknown.
    if (request.method === 'GET') {
      this.#reads.add(abort);
      if (request.socket.destroyed || stopping.aborted) abort();
    }
    const asked = { credentials: known.credentials, route: entry.route };
    const enough = reauthorizePeriodically(asked, dependencies, (error) => gone.abort(error));
    let release: (() => void) | undefined;
    try {
      const spec = entry.route.request;
      // The server discards an unread body after the response is sent.
      const bytes = spec.kind === 'none' ? undefined : await this.#readBody(exchange, entry);
      if (bytes && isLargeJob(spec, bytes)) release = await this.#largeJobs.acquire(gone.signal);
      const body = bytes && (await decodeBody(spec, bytes));
      const subject = requestSubject(
        entry.route,
        { body, search: known.search },
        requestedNamespace(known.search) || 'default',
      );
      if (subject) known.audit.about(subject);
      const call = new Call({
        params: known.params,
        search: known.search,
        token: known.token,
        head: {
          method: request.method ?? '',
          headers: request.headers,
          remoteAddress: peerNameOf(request.socket),
        },
        query: decodeParameters(entry.route.query, known.search),
        body,
        bodyStream: () => streamBody(request, limitOf(entry), dependencies.clock),
        region,
        secure: 'encrypted' in request.socket,
        caller: {
          address: peerNameOf(request.socket),
          browser: request.headers['user-agent'] ?? '',
        },
        signal: gone.signal,
        services: { ...dependencies, rpc: known.audit.attributing(dependencies.rpc) },
      });
      const upgrade =
        entry.route.response.kind === 'websocket' ? checkUpgrade(request, exchange.upgrade) : undefined;
      const outcome = await entry.handle(call);
      // Consul's API reports a failed check-and-set or lock as 200 with the body `false`.
      if (request.method !== 'GET' && outcome.kind === 'json' && outcome.value === false)
        known.audit.notApplied();
      const made = createdToken(outcome);
      if (made !== undefined) known.audit.about({ object: made, namespace: known.credentials.namespace });
      if (outcome.kind !== 'websocket' || !upgrade)
        return await writer.write(exchange, outcome, known.search.get('pretty'));
      request.socket.once('close', abort);
      const session = known.audit.session(
        async (token) =>
          dependencies.authenticator.authenticate({ ...known.credentials, token }, entry.route),
        (error) => this.#recordFailure(request, known.audit, error),
      );
      await outcome.serve(await acceptWebSocket(exchange, upgrade, dependencies.clock), session);
    } finally {
      release?.();
      enough();
      response.off('close', abort);
      this.#reads.delete(abort);
    }
  }

  async #readBody(exchange: Exchange, entry: Entry): Promise<Buffer | undefined> {
    const { request, response } = exchange;
    if (request.headers.expect) response.writeContinue();
    if (entry.route.request.kind === 'stream') return undefined;
    return await readBody(request, limitOf(entry), this.#parts.dependencies.clock);
  }

  /** Serves a path that matches no route: the web UI, or a 404. */
  async #unknownPath({ request, response, target }: Exchange): Promise<void> {
    const { writer, ui, api } = this.#parts;
    if (api.dialect.missingSlash && this.#table.find(`${target.path}/`))
      return writer.plain(response, api.dialect.missingSlash(target.path, target.search));
    if (api.dialect.unknownPath) return writer.plain(response, api.dialect.unknownPath(target.path));
    const method = effectiveMethod(request.method);
    if (target.path === '/' || target.path === '/ui') {
      if (method !== 'GET') throw new AppError('invalid', 'Invalid method', { status: 405 });
      // Relative: a proxy may have taken a part off the path.
      return writer.redirect(response, target.search === '' ? 'ui/' : `ui/?${target.search}`);
    }
    if (method !== 'GET' && target.path.startsWith('/v1/job//'))
      throw new AppError('invalid', 'Job must be specified: the job ID in the path is empty');
    if (!target.path.startsWith('/ui/')) return writer.notFound(response);
    if (method !== 'GET') throw new AppError('invalid', 'Invalid method', { status: 405 });
    const gzip = acceptsGzip(request.headers['accept-encoding']);
    const answer = await ui.answer(target.path, { raw: request.url ?? target.path, gzip });
    await writer.bytes({ request, response }, answer.body, answer.headers);
  }

  async #fail(request: IncomingMessage, response: ServerResponse, error: unknown): Promise<void> {
    const { api, dependencies } = this.#parts;
    const { log } = dependencies;
    const failure = api.dialect.failure(error);
    const path = pathOf(request);
    if (failure.bug === undefined)
      log.debug('request failed', {
        method: request.method,
        path,
        code: failure.status,
        error: failure.text,
      });
    else
      log.error('request failed', {
        method: request.method,
        path,
        error: failure.bug,
        stack: stackOf(failure.bug),
      });
    const retryAfter = error instanceof AppError ? error.context['retryAfterSeconds'] : undefined;
    if (typeof retryAfter === 'number' && !response.headersSent)
      response.setHeader('Retry-After', String(retryAfter));
    // A client that sent `Expect: 100-continue` has not sent its body yet.
    const sending = error instanceof BodyRejectedError && !request.headers.expect;
    await this.#parts.writer.failure({ request, response }, failure, {
      sending,
      close: error instanceof BodyRejectedError,
    });
  }
}

function credentialsOf(
  { request, peer }: Exchange,
  { token, namespace, object }: Required<Pick<Credentials, 'token' | 'namespace' | 'object'>>,
): Credentials {
  const remoteAddress = peerNameOf(request.socket);
  return { token, namespace, object, remoteAddress, peer };
}

/** Returns the path without the query, which may contain secrets. */
function pathOf(request: IncomingMessage): string {
  return (request.url ?? '').split('?', 1)[0] ?? '';
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? '') : '';
}

/** HEAD is GET whose body node:http leaves away. */
function effectiveMethod(method: string | undefined): HttpMethod {
  return (method === 'HEAD' ? 'GET' : method) as HttpMethod;
}

function limitOf(entry: Entry): number {
  return entry.route.security.bodyLimitBytes;
}

function allowed(methods: Methods<Entry>): string {
  return [...methods.keys()].join(', ');
}

/** Methods open to other origins; undefined when the path is not. */
function corsMethods(methods: Methods<Entry>): string | undefined {
  for (const entry of methods.values()) if (entry.route.cors) return 'HEAD, GET';
  return undefined;
}

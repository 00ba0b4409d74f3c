// SPDX-License-Identifier: MPL-2.0
// The ingress process: applies the agent's configuration, serves requests, and reports on them.

import { createServer, type Server, type Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { forPreviousRelease, type IngressBackend, type IngressKeyPair } from '@serai/api';
import { AppError, type Cidr, type Clock, Ticker, unmapIpText } from '#base';
import { meshSecureContext } from '#mesh';
import type { KeptService, KeptWorkerHost } from '#supervisor';
import {
  ingressBackendKey,
  ingressConnectionKey,
  ingressErrorRateKey,
  maxUnreachableBackends,
} from '../routes/backends.ts';
import { fallbackIngressHost, wildcardOfHost } from '../routes/hosts.ts';
import { isGuardedIngressPolicy } from '../routes/middlewares.ts';
import { filterIngressBackends, servedIngressRoutes } from '../routes/view.ts';
import { AcmeTlsResponder } from './acme-tls.ts';
import { Backend, type BackendDependencies } from './backend.ts';
import type { IngressListener, IngressProxyConfig, IngressProxyOrder, IngressProxyReport } from './config.ts';
import { erroringInstances } from './error-rate.ts';
import { type Exchange, type LocalResponse, respondLocally } from './exchange.ts';
import { FailingRoutes, serverErrorReason } from './failures.ts';
import { Forwarding, maxBackendAttempts, spliceConnections } from './forwarding.ts';
import { Front, type Peer, peerAddress } from './front.ts';
import { clientLimitKey, forwardedOrigin, isInNetworks } from './headers.ts';
import { InFlight } from './in-flight.ts';
import { requestUnits } from './limits/capacity.ts';
import { Occupancy, type ProcessEnvironment } from './limits/occupancy.ts';
import { Chains } from './middlewares/chains.ts';
import { proxyHeader, readProxyHeader, type TcpEndpoint } from './proxy-protocol.ts';
import { Readiness } from './readiness.ts';
import { readyPath } from './ready.ts';
import { decideRequest, type RequestRules } from './requests.ts';
import { parseNetworks, type Route, RouteTable } from './route-table.ts';
import { ingressSecureContext } from './tls-settings.ts';
import { TrafficCounter } from './traffic.ts';

/** Maximum number of open requests in an ingress process from one IPv4 address or IPv6 /64. Further ones get 429. */
const maxRequestsPerAddress = 1_024;
/** Maximum number of ingress access log entries per second and namespace. Further ones are only counted. */
const maxAccessLogRate = 500;
/** Interval in milliseconds at which the ingress process checks its timeouts and reports to the agent, unless it is idle. */
const tickMs = 1_000;

const addressIsFull: LocalResponse = { status: 429, text: 'this address has too many open requests' };
const siteIsFull: LocalResponse = {
  status: 503,
  text: 'this site has too many open requests',
  reason: 'this site has too many open requests for a node that is near its ingress.capacity',
};

interface ProxyEnvironment extends ProcessEnvironment {
  /** Returns the share of the time since its last call for which the process was busy. */
  readonly measureLoad: () => number;
}

interface Usage {
  logged: number;
  readonly finished: Map<string, number>;
}

/** Returns a request target for the access log, without its query or a URL's user info, which often carry secrets. */
function loggedPath(target: string): string {
  return (target.split('?', 1)[0] ?? '').replace(/^(\w+:\/\/)[^/]*@/, '$1').slice(0, 256);
}

const statusClasses = ['canceled', '1xx', '2xx', '3xx', '4xx', '5xx'];

/** How a request ended. */
type Outcome = Pick<Forwarding, 'status'> &
  Partial<Pick<Forwarding, 'backend' | 'error' | 'failure' | 'hasResponse' | 'respondedMs'>>;

/** A request, as far as the metrics and the access log need it. */
interface Recorded {
  readonly method: string;
  readonly authority: string;
  readonly target: string;
  readonly address: string;
  readonly route: Route | undefined;
  readonly usage: Usage;
  readonly startMs: number;
}

const hasMiddlewares = ({ spec }: Route): boolean => Boolean(spec.Policy.Middlewares?.length);

/** Whether a backend's port can't have gone to another namespace unnoticed. */
const isVerified = ({ Mesh, Protocol, TLS, AllocID }: IngressBackend): boolean =>
  Boolean(Mesh) || (Protocol === 'https' && !TLS) || AllocID === '';

/** The reverse proxy that serves the ingress's ports. */
export class IngressProxy implements KeptService<IngressProxyConfig> {
  readonly #host: KeptWorkerHost<IngressProxyReport>;
  readonly #clock: Clock;
  readonly #front: Front;
  readonly #acmeTls: AcmeTlsResponder;
  readonly #ticker: Ticker;
  readonly #chains: Chains;
  readonly #failing: FailingRoutes;
  readonly #startedMs: number;
  readonly #measureLoad: () => number;
  readonly #listeners = new Map<string, Server>();
  readonly #retired = new Set<Backend>();
  readonly #inFlight = new InFlight();
  readonly #occupancy: Occupancy;
  readonly #usage = new Map<string, Usage>();
  readonly #traffic = new TrafficCounter();
  readonly #perAddress = new Map<string, number>();
  readonly #readiness: Readiness;
  #failingSinceMs: Readonly<Record<string, number>> = {};
  #readyAtMs: number | undefined;
  #rules: RequestRules;
  #backends = new Map<string, Backend>();
  #keyPairs = new Map<string, IngressKeyPair & { context?: SecureContext | undefined }>();
  #mesh: ReturnType<BackendDependencies['mesh']> & { readonly pem?: string } = {
    context: undefined,
    trustDomain: '',
  };
  #trusted: readonly Cidr[] = [];
  #proxyProtocolFrom: readonly Cidr[] = [];
  /** The number of connections whose PROXY protocol header has not arrived. */
  #unnamed = 0;
  #wanted: readonly IngressListener[] = [];
  #isStandby = false;
  #busy = 0;
  #accessLog: Record<string, string | number>[] | undefined;
  #dropped = 0;
  #agentTls: IngressProxyConfig['agentTls'];
  /** The applied configuration, until its backends expire. */
  #unexpired: IngressProxyConfig | undefined;
  #onDrained: (() => void) | undefined;

  constructor(host: KeptWorkerHost<IngressProxyReport>, clock: Clock, environment: ProxyEnvironment) {
    this.#host = host;
    this.#clock = clock;
    this.#chains = new Chains(clock);
    this.#failing = new FailingRoutes(clock);
    this.#readiness = new Readiness(clock);
    this.#startedMs = clock.nowMs();
    this.#measureLoad = environment.measureLoad;
    this.#occupancy = new Occupancy(clock, environment, () => this.#unnamed + this.#front.size);
    this.#rules = {
      routes: new RouteTable(clock, environment.memory),
      challenges: new Map(),
      httpsPort: 443,
    };
    this.#front = new Front({
      contextFor: (name) => this.#contextFor(name),
      isTrustedProxy: (address) => isInNetworks(this.#trusted, address),
      onRequest: (exchange, peer) => this.#onRequest(exchange, peer),
    });
    this.#acmeTls = new AcmeTlsResponder(clock);
    this.#ticker = new Ticker(clock, tickMs, () => this.#tick());
  }

  apply(config: IngressProxyConfig): Readonly<Record<string, string>> {
    this.#trusted = parseNetworks(config.trustedProxies);
    this.#proxyProtocolFrom = parseNetworks(config.proxyProtocolFrom ?? []);
    this.#wanted = config.listeners;
    this.#accessLog = config.accessLog ? (this.#accessLog ?? []) : undefined;
    this.#agentTls = config.agentTls;
    this.#occupancy.configure(config.capacity ?? 0);
    this.#applyKeys(config);
    this.#applyRoutes(config);
    this.#unexpired = config;
    this.#expireBackends();
    this.#report();
    this.#ticker.wake();
    return this.#onDrained || this.#isStandby ? {} : this.#listen(config.listeners);
  }

  receive(order: unknown): void {
    const { standby, shed } = order as IngressProxyOrder;
    this.#ticker.wake();
    if (shed) this.#front.shed();
    if (standby === undefined || this.#onDrained) return;
    this.#isStandby = standby;
    this.#listen(standby ? [] : this.#wanted);
    if (standby) this.#front.drain();
    else this.#front.resume();
    this.#report();
  }

  drain(): Promise<void> {
    this.#listen([]);
    this.#front.drain();
    this.#ticker.wake();
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  #applyKeys({ keyPairs, challengeKeyPairs = [], mesh }: IngressProxyConfig): void {
    this.#acmeTls.set(challengeKeyPairs);
    const before = this.#keyPairs;
    this.#keyPairs = new Map();
    for (const pair of keyPairs) {
      for (const name of pair.Names ?? []) {
        const known = before.get(name);
        const isSame = known?.CertificatePEM === pair.CertificatePEM;
        this.#keyPairs.set(name, isSame ? known : { ...pair });
        if (name === fallbackIngressHost && !isSame)
          this.#front.setDefaultCertificate(pair.CertificatePEM, pair.KeyPEM);
      }
    }
    if (mesh && mesh.rootsPem + mesh.cert !== this.#mesh.pem) {
      const context = meshSecureContext(mesh.rootsPem, mesh);
      this.#mesh = { context, trustDomain: mesh.trustDomain, pem: mesh.rootsPem + mesh.cert };
    }
  }

  /** Contexts are created on first use, since a thousand of them take a second. */
  #contextFor(name: string): SecureContext | undefined {
    const pair = this.#keyPairs.get(name) ?? this.#keyPairs.get(wildcardOfHost(name));
    try {
      if (pair) pair.context ??= ingressSecureContext(pair.CertificatePEM, pair.KeyPEM);
      return pair?.context;
    } catch {
      return undefined;
    }
  }

  #applyRoutes(config: IngressProxyConfig, { hasExpired = false } = {}): void {
    const { view, listeners, nodeName } = config;
    const before = this.#backends;
    const dependencies: BackendDependencies = {
      clock: this.#clock,
      mesh: () => this.#mesh,
      agentTls: () => this.#agentTls,
      onDrained: (backend) => void (this.#retired.delete(backend) && this.#report()),
    };
    this.#backends = new Map();
    const backendOf = (target: IngressBackend): Backend => {
      const { Address, Protocol, Mesh, TLS } = target;
      const key = `${ingressBackendKey(target)} ${Address} ${Protocol} ${Mesh?.Service} ${JSON.stringify(TLS)}`;
      const backend = this.#backends.get(key) ?? before.get(key) ?? new Backend(target, dependencies);
      this.#backends.set(key, backend);
      return backend;
    };
    const { routes } = this.#rules;
    routes.update(servedIngressRoutes(view), backendOf);
    this.#readiness.apply(config, routes.all, hasExpired);
    const httpsPort = listeners.find(({ kind }) => kind === 'https')?.port ?? 443;
    const serverName = nodeName?.replace(/[^!-~]/g, '-');
    this.#rules = {
      routes,
      challenges: new Map(Object.entries(view.Challenges ?? {})),
      httpsPort,
      serverName,
    };
    const removed = [...before].flatMap(([key, backend]) => (this.#backends.has(key) ? [] : [backend]));
    for (const backend of removed) if (backend.retire()) this.#retired.add(backend);
  }

  /** Drops the backends whose ports may belong to another namespace by now. */
  #expireBackends(): void {
    const config = this.#unexpired;
    if (!config?.backendsExpireAtMs || this.#clock.nowMs() < config.backendsExpireAtMs) return;

    const { allocIds = [], expireAtMs = 0 } = config.localBackends ?? {};
    const local = new Set(this.#clock.nowMs() < expireAtMs ? allocIds : []);
    this.#unexpired = local.size > 0 ? { ...config, backendsExpireAtMs: expireAtMs } : undefined;

    // A login or an allow list may have been changed meanwhile.
    const Routes = servedIngressRoutes(config.view).map((route) =>
      filterIngressBackends(
        route,
        (backend) =>
          isVerified(backend) || (local.has(backend.AllocID) && !isGuardedIngressPolicy(route.Policy)),
      ),
    );
    this.#applyRoutes(
      { ...config, view: { ...config.view, Routes, ExtendedRoutes: null } },
      { hasExpired: true },
    );
  }

  #listen(wanted: readonly IngressListener[]): Record<string, string> {
    const byKey = new Map(wanted.map((listener) => [`${listener.kind} ${listener.sockets}`, listener]));
    for (const [key, server] of this.#listeners) {
      if (byKey.has(key)) continue;
      server.close();
      this.#listeners.delete(key);
    }
    const problems: Record<string, string> = {};
    for (const [key, listener] of byKey) {
      if (this.#listeners.has(key)) continue;
      try {
        const options = {
          noDelay: true,
          keepAlive: true,
          keepAliveInitialDelay: 30_000,
          allowHalfOpen: listener.kind !== 'https',
        };
        const server = createServer(options, (socket) => this.#accept(socket, listener));
        // A failed accept, as when descriptors run out, leaves the listener working.
        this.#listeners.set(key, server.on('error', () => {}).listen({ fd: this.#open(listener.sockets) }));
      } catch (error) {
        problems[key] = `can't listen on port ${listener.port}: ${AppError.from(error).message}`;
      }
    }
    return problems;
  }

  #open([name = '', ...others]: readonly string[]): number {
    try {
      return this.#host.openSocket(name);
    } catch (error) {
      if (others.length === 0 || AppError.from(error).context['errno'] !== 'EAFNOSUPPORT') throw error;
      return this.#open(others);
    }
  }

  #accept(socket: Socket, listener: IngressListener): void {
    this.#ticker.wake();
    if (!this.#occupancy.admitsConnection()) return void socket.destroy();
    const address = peerAddress(socket);
    if (!isInNetworks(this.#proxyProtocolFrom, address)) return void this.#serve(socket, listener, undefined);
    const onClose = (): void => {
      this.#unnamed -= 1;
    };
    this.#unnamed += 1;
    socket.once('close', onClose);
    const onHeader = (client: TcpEndpoint | undefined): void => {
      socket.off('close', onClose);
      onClose();
      this.#serve(socket, listener, client);
    };
    readProxyHeader(socket, this.#clock, onHeader, () => {
      this.#occupancy.noteRejected(address, 'no-proxy-header');
      this.#ticker.wake();
    });
  }

  /** @param named the client, if a load balancer has named one */
  #serve(socket: Socket, { kind, port }: IngressListener, named: TcpEndpoint | undefined): void {
    this.#expireBackends();
    this.#ticker.wake();
    const address = named?.address ?? peerAddress(socket);
    if (!this.#front.admit(socket, address)) {
      // A named client is no load balancer, and a connection that was reset has no address.
      if (!named && address !== '') this.#occupancy.noteRejected(address, 'address-limit');
      return;
    }
    if (kind === 'https')
      return void this.#acmeTls.accept(socket, () => this.#front.accept(socket, true, named));
    if (kind === 'http') return void this.#front.accept(socket, false, named);
    const client = named ?? { address, port: socket.remotePort ?? 0 };
    const route = this.#rules.routes.find(`tcp:${port}`, '/');
    const middlewares = route?.spec.Policy.Middlewares ?? [];
    const isDenied =
      middlewares.some(({ Kind }) => Kind !== 'proxyprotocol') || route?.refusal(client.address, undefined);
    const release = route && !isDenied ? this.#occupancy.admit(route.spec) : undefined;
    if (!route || !release) return void socket.resetAndDestroy();
    socket.once('close', release);
    const version = middlewares[0]?.Options?.['version'];
    const local = { address: unmapIpText(socket.localAddress ?? '0.0.0.0'), port };
    void this.#tunnel(socket, route, version === undefined ? undefined : proxyHeader(version, client, local));
  }

  /** @param header what the backend gets before the client's bytes */
  async #tunnel(client: Socket, route: Route, header: Buffer | undefined): Promise<void> {
    for (const tried: Backend[] = []; tried.length < maxBackendAttempts && !client.destroyed; ) {
      const backend = route.choose(tried);
      if (!backend) break;
      tried.push(backend);
      const socket = await backend.connect().catch(() => undefined);
      if (client.destroyed) socket?.destroy();
      else if (socket) {
        if (header) socket.write(header);
        return spliceConnections(client, socket);
      }
    }
    if (!client.destroyed) client.resetAndDestroy();
  }

  #usageOf(route: Route | undefined): Usage {
    const namespace = route?.spec.Namespace ?? '';
    const known = this.#usage.get(namespace);
    if (known) return known;
    const usage = { logged: 0, finished: new Map<string, number>() };
    this.#usage.set(namespace, usage);
    return usage;
  }

  /** Its checks stay out of the access log and the metrics, where a drain would look like failed requests. */
  #answerLoadBalancer(exchange: Exchange): () => void {
    const response = this.#readiness.respond();
    if (response.status === 200) this.#readyAtMs = this.#clock.nowMs();
    return this.#respond(exchange, undefined, response);
  }

  #onRequest(exchange: Exchange, peer: Peer): () => void {
    if (exchange.target === readyPath) return this.#answerLoadBalancer(exchange);
    const origin = peer.isTrustedProxy ? forwardedOrigin(peer, exchange.headers, this.#trusted) : peer;
    const decision = decideRequest(exchange, origin, this.#rules);
    const { route } = decision;
    const usage = this.#usageOf(route);
    const startMs = this.#clock.monotonicMs();
    const { method, authority, target } = exchange;
    const recorded = { method, authority, target, address: origin.address, route, usage, startMs };
    if (decision.response) return this.#respond(exchange, recorded, decision.response);
    const client = clientLimitKey(origin.address);
    if ((this.#perAddress.get(client) ?? 0) >= maxRequestsPerAddress)
      return this.#respond(exchange, recorded, addressIsFull);
    const release = this.#occupancy.admit(decision.route.spec, requestUnits(target, exchange.headers));
    if (!release) return this.#respond(exchange, recorded, siteIsFull);
    // No closure in this method may use the exchange or the decision, or a WebSocket would retain its request.
    const forwarding = new Forwarding(exchange, decision.route, decision, this.#clock);
    this.#inFlight.add(forwarding);
    this.#countRequest(client, 1);
    const { guards, headers } = decision;
    if (!guards.some(hasMiddlewares)) forwarding.attempt();
    else
      void this.#chains
        .run({ exchange, origin, isTls: peer.isSecure, headers, guards, backend: () => forwarding.backend })
        .then((outcome) => forwarding.resume(outcome));
    return () => {
      release();
      this.#inFlight.delete(forwarding);
      this.#countRequest(client, -1);
      forwarding.close();
      this.#record(recorded, forwarding);
    };
  }

  /** Responds without a backend, and returns the function to call when the request is over. */
  #respond(exchange: Exchange, recorded: Recorded | undefined, response: LocalResponse): () => void {
    respondLocally(exchange, response);
    if (recorded) this.#record(recorded, { status: response.status, failure: response.reason ?? '' });
    // A client that never reads the response, or never ends its request, must not keep the exchange open.
    const timer = this.#clock.after(10 * tickMs, () => exchange.abort(), { unref: true });
    return () => timer.cancel();
  }

  #record(
    { method, authority, target, address, route, usage, startMs }: Recorded,
    { status, backend, error = '', failure, hasResponse, respondedMs }: Outcome,
  ): void {
    if (route && failure) this.#failing.failed(route, failure, target);
    else if (route && hasResponse && status >= 500) this.#failing.failed(route, serverErrorReason, target);
    else if (route && hasResponse) this.#failing.succeeded(route, target);
    const nowMs = this.#clock.monotonicMs();
    if (hasResponse || status >= 500) backend?.errorRate.count(status >= 500, nowMs);
    if (route) this.#traffic.count(route, status, backend && (respondedMs ?? nowMs) - startMs);
    const code = statusClasses[Math.floor(status / 100)] ?? '5xx';
    usage.finished.set(code, (usage.finished.get(code) ?? 0) + 1);
    if (!this.#accessLog) return;
    if (usage.logged++ >= maxAccessLogRate) this.#dropped += 1;
    else
      this.#accessLog.push({
        client: address,
        method: method.slice(0, 16),
        host: authority.slice(0, 260),
        path: loggedPath(target),
        status,
        duration_ms: Math.round(nowMs - startMs),
        ...(route && { namespace: route.spec.Namespace, service: route.spec.Service }),
        ...(backend && { alloc_id: backend.target.AllocID }),
        ...(error !== '' && { error }),
      });
  }

  #countRequest(client: string, by: 1 | -1): void {
    const open = (this.#perAddress.get(client) ?? 0) + by;
    if (open > 0) this.#perAddress.set(client, open);
    else this.#perAddress.delete(client);
  }

  /** Returns whether anything is left that changes with time. */
  #tick(): boolean {
    this.#expireBackends();
    this.#front.tick(tickMs);
    this.#busy = this.#measureLoad();
    for (const backend of this.#backends.values()) {
      backend.closeIdle();
      backend.recheck();
    }
    this.#inFlight.tick(tickMs);
    this.#occupancy.exchange();
    this.#report();
    this.#readiness.probe();
    for (const usage of this.#usage.values()) usage.logged = 0;
    if (this.#front.size > 0) return true;
    if (!this.#onDrained)
      return (
        !this.#occupancy.isAtRest ||
        this.#failures().length > 0 ||
        this.#backends.values().some(({ isAtRest }) => !isAtRest)
      );
    this.#ticker.cancel();
    this.#onDrained();
    return false;
  }

  /** Returns the keys and reasons of unreachable backends, failing routes, and backends that return many errors. */
  #failures(): (readonly [key: string, reason: string])[] {
    const nowMs = this.#clock.monotonicMs();
    const unreachable = [...this.#backends.values()]
      .filter(({ failure }) => failure !== '')
      .map(({ target, failure }) => [ingressConnectionKey(target), failure] as const);
    const erroring = new Map<string, string>();
    for (const { backends } of this.#rules.routes.all)
      for (const [{ target }, problem] of erroringInstances(backends, nowMs))
        if (target.AllocID !== '') erroring.set(ingressErrorRateKey(target), problem);
    return [...unreachable, ...this.#failing.list(), ...erroring];
  }

  #report(): void {
    const unreachable = this.#failures()
      .slice(0, maxUnreachableBackends)
      .map(([key, reason]) => [key, reason.slice(0, 300)] as const);
    const failingSinceMs = Object.fromEntries(
      unreachable.map(([key]) => [key, this.#failingSinceMs[key] ?? Math.round(this.#clock.nowMs())]),
    );
    this.#failingSinceMs = failingSinceMs;
    const isSent = this.#host.report({
      ...(unreachable.length > 0 && { unreachable: Object.fromEntries(unreachable), failingSinceMs }),
      draining: [...this.#retired].map(({ target }) => ingressBackendKey(target)),
      connections: this.#front.size,
      readyAtMs: this.#readyAtMs,
      ...forPreviousRelease.proxyReport,
      capacityProblem: this.#occupancy.problem,
      requests: [...this.#usage].flatMap(([namespace, { finished }]) =>
        [...finished].map(([code, count]) => [namespace, code, count] as const),
      ),
      traffic: this.#traffic.take(),
      accessLog: this.#accessLog ?? [],
      dropped: this.#dropped,
      ...(!this.#onDrained && {
        load: { busy: this.#busy, startedMs: this.#startedMs, isStandby: this.#isStandby },
      }),
    });
    this.#readiness.noteReport(isSent);
    this.#dropped = isSent ? 0 : this.#dropped + (this.#accessLog?.length ?? 0);
    this.#accessLog &&= [];
    if (isSent) for (const { finished } of this.#usage.values()) finished.clear();
  }
}

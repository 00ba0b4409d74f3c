// SPDX-License-Identifier: MPL-2.0
// Runs the ingress process on a client: feeds it the servers' routes and certificates, and reports what it uses.

import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  decode,
  Ingress_GetView,
  Ingress_Report,
  Ingress_SignMesh,
  IngressBackend,
  IngressView,
  make,
  type Node,
  ptr,
  type ReplyOf,
  str,
  struct,
} from '@serai/api';
import {
  AppError,
  backoffMs,
  type Clock,
  type Conditions,
  installPaths,
  type Logger,
  type Metrics,
  Notifier,
  type Random,
  TaskSet,
} from '#base';
import {
  acmeTlsCertificates,
  allIngressBackends,
  type IngressListener,
  type IngressProxyConfig,
  type IngressProxyReport,
  IngressScaler,
  type IngressTraffic,
  ingressBackendKey,
  isWebUiRoute,
  maxIngressRouteAgeMs,
  servedIngressRoutes,
  tcpPortOfHost,
} from '#ingress';
import { type MeshCredential, meshRenewalMs, obtainMeshCredential } from '#mesh';
import { hasReason, type RpcCaller } from '#rpc';
import { hasSocketKeeper, KeptProcess, type SocketGrant, socketGrantName } from '#supervisor';
import { localBackendsIntervalMs, withLocalBackends } from './local-backends.ts';
import type { ClientIngressOptions, WebUiPort } from './options.ts';

/** The user and group ID of the ingress process. */
const ingressUid = 65_529;
/** Interval in milliseconds at which an ingress node repeats its report, which a new leader needs. */
const reportIntervalMs = 5_000;
/** Milliseconds without an accepted report after which an ingress node counts as cut off from the servers. */
const cutOffAfterMs = 15_000;
/** Maximum wait in milliseconds of an ingress node's blocking query for its routes. */
const maxViewWaitMs = 60_000;
/** Minimum pause in milliseconds between two updates of the ingress, and between two reports. */
const pauseMs = 20;
/** Interval in milliseconds at which unchanged routes are applied again, which postpones their expiry. */
const refreshIntervalMs = 3_600_000;
/** How long a stopping ingress keeps serving after it has begun to fail load balancers' checks, in milliseconds. */
const stopGraceMs = 10_000;
/** Milliseconds after its last successful check for which a load balancer is assumed to send traffic. */
const balancerMemoryMs = 60_000;
const retryBackoff = { minMs: 200, maxMs: 3_000 };
const capacityCondition = 'ingress-capacity';

/** What a client's ingress needs from the rest of the agent. */
interface NodeIngressDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly conditions: Conditions;
  readonly node: () => Node;
  readonly allocs: { isAlive(allocId: string): boolean };
  readonly usage: { recordTraffic(traffic: readonly IngressTraffic[]): void };
  readonly webUi?: () => WebUiPort | undefined;
  readonly registration: { untilRegistered(signal: AbortSignal): Promise<void> };
  /** Whether the client is stopping together with its tasks. Then the ingress stops, too. */
  readonly isLeaving: () => boolean;
}

interface Options {
  readonly region: string;
  readonly stateDir: string;
  readonly ingress?: ClientIngressOptions | undefined;
}

/** What a process last reported, and when. */
type WorkerStatus = Required<
  Pick<IngressProxyReport, 'draining' | 'connections' | 'unreachable' | 'failingSinceMs'>
> & {
  readonly capacityProblem: IngressProxyReport['capacityProblem'];
  readonly atMs: number;
};

const RunningConfig = struct('ingress', {
  view: IngressView,
  mesh: ptr(struct('mesh', { cert: str, key: str })),
});

/** Parses the configuration that an earlier agent gave the process. What this agent does not read is passed on as it is. */
function parseRunningConfig(text: string): IngressProxyConfig {
  const config = JSON.parse(text);
  return { ...config, view: decode(RunningConfig, config).view };
}

const grantsOf = (options: ClientIngressOptions, port: number): SocketGrant[] =>
  (options.address === '0.0.0.0' ? ['::', '0.0.0.0'] : [options.address]).map((address) => ({
    kind: 'listen',
    address,
    port,
  }));

type Reply = ReplyOf<typeof Ingress_GetView>;

/**
 * Runs a client's ingress proxy for inbound traffic, and feeds it the routes and certificates from the servers. The
 * proxy is a separate process that keeps serving while the agent or the servers are down.
 */
export class NodeIngress {
  readonly #options: Options;
  readonly #deps: NodeIngressDependencies;
  readonly #work: TaskSet;
  readonly #directory: string;
  readonly #process: KeptProcess<IngressProxyConfig, IngressProxyReport>;
  readonly #scaler: IngressScaler;
  readonly #changed = new Notifier();
  /** By process ID, since several serve under load, and one of an earlier version may still be finishing its requests. */
  readonly #workers = new Map<number, WorkerStatus>();
  /** The backends and challenges that the process serves. Undefined until it has confirmed a configuration. */
  #served: readonly string[] | undefined;
  /** The state index of the routes that the process serves, and when it was last configured. */
  #applied = { index: 0, atMs: 0 };
  #credential: MeshCredential | undefined;
  /** The mesh certificate from before the agent started. The process keeps it until there is a new one. */
  #inherited: IngressProxyConfig['mesh'];
  /** What the process was last given, by this agent or an earlier one. */
  #config: IngressProxyConfig | undefined;
  #agentCa: string | undefined;
  #failure = '';
  #portProblem = '';
  #revision = 0;
  #readyAtMs = 0;
  #isStopping = false;
  /** When the leader last accepted a report, on the monotonic clock. */
  #reportedMs = Number.NEGATIVE_INFINITY;
  #isCutOff = false;

  constructor(options: Options, dependencies: NodeIngressDependencies) {
    this.#options = options;
    this.#deps = { ...dependencies, log: dependencies.log.child('ingress') };
    this.#work = new TaskSet(dependencies.log);
    this.#directory = join(options.stateDir, 'ingress');
    const entry = fileURLToPath(installPaths.worker('ingress/proxy/ingress-worker'));
    this.#process = new KeptProcess(
      { name: 'ingress', directory: this.#directory, entry, uid: ingressUid },
      { ...this.#deps, onReport: (report, pid) => this.#onReport(report, pid) },
    );
    this.#scaler = new IngressScaler(this.#process, { ...this.#deps, cores: availableParallelism() });
  }

  async start(): Promise<void> {
    const { ingress } = this.#options;
    if (!ingress) return existsSync(this.#directory) ? this.#process.set(null) : undefined;
    if (!hasSocketKeeper())
      throw new AppError(
        'unsupported',
        'the ingress needs Linux on x86-64 or arm64: remove the ingress block',
      );
    this.#config = await this.#process
      .runningConfig()
      .then(parseRunningConfig)
      .catch(() => undefined);
    this.#inherited = this.#config?.mesh;
    this.#work.run('ingress backends', (signal) => this.#confirmLocalBackends(ingress, signal));
    this.#work.run('ingress routes', (signal) => this.#follow(ingress, signal));
    this.#work.run('ingress reports', (signal) => this.#keepReporting(signal));
    this.#work.run('ingress contact', (signal) => this.#watchContact(ingress, signal));
  }

  /** Fails the load balancers' checks from now on. If one has asked lately, waits for it to notice. */
  async announceStop(): Promise<void> {
    const { clock, log } = this.#deps;
    const { ingress } = this.#options;
    if (!ingress || !this.#config || this.#isStopping) return;
    this.#isStopping = true;
    this.#configure(ingress, this.#config);

    if (clock.nowMs() - this.#readyAtMs > balancerMemoryMs) return;
    log.info('waiting for load balancers to stop sending traffic', { seconds: stopGraceMs / 1000 });
    await clock.sleep(stopGraceMs);
  }

  async stop(): Promise<void> {
    if (this.#deps.isLeaving()) await this.announceStop();
    await this.#work.stop();
    if (this.#options.ingress && this.#deps.isLeaving()) {
      this.#process.set(null);
      await this.#process.applied().catch(() => {});
      // Tasks that stop on other nodes need not wait for this one.
      const args = make(Ingress_Report.request, { ...this.#caller, Problem: 'its agent was stopped' });
      await this.#deps.rpc.call(Ingress_Report, args, { signal: AbortSignal.timeout(1_000) }).catch(() => {});
    }
    await this.#process.stop();
  }

  get #caller(): { readonly Region: string; readonly NodeID: string; readonly AuthToken: string } {
    const { ID, SecretID } = this.#deps.node();
    return { Region: this.#options.region, NodeID: ID, AuthToken: SecretID };
  }

  async #follow(options: ClientIngressOptions, signal: AbortSignal): Promise<void> {
    const { rpc, clock, log, registration } = this.#deps;
    let known: Reply | undefined;
    for (
      let failures = 0;
      ;
      await clock.sleep(failures > 0 ? backoffMs(retryBackoff, failures - 1) : pauseMs, signal)
    ) {
      await registration.untilRegistered(signal);
      try {
        const waitMs = Math.ceil(
          Math.max(1_000, Math.min(maxViewWaitMs, this.#meshDueMs(known) - clock.nowMs())),
        );
        const digests = {
          Digest: failures > 0 ? '' : (known?.Digest ?? ''),
          KeysDigest: known?.KeysDigest ?? '',
        };
        const args = make(Ingress_GetView.request, {
          ...this.#caller,
          ...digests,
          MinQueryIndex: 1,
          MaxQueryTime: waitMs * 1e6,
        });
        const reply = await rpc.call(Ingress_GetView, args, { signal, timeoutMs: waitMs + 15_000 });
        const isNew =
          reply.Digest !== digests.Digest ||
          reply.KeyPairs !== null ||
          Math.abs(clock.nowMs() - this.#applied.atMs) >= refreshIntervalMs ||
          this.#agentCa !== this.#deps.webUi?.()?.ca;
        known = { ...reply, KeyPairs: reply.KeyPairs ?? known?.KeyPairs ?? null };
        const isMeshDue = this.#meshDueMs(known) <= clock.nowMs();
        // After a reboot, no port is open until the first routes are applied, so those don't wait for the mesh CA.
        if (isMeshDue && !this.#served) await this.#apply(options, known, signal);
        // The other routes are applied even if the mesh CA fails.
        const signing = isMeshDue ? this.#renewMesh(signal) : undefined;
        await signing?.catch(() => {});
        if (isNew || signing) await this.#apply(options, known, signal);
        this.#applied.index = reply.RoutesIndex;
        await signing;
        failures = 0;
        this.#failure = '';
      } catch (error) {
        if (signal.aborted) throw error;
        const { message } = AppError.from(error);
        if (message !== this.#failure)
          log.warn('failed to update the ingress; it keeps its routes', { error: message });
        failures += 1;
        this.#failure = message;
        if (!hasReason(error, 'ingress-node-excluded')) continue;
        this.#process.set(null);
        this.#deps.conditions.clear(capacityCondition);
        this.#config = undefined;
        known = undefined;
      }
    }
  }

  async #confirmLocalBackends(options: ClientIngressOptions, signal: AbortSignal): Promise<void> {
    const { clock, allocs } = this.#deps;
    for (; ; await clock.sleep(localBackendsIntervalMs, signal)) {
      const config =
        this.#config && withLocalBackends(this.#config, (id) => allocs.isAlive(id), clock.nowMs());
      if (config) this.#configure(options, config);
    }
  }

  /** Tells the process whether the servers are reachable. That also connects an agent that has started without them. */
  async #watchContact(options: ClientIngressOptions, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    for (;;) {
      await clock.sleep(reportIntervalMs, signal);
      const isCutOff = clock.monotonicMs() - this.#reportedMs > cutOffAfterMs;
      if (isCutOff === this.#isCutOff) continue;
      this.#isCutOff = isCutOff;
      if (this.#config) this.#configure(options, this.#config);
    }
  }

  #configure(options: ClientIngressOptions, config: IngressProxyConfig): void {
    this.#config = config;
    this.#process.set({
      config: { ...config, isStopping: this.#isStopping, isCutOff: this.#isCutOff },
      sockets: config.listeners.flatMap(({ port }) => grantsOf(options, port)),
    });
  }

  #meshDueMs(reply: Reply | undefined): number {
    if (!reply?.MeshTrust) return Number.POSITIVE_INFINITY;
    return this.#credential ? meshRenewalMs(this.#credential.leaf, reply.MeshTrust) : 0;
  }

  async #renewMesh(signal: AbortSignal): Promise<void> {
    this.#credential = await obtainMeshCredential(async (RequestPEM) => {
      const args = make(Ingress_SignMesh.request, { ...this.#caller, RequestPEM });
      return (await this.#deps.rpc.call(Ingress_SignMesh, args, { signal, timeoutMs: 2 * reportIntervalMs }))
        .Leaf;
    });
  }

  async #apply(
    options: ClientIngressOptions,
    { View: view, KeyPairs, MeshTrust }: Reply,
    signal: AbortSignal,
  ): Promise<void> {
    const ui = this.#deps.webUi?.();
    const agent =
      ui && make(IngressBackend, { Address: ui.host, Port: ui.port, Weight: 1, Protocol: 'https' });
    const routes = (view.Routes ?? []).map((route) =>
      agent && isWebUiRoute(route) ? { ...route, Backends: [agent] } : route,
    );
    this.#agentCa = ui?.ca;
    const ports: (readonly [IngressListener['kind'], number])[] = [
      ['http', options.httpPort],
      ['https', options.httpsPort],
      ...routes.flatMap(({ Host }) => tcpPortOfHost(Host) ?? []).map((port) => ['tcp', port] as const),
    ];
    const clash = ports.find(
      ([kind, port]) => kind === 'tcp' && [options.httpPort, options.httpsPort].includes(port),
    );
    const usable = ports.filter(
      ([kind, port]) => kind !== 'tcp' || ![options.httpPort, options.httpsPort].includes(port),
    );
    this.#portProblem = clash
      ? `tcp:${clash[1]} is not served, because the ingress uses that port for HTTP`
      : '';
    if (clash)
      this.#deps.log.warn('not serving a TCP route on a port that the ingress uses for HTTP', {
        port: clash[1],
      });
    const own = this.#credential;
    const credential = own ? { cert: own.leaf.CertificatePEM, key: own.keyPem } : this.#inherited;
    this.#applied.atMs = this.#deps.clock.nowMs();
    const config: IngressProxyConfig = {
      listeners: usable.map(([kind, port]) => ({
        kind,
        port,
        sockets: grantsOf(options, port).map(socketGrantName),
      })),
      trustedProxies: options.trustedProxies,
      proxyProtocolFrom: options.proxyProtocolFrom,
      accessLog: options.accessLog,
      capacity: options.capacity,
      nodeName: this.#deps.node().Name,
      view: { ...view, Routes: routes },
      backendsExpireAtMs: this.#applied.atMs + maxIngressRouteAgeMs,
      agentTls: ui && { ca: ui.ca, servername: ui.servername },
      keyPairs: KeyPairs?.Items ?? [],
      challengeKeyPairs: await acmeTlsCertificates(view.Challenges ?? {}, this.#deps),
      mesh:
        MeshTrust && credential
          ? {
              rootsPem: (MeshTrust.Roots ?? []).map(({ CertificatePEM }) => CertificatePEM).join(''),
              trustDomain: MeshTrust.TrustDomain,
              cert: credential.cert,
              key: credential.key,
            }
          : undefined,
    };
    this.#configure(options, config);
    await this.#process.applied(signal);
    this.#served = [
      ...servedIngressRoutes(config.view).flatMap(allIngressBackends).map(ingressBackendKey),
      ...Object.keys(view.Challenges ?? {}),
    ];
    this.#noteChange();
  }

  /** Why the processes can't connect to some backends or serve some routes, by connection or failure key. */
  get #unreachable(): Record<string, string> {
    return Object.fromEntries(
      [...this.#workers.values()].flatMap((each) => Object.entries(each.unreachable)),
    );
  }

  #noteChange(): void {
    this.#revision += 1;
    this.#changed.notify();
  }

  #onReport(report: IngressProxyReport, pid: number): void {
    const { clock, metrics, log } = this.#deps;
    const { draining, connections, requests, accessLog, dropped } = report;
    this.#scaler.onReport(report, pid);
    this.#readyAtMs = Math.max(this.#readyAtMs, Number(report.readyAtMs) || 0);
    const before = this.#workers.get(pid)?.draining ?? [];
    const atMs = clock.monotonicMs();
    const known = this.#unreachable;
    const failures = Object.entries(report.unreachable ?? {}).map(
      ([key, why]) => [key, String(why)] as const,
    );
    this.#workers.set(pid, {
      draining: draining.map(String),
      connections: Number(connections),
      capacityProblem: report.capacityProblem,
      atMs,
      unreachable: Object.fromEntries(failures),
      failingSinceMs: Object.fromEntries(
        failures.map(([key]) => [key, Math.round(Number(report.failingSinceMs?.[key])) || 0]),
      ),
    });
    for (const [target, error] of failures)
      if (known[target] === undefined) log.warn('failed to forward requests', { target, error });
    let isChanged =
      before.join() !== draining.join() ||
      Object.keys(known).join() !== Object.keys(this.#unreachable).join();
    for (const [each, worker] of this.#workers)
      if (atMs - worker.atMs > reportIntervalMs) isChanged = this.#workers.delete(each);
    if (isChanged) this.#noteChange();
    this.#reportCapacity();
    // An idle process stops reporting until it gets an order. Among several, its silence would mean that it has exited.
    if (this.#workers.size > 1) this.#process.send(pid, {});
    metrics.gauge(
      'nomad.client.ingress.connections',
      [...this.#workers.values()].reduce((sum, each) => sum + each.connections, 0),
    );
    for (const [namespace, code, count] of requests)
      metrics.incr('nomad.client.ingress.requests', Number(count), {
        namespace: String(namespace),
        code: String(code),
      });
    this.#deps.usage.recordTraffic(report.traffic ?? []);
    for (const entry of accessLog) log.info('request', entry);
    if (dropped > 0) log.warn('requests were left out of the access log', { count: dropped });
  }

  #reportCapacity(): void {
    const { conditions } = this.#deps;
    const [problem] = [...this.#workers.values()].flatMap(({ capacityProblem }) => capacityProblem ?? []);
    if (!problem) conditions.clear(capacityCondition);
    else conditions.raise({ id: capacityCondition, what: String(problem.what), fix: String(problem.fix) });
  }

  async #keepReporting(signal: AbortSignal): Promise<void> {
    const { rpc, clock, registration } = this.#deps;
    for (; ; await clock.sleep(pauseMs, signal)) {
      await registration.untilRegistered(signal);
      const revision = this.#revision;
      const Problem = this.#process.problem || this.#failure || this.#portProblem;
      let waitMs = reportIntervalMs;
      if (this.#served || Problem !== '') {
        const InUse = [
          ...new Set([
            ...(this.#served ?? []),
            ...[...this.#workers.values()].flatMap(({ draining }) => draining),
          ]),
        ];
        const args = make(Ingress_Report.request, {
          ...this.#caller,
          InUse,
          Problem,
          RoutesIndex: this.#applied.index,
          Unreachable: this.#unreachable,
          FailingSinceMs: Object.fromEntries(
            this.#workers.values().flatMap((each) => Object.entries(each.failingSinceMs)),
          ),
        });
        try {
          await rpc.call(Ingress_Report, args, { signal, timeoutMs: 2 * reportIntervalMs });
          this.#reportedMs = clock.monotonicMs();
        } catch {
          waitMs = 1_000;
        }
      }
      if (revision !== this.#revision) continue;
      await Notifier.anyWithin([this.#changed], waitMs, { clock, signal });
    }
  }
}

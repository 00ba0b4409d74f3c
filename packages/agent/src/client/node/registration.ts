// SPDX-License-Identifier: MPL-2.0
// Registers this node with the servers, and keeps it alive with heartbeats.
//
//   register (until it works) → heartbeat at the TTL the servers give … → node not found: register again

import type { Node, NodeUpdateResponse } from '@serai/api';
import { IngressSettings, instanceAttribute, make, Node_Register, Node_UpdateStatus } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, Notifier, type Random, TaskSet } from '#base';
import { hasReason, type RpcCaller } from '#rpc';
import type { ClusterRecord } from './cluster-record.ts';
import type { NodeIdentityToken } from './identity-token.ts';
import {
  devRetryMs,
  firstHeartbeatMs,
  heartbeatRetryMs,
  jitteredMs,
  retryBackoffMs,
  retryMs,
} from './retry.ts';

const nsPerMs = 1_000_000;
/** Timeout in milliseconds for a node registration call. After it, the call is retried. */
const callTimeoutMs = 30_000;
/**
 * Timeout in milliseconds for a heartbeat. After it, the heartbeat is retried. It is shorter than the servers' grace
 * period, which is 10 s by default.
 */
const heartbeatTimeoutMs = 8_000;
/**
 * Timeout in milliseconds for one server to respond to a registration or heartbeat. After it, another server is tried.
 */
const serverTimeoutMs = 2_500;

/** The region in which a client registers its node and sends heartbeats, and whether it runs in dev mode. */
export interface RegistrationOptions {
  readonly region: string;
  readonly devMode: boolean;
}

/**
 * The RPC client, services and callbacks with which a client registers its node with the servers and sends heartbeats.
 */
export interface RegistrationDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Returns the current node. */
  readonly node: () => Node;
  /** Whether allocations were restored. If so, servers that don't know the node must not accept it as new and stop them. */
  readonly hasAllocs?: () => boolean;
  /** Whether `serai import client` created this client's state. An empty region then rejects it while it has allocations. */
  readonly replacedNomad?: boolean;
  /** Returns every IP address of the machine. */
  readonly hostAddresses?: () => readonly string[];
  /** The cluster that last accepted the node, and whether tasks are running. An empty other cluster then rejects it. */
  readonly cluster?: { readonly record: ClusterRecord; readonly runsTasks: () => boolean };
  /** Returns the introduction token for a node that the servers don't know, or ''. */
  readonly introduction?: () => Promise<string>;
  /** The node's signed identity, which heartbeats renew. */
  readonly identityToken?: NodeIdentityToken;
  /** Receives the servers' Vault clusters from each response. */
  readonly vaults?: { accept(reply: NodeUpdateResponse): Promise<void> };
  /** Receives the server addresses from each response. */
  readonly onServers: (addresses: readonly string[]) => void;
  /** Called after the servers had lost contact with this node, so that its allocations are reported again. */
  readonly onReturned: () => void;
  /** Called when another agent is registered with this node's identity. */
  readonly onRefused?: () => void;
}

/** The state of a client's registration and heartbeats. */
export interface RegistrationStatus {
  readonly registered: boolean;
  /** `ready` after the first successful heartbeat. */
  readonly nodeStatus: 'initializing' | 'ready';
  readonly heartbeatTtlMs: number;
  /** In Unix milliseconds. Undefined before the first one. */
  readonly lastHeartbeatMs: number | undefined;
  readonly eligibility: string;
}

/** Registers this node with the servers and sends its heartbeats. */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #deps: RegistrationDependencies;
  readonly #work: TaskSet;
  readonly #wake = new Notifier();
  readonly #progress = new Notifier();
  #registered = false;
  #isRefused = false;
  /** Whether the servers have ever accepted this node, so that calls carry its secret. */
  #known = false;
  /** Whether the node has changed since it was registered. */
  #dirty = false;
  /** Whether an update is scheduled, which later changes will join. */
  #collecting = false;
  /** Whether a heartbeat must be sent now. */
  #due = false;
  /** Consecutive failed registrations. */
  #failures = 0;
  #ttlMs = 0;
  #expiresMs: number | undefined;
  #lastHeartbeatMs: number | undefined;
  #eligibility = 'eligible';
  #nodes = 1;
  #ingressSettings: IngressSettings | undefined;
  readonly #settingsListeners: (() => Promise<void>)[] = [];
  #isTrial: boolean | undefined;
  #rollsRestarts = false;

  constructor(options: RegistrationOptions, dependencies: RegistrationDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  get status(): RegistrationStatus {
    return {
      registered: this.#registered,
      nodeStatus: this.#lastHeartbeatMs === undefined ? 'initializing' : 'ready',
      heartbeatTtlMs: this.#ttlMs,
      lastHeartbeatMs: this.#lastHeartbeatMs,
      eligibility: this.#eligibility,
    };
  }

  /** The region's settings for Traefik tags. Undefined until a server has responded. */
  get ingressSettings(): IngressSettings | undefined {
    return this.#ingressSettings;
  }

  /** Calls `listener` whenever `ingressSettings` has changed. */
  onIngressSettings(listener: () => Promise<void>): void {
    this.#settingsListeners.push(listener);
  }

  /** Whether another agent is registered with this node's identity. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  async start(): Promise<void> {
    this.#work.run('registration', (signal) => this.#loop(signal));
  }
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Resolves once the servers know the node. */
  async untilRegistered(signal: AbortSignal): Promise<void> {
    while (!this.#registered) await this.#progress.next(signal);
  }

  /**
   * Schedules a new registration, batching the changes of the next few seconds. With `isAwaited` it happens almost
   * immediately, because something such as a job is waiting for it.
   */
  nodeChanged({ isAwaited = false }: { readonly isAwaited?: boolean } = {}): void {
    if (!this.#registered) {
      // A registration in progress may have sent the previous version.
      this.#dirty = true;
      return;
    }
    if (!isAwaited && this.#collecting) return;
    if (!isAwaited) this.#collecting = true;
    const { clock, random } = this.#deps;
    const waitMs = isAwaited
      ? firstHeartbeatMs(this.#nodes, random)
      : this.#delay(retryMs.reregister, random);
    this.#work.run('node update', async (signal) => {
      await clock.sleep(waitMs, signal);
      if (!isAwaited) this.#collecting = false;
      this.#dirty = true;
      this.#wake.notify();
    });
  }

  /** Sends a heartbeat now. The servers can call a node over a new connection only after it has sent one. */
  announce(): void {
    if (!this.#registered) return;
    this.#due = true;
    this.#wake.notify();
  }

  /** Registers again, because the servers no longer know this node. */
  forgotten(): void {
    this.#registered = false;
    this.#wake.notify();
  }

  async #loop(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    let registerAtMs = 0;
    let heartbeatAtMs = 0;
    while (!signal.aborted) {
      const toRegister = !this.#registered || this.#dirty;
      if (toRegister && clock.monotonicMs() >= registerAtMs) {
        const wasRegistered = this.#registered;
        const waitMs = await this.#register(signal);
        const nowMs = clock.monotonicMs();
        if (!this.#registered || this.#dirty) registerAtMs = nowMs + waitMs;
        else if (!wasRegistered) heartbeatAtMs = nowMs + waitMs;
      } else if (this.#registered && (this.#due || clock.monotonicMs() >= heartbeatAtMs)) {
        this.#due = false;
        const waitMs = await this.#heartbeat(signal);
        heartbeatAtMs = clock.monotonicMs() + waitMs;
        if (!this.#registered) registerAtMs = 0;
      } else {
        const dueMs = Math.min(
          toRegister ? registerAtMs : Number.POSITIVE_INFINITY,
          this.#registered ? heartbeatAtMs : Number.POSITIVE_INFINITY,
        );
        const woken = await this.#sleep(dueMs - clock.monotonicMs(), signal);
        // A new change cancels the backoff.
        if (woken) registerAtMs = 0;
      }
    }
  }

  /** Registers once. Returns the milliseconds until the next attempt, or until the first heartbeat. */
  async #register(signal: AbortSignal): Promise<number> {
    const { rpc, random, log, node, replacedNomad, hasAllocs, hostAddresses, cluster } = this.#deps;
    this.#dirty = false;
    const current = node();
    try {
      const reply = await rpc.call(
        Node_Register,
        make(Node_Register.request, {
          Node: replacedNomad && hasAllocs?.() ? { ...current, Imported: true } : current,
          ...(hostAddresses && { HostAddresses: hostAddresses() }),
          ...(cluster?.runsTasks() && { TasksOfCluster: cluster.record.id }),
          Region: this.#options.region,
          AuthToken: await this.#proof(current),
        }),
        { signal, timeoutMs: callTimeoutMs, failoverAfterMs: serverTimeoutMs },
      );
      const first = !this.#registered;
      // A known node that had to register again was purged, so the servers have none of its state.
      const purged = first && this.#known;
      this.#registered = true;
      this.#isRefused = false;
      this.#known = true;
      this.#failures = 0;
      this.#accept(reply);
      this.#progress.notify();
      if (purged) this.#deps.onReturned();
      if (first) log.info('node registration complete', { node_id: current.ID });
      return this.#options.devMode ? 0 : firstHeartbeatMs(this.#nodes, random);
    } catch (error) {
      if (signal.aborted) throw error;
      const failure = AppError.from(error);
      if (hasReason(failure, 'node-identity-in-use')) return this.#refused(failure);
      if (hasReason(failure, 'permission-denied')) this.#known = false;
      else this.#dirty = this.#registered;
      log.warn('node registration failed', { error: failure.message });
      this.#failures += 1;
      const isAway = failure.code === 'unavailable';
      return this.#delay(
        isAway ? retryMs.noServer : retryBackoffMs(retryMs.register, this.#failures),
        random,
      );
    }
  }

  async #proof({ SecretID }: Node): Promise<string> {
    const { introduction, hasAllocs } = this.#deps;
    // Once the secret was rejected, the node is new to the servers and needs an introduction.
    if (this.#known || (this.#failures === 0 && hasAllocs?.())) return SecretID;
    return (await introduction?.()) ?? '';
  }

  /** Handles an identity conflict, and returns the retry delay. The other agent may go away, such as after a disk move. */
  #refused(failure: AppError): number {
    this.#registered = false;
    this.#isRefused = true;
    this.#deps.log.error(
      'this node is held by another agent: no task runs here; stop the other agent, or give this machine its own identity (docs/guides/clients.md)',
      { error: failure.message, node_id: this.#deps.node().ID },
    );
    this.#deps.onRefused?.();
    return this.#delay(retryMs.register, this.#deps.random);
  }

  async #heartbeat(signal: AbortSignal): Promise<number> {
    const { rpc, clock, random, log, node, metrics, identityToken } = this.#deps;
    const { ID, SecretID, Attributes } = node();
    const beganMs = clock.monotonicMs();
    try {
      const reply = await rpc.call(
        Node_UpdateStatus,
        make(Node_UpdateStatus.request, {
          NodeID: ID,
          Status: 'ready',
          Instance: Attributes?.[instanceAttribute] ?? '',
          ...(identityToken && { HeldIdentity: identityToken.held }),
          Region: this.#options.region,
          AuthToken: SecretID,
        }),
        { signal, timeoutMs: heartbeatTimeoutMs, failoverAfterMs: serverTimeoutMs },
      );
      if (reply.Index !== 0 && this.#lastHeartbeatMs !== undefined) {
        log.warn('servers had marked the node as down', { req_latency_ms: clock.monotonicMs() - beganMs });
        this.#deps.onReturned();
      }
      this.#lastHeartbeatMs = clock.nowMs();
      this.#accept(reply);
      this.#progress.notify();
      return this.#ttlMs;
    } catch (error) {
      if (signal.aborted) throw error;
      const failure = AppError.from(error);
      metrics.incr('nomad.client.rpc.request_error');
      log.warn('heartbeat failed', { error: failure.message });
      // Registering again shows whether the conflict persists.
      if (hasReason(failure, 'node-not-found', 'node-identity-in-use')) {
        this.#registered = false;
        return 0;
      }
      if (this.#options.devMode) return jitteredMs(devRetryMs, random);
      return heartbeatRetryMs({
        expiresMs: this.#expiresMs,
        nowMs: clock.monotonicMs(),
        ttlMs: this.#ttlMs,
        random,
      });
    }
  }

  /** Whether the cluster is a trial restore. Undefined until a server has responded. */
  get isTrial(): boolean | undefined {
    return this.#isTrial;
  }

  /** Whether the servers let instances restart in turn. Nomad's don't. */
  get rollsRestarts(): boolean {
    return this.#rollsRestarts;
  }

  #acceptIngressSettings(reply: NodeUpdateResponse): void {
    const settings = make(IngressSettings, {
      TraefikTags: reply.TraefikTags === true,
      TraefikDefaultRule: reply.TraefikDefaultRule ?? '',
      TraefikEntrypoints: reply.TraefikEntrypoints ?? {},
    });
    if (JSON.stringify(settings) === JSON.stringify(this.#ingressSettings)) return;
    this.#ingressSettings = settings;
    for (const listener of this.#settingsListeners) this.#work.run('ingress settings', listener);
  }

  #accept(reply: NodeUpdateResponse): void {
    this.#isTrial = reply.Trial === true;
    this.#rollsRestarts = reply.RollingRestarts === true;
    this.#ttlMs = Math.max(1, reply.HeartbeatTTL / nsPerMs);
    this.#expiresMs = this.#deps.clock.monotonicMs() + this.#ttlMs;
    this.#nodes = Math.max(1, reply.NumNodes);
    this.#acceptIngressSettings(reply);
    if (reply.SchedulingEligibility !== '') this.#eligibility = reply.SchedulingEligibility;
    const { SignedIdentity: token, ClusterID: clusterId } = reply;
    if (clusterId) this.#work.run('cluster ID', async () => this.#deps.cluster?.record.accept(clusterId));
    if (token) this.#work.run('node identity', async () => this.#deps.identityToken?.accept(token));
    this.#work.run('vault clusters', async () => this.#deps.vaults?.accept(reply));
    const servers = (reply.Servers ?? []).map((server) => server.RPCAdvertiseAddr).filter((a) => a !== '');
    if (servers.length > 0) this.#deps.onServers(servers);
  }

  #delay(baseMs: number, random: Random): number {
    return jitteredMs(this.#options.devMode ? Math.min(baseMs, devRetryMs) : baseMs, random);
  }

  /** Sleeps, and returns whether it was woken early. */
  async #sleep(ms: number, signal: AbortSignal): Promise<boolean> {
    const end = new AbortController();
    const either = AbortSignal.any([signal, end.signal]);
    try {
      return await Promise.race([
        this.#deps.clock.sleep(ms, either).then(() => false),
        this.#wake.next(either).then(() => true),
      ]);
    } finally {
      end.abort();
    }
  }
}

// SPDX-License-Identifier: MPL-2.0
// Keeps the servers informed that this node exists, what it has and that it is alive.
//
//   register (until it works) → heartbeat at the TTL the servers give … → node not found: register again

import type { Node, NodeUpdateResponse } from '@serai/api';
import { instanceAttribute, make, Node_Register, Node_UpdateStatus } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, Notifier, type Random, TaskSet } from '#base';
import { hasReason, type RpcCaller } from '#rpc';
import { devRetryMs, firstHeartbeatMs, heartbeatRetryMs, retryBackoffMs, retryMs, spread } from './retry.ts';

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

export interface RegistrationOptions {
  readonly region: string;
  readonly devMode: boolean;
}

export interface RegistrationDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** as it is now */
  readonly node: () => Node;
  /** it runs allocations of before: servers that do not know it must not let it end them */
  readonly hasAllocs?: () => boolean;
  /** token by which servers let a node in that they do not know; left out, or '' : none */
  readonly introduction?: () => Promise<string>;
  /** addresses of the region's servers, as the servers tell them */
  readonly onServers: (addresses: readonly string[]) => void;
  /** the servers had lost sight of this node: they wait to hear what became of its allocations */
  readonly onReturned: () => void;
  /** another agent runs with this node's identity, and keeps it */
  readonly onRefused?: () => void;
}

/** What the agent shows of its connection to the servers. */
export interface RegistrationStatus {
  readonly registered: boolean;
  /** "ready" once a heartbeat was answered */
  readonly nodeStatus: 'initializing' | 'ready';
  readonly heartbeatTtlMs: number;
  /** Unix milliseconds; undefined: never */
  readonly lastHeartbeatMs: number | undefined;
  readonly eligibility: string;
}

export class Registration {
  readonly #options: RegistrationOptions;
  readonly #deps: RegistrationDependencies;
  readonly #work: TaskSet;
  readonly #wake = new Notifier();
  readonly #progress = new Notifier();
  #registered = false;
  #isRefused = false;
  /** servers have seen this node at least once: calls carry its secret */
  #known = false;
  /** the node is another one than the servers know */
  #dirty = false;
  /** it is, and more changes may come in the next seconds */
  #collecting = false;
  /** a heartbeat is to be sent now */
  #due = false;
  /** registrations that failed in a row */
  #failures = 0;
  #ttlMs = 0;
  #expiresMs: number | undefined;
  #lastHeartbeatMs: number | undefined;
  #eligibility = 'eligible';
  #nodes = 1;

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

  /** Another agent runs as this node; true until this one is let in. */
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
   * The node changed: tell the servers, together with what changes in the next seconds. `isAwaited`: at once, since somebody
   * waits for it, such as a job for its volume.
   */
  nodeChanged({ isAwaited = false }: { readonly isAwaited?: boolean } = {}): void {
    if (!this.#registered) {
      // A registration that is under way may have begun with what the node was before.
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

  /** On a new connection the servers must hear of this node before they can call it. */
  announce(): void {
    if (!this.#registered) return;
    this.#due = true;
    this.#wake.notify();
  }

  /** The servers don't know this node (any more). */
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
        // told anew: what had to wait before need not now
        if (woken) registerAtMs = 0;
      }
    }
  }

  /** Milliseconds until the next try, or until the first heartbeat. */
  async #register(signal: AbortSignal): Promise<number> {
    const { rpc, random, log, node } = this.#deps;
    this.#dirty = false;
    const current = node();
    try {
      const reply = await rpc.call(
        Node_Register,
        make(Node_Register.request, {
          Node: current,
          Region: this.#options.region,
          AuthToken: await this.#proof(current),
        }),
        { signal, timeoutMs: callTimeoutMs, patienceMs: serverTimeoutMs },
      );
      const first = !this.#registered;
      // a node that was known and had to register anew was purged: nothing of it is left on the servers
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
    // Refused with its secret, it is a new node to them.
    if (this.#known || (this.#failures === 0 && hasAllocs?.())) return SecretID;
    return (await introduction?.()) ?? '';
  }

  /** Milliseconds until the next try: the other agent may be gone by then, as when a disk moves. */
  #refused(failure: AppError): number {
    this.#registered = false;
    this.#isRefused = true;
    this.#deps.log.error(
      'this node is held by another agent: no task runs here; end that one, or give this machine an identity of its own (docs/guides/clients.md)',
      { error: failure.message, node_id: this.#deps.node().ID },
    );
    this.#deps.onRefused?.();
    return this.#delay(retryMs.register, this.#deps.random);
  }

  async #heartbeat(signal: AbortSignal): Promise<number> {
    const { rpc, clock, random, log, node, metrics } = this.#deps;
    const { ID, SecretID, Attributes } = node();
    const beganMs = clock.monotonicMs();
    try {
      const reply = await rpc.call(
        Node_UpdateStatus,
        make(Node_UpdateStatus.request, {
          NodeID: ID,
          Status: 'ready',
          Instance: Attributes?.[instanceAttribute] ?? '',
          Region: this.#options.region,
          AuthToken: SecretID,
        }),
        { signal, timeoutMs: heartbeatTimeoutMs, patienceMs: serverTimeoutMs },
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
      // registering again says whether the other one is still there
      if (hasReason(failure, 'node-not-found', 'node-identity-in-use')) {
        this.#registered = false;
        return 0;
      }
      if (this.#options.devMode) return spread(devRetryMs, random);
      return heartbeatRetryMs({
        expiresMs: this.#expiresMs,
        nowMs: clock.monotonicMs(),
        random,
      });
    }
  }

  #accept(reply: NodeUpdateResponse): void {
    this.#ttlMs = Math.max(1, reply.HeartbeatTTL / nsPerMs);
    this.#expiresMs = this.#deps.clock.monotonicMs() + this.#ttlMs;
    this.#nodes = Math.max(1, reply.NumNodes);
    if (reply.SchedulingEligibility !== '') this.#eligibility = reply.SchedulingEligibility;
    const servers = (reply.Servers ?? []).map((server) => server.RPCAdvertiseAddr).filter((a) => a !== '');
    if (servers.length > 0) this.#deps.onServers(servers);
  }

  #delay(baseMs: number, random: Random): number {
    return spread(this.#options.devMode ? Math.min(baseMs, devRetryMs) : baseMs, random);
  }

  /** True when `wake` ended it. */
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

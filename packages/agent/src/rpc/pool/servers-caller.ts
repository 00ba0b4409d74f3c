// SPDX-License-Identifier: MPL-2.0
// Sends RPCs to one of the known servers, and fails over to another.

import {
  make,
  NodeUpdateResponse,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Status_Ping,
  type StreamMethod,
} from '@serai/api';
import { AppError, type Clock, type Logger, type Random, TaskSet } from '#base';
import type { CallOptions, RpcCaller, RpcStream } from '../caller.ts';
import { probeIntervalFactor } from '../wire/liveness-probe.ts';
import { connectionFailure, hasReason, isForwardingDialFailure } from '../wire-error.ts';
import type { ConnectionPool } from './connection-pool.ts';
import { ServerList } from './server-list.ts';
import { TimeoutBackoff } from './timeout-backoff.ts';

/** Options of the RPC client that calls the servers, with failover. */
export interface ServersCallerOptions {
  /** Addresses known from the configuration. */
  readonly servers: readonly string[];
  readonly region: string;
}

/** Dependencies of the RPC client that calls the servers, with failover. */
export interface ServersCallerDependencies {
  readonly pool: Pick<ConnectionPool, 'call' | 'stream' | 'open'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** How long a failed call is tried again (Nomad's RPCHoldTimeout). */
const holdMs = 5_000;
/** A retry waits a random part of this. */
const pauseMs = holdMs / 16;
/** Milliseconds after which the next server is dialed in parallel with one that has not connected yet. */
const dialStaggerMs = 300;
/** Milliseconds to wait for any connection. After it, the call proceeds and reports the failure itself. */
const connectMs = 3_000;
/** Maximum number of servers dialed concurrently for one RPC. Further servers are not dialed in that round. */
const maxDialled = 3;

/**
 * Default and maximum wait in milliseconds of a blocking query, as a client assumes it when it sets the call's timeout.
 */
const maxBlockMs = 300_000;
/** Servers add up to this part of the block time. */
const blockJitter = 1 / 16;

const minRebalanceMs = 300_000;
/** Rebalances per second and server that a region should see. */
const rebalancesPerServer = 64;
/** Timeout in milliseconds for a server to respond to the ping that decides whether a client may use it. */
const pingTimeoutMs = 10_000;

/** One attempt of a call on a server. */
interface Attempt {
  readonly method: RpcMethod;
  readonly server: string;
  /** Whether the call is safe to repeat on another server. */
  readonly canFailOver: boolean;
  readonly failoverAfterMs: number | undefined;
}

interface QueryFields {
  readonly MinQueryIndex?: number;
  readonly MaxQueryTime?: number;
}

/**
 * A client agent's RPC client: sends calls to one of the known servers, with retries, failover and periodic
 * rebalancing.
 */
export class ServersCaller implements RpcCaller {
  readonly servers: ServerList;
  readonly #region: string;
  readonly #dependencies: ServersCallerDependencies;
  readonly #tasks: TaskSet;
  /** The region's node count from the last heartbeat. With more nodes, each probes and rebalances less often. */
  #nodes = 1;
  readonly #timeoutBackoff = new TimeoutBackoff();

  constructor(options: ServersCallerOptions, dependencies: ServersCallerDependencies) {
    this.#region = options.region;
    this.#dependencies = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
    this.servers = new ServerList(options.servers, dependencies);
  }

  async start(): Promise<void> {
    this.#tasks.run('rebalance servers', (signal) => this.#rebalanceForever(signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  async call<M extends RpcMethod>(method: M, args: RequestOf<M>, options?: CallOptions): Promise<ReplyOf<M>> {
    const { clock, pool } = this.#dependencies;
    const block = blockTimeMs(method, args as QueryFields);
    const { failoverAfterMs, timeoutMs } = options ?? {};
    const canFailOver = failoverAfterMs !== undefined || method.effect === 'read';
    const perServer = {
      ...options,
      canFailOver,
      ...(failoverAfterMs === undefined ? {} : { timeoutMs: failoverAfterMs }),
    };
    const holdsMs = failoverAfterMs === undefined ? holdMs : (timeoutMs ?? holdMs);
    const deadlineMs = clock.monotonicMs() + holdsMs + block;
    let request = args;
    for (let untried = this.servers.addresses.length - 1; ; untried -= 1) {
      const server = this.#first();
      try {
        const reply = await pool.call(
          server,
          { method, args: request },
          { ...perServer, intervalFactor: this.#intervalFactor },
        );
        this.#timeoutBackoff.answered();
        if (method.reply === NodeUpdateResponse)
          this.#nodes = (reply as NodeUpdateResponse).NumNodes || this.#nodes;
        return reply;
      } catch (error) {
        const retry = this.#failed({ method, server, canFailOver, failoverAfterMs }, AppError.from(error));
        const leftMs = deadlineMs - clock.monotonicMs();
        if (!retry || options?.signal?.aborted) throw error;
        // A blocking query out of time gets one last try that does not block.
        if (leftMs <= 0 && (block === 0 || isPlain(request))) throw error;
        if (block > 0) request = withBlockTime(request, leftMs - holdMs);
        if (retry === 'pause' || untried <= 0) await this.#pause(options?.signal);
        if (canFailOver) await this.#connect(options?.signal);
      }
    }
  }

  async stream(
    method: StreamMethod,
    args: Record<string, unknown>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<RpcStream> {
    for (let untried = this.servers.addresses.length - 1; ; untried -= 1) {
      const server = this.#first();
      try {
        return await this.#dependencies.pool.stream(server, { method, args }, options);
      } catch (error) {
        if (connectionFailure(error)) this.servers.failed(server);
        if (connectionFailure(error) !== 'dial' || untried <= 0) throw error;
      }
    }
  }

  /**
   * Moves a connected server to the front. Dials are staggered and overlap, because on a busy machine all servers may be
   * slow, and dialing them one by one would add up the delays.
   */
  async #connect(signal: AbortSignal | undefined): Promise<void> {
    const { clock, pool } = this.#dependencies;
    const over = new AbortController();
    const signals = AbortSignal.any([over.signal, this.#tasks.signal, ...(signal ? [signal] : [])]);
    const later = (ms: number): Promise<undefined> =>
      clock.sleep(ms, signals).then(
        () => undefined,
        () => undefined,
      );
    const dialled: Promise<string>[] = [];
    const soonest = (): Promise<string | undefined> => Promise.any(dialled).catch(() => undefined);
    try {
      let found: string | undefined;
      for (const address of this.servers.addresses.slice(0, maxDialled)) {
        dialled.push(pool.open(address).then(() => address));
        found = await Promise.race([soonest(), later(dialStaggerMs)]);
        if (found !== undefined || signals.aborted) break;
      }
      found ??= await Promise.race([soonest(), later(connectMs)]);
      if (found !== undefined) this.servers.prefer(found);
    } finally {
      over.abort();
    }
  }

  get #intervalFactor(): number {
    return (
      this.#timeoutBackoff.factor *
      probeIntervalFactor({ nodes: this.#nodes, servers: this.servers.addresses.length })
    );
  }

  #first(): string {
    const server = this.servers.addresses[0];
    if (server === undefined) throw new AppError('unavailable', 'no servers');
    return server;
  }

  /** Decides how to retry a failed call: immediately on the next server, after a backoff, or not at all. */
  #failed(
    { method, server, canFailOver, failoverAfterMs }: Attempt,
    error: AppError,
  ): 'now' | 'pause' | undefined {
    const connection = connectionFailure(error);
    const noLeader = hasReason(error, 'no-leader');
    const stranded = isForwardingDialFailure(error);
    const leaves = canFailOver && hasReason(error, 'server-stopping');
    const isLate = failoverAfterMs !== undefined && error.code === 'timeout';
    if (!connection && !noLeader && !stranded && !leaves && !isLate) return undefined;
    this.#dependencies.log.debug('rpc to server failed', { server, method: method.name, error });
    if (hasReason(error, 'server-silent')) this.#timeoutBackoff.silent(server, this.servers.addresses);
    this.servers.failed(server);
    if (connection === 'dial' || stranded || leaves || isLate) return 'now';
    return noLeader || canFailOver ? 'pause' : undefined;
  }

  async #pause(signal: AbortSignal | undefined): Promise<void> {
    const { clock, random } = this.#dependencies;
    const signals = signal ? AbortSignal.any([signal, this.#tasks.signal]) : this.#tasks.signal;
    await clock.sleep(random.float() * pauseMs, signals).catch((reason: unknown) => {
      throw new AppError('canceled', 'canceled while waiting to try again', { cause: reason });
    });
  }

  async #rebalanceForever(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#dependencies;
    let delayMs = minRebalanceMs;
    while (!signal.aborted) {
      await clock.sleep(delayMs, signal);
      await this.servers.rebalance((address) => this.#answers(address, signal));
      const perServer = this.#nodes / (Math.max(1, this.servers.addresses.length) * rebalancesPerServer);
      const baseMs = Math.max(minRebalanceMs, perServer * 1_000);
      delayMs = baseMs + random.float() * baseMs;
    }
  }

  async #answers(address: string, signal: AbortSignal): Promise<boolean> {
    const args = make(Status_Ping.request, { Region: this.#region });
    try {
      await this.#dependencies.pool.call(
        address,
        { method: Status_Ping, args },
        { signal, timeoutMs: pingTimeoutMs },
      );
      return true;
    } catch (error) {
      this.#dependencies.log.debug('server does not answer', { server: address, error });
      return false;
    }
  }
}

function blockTimeMs(method: RpcMethod, args: QueryFields): number {
  if (method.effect !== 'read' || !args.MinQueryIndex) return 0;
  const wantedMs = (args.MaxQueryTime ?? 0) / 1e6;
  const blockMs = wantedMs <= 0 || wantedMs > maxBlockMs ? maxBlockMs : wantedMs;
  return blockMs * (1 + blockJitter);
}

function isPlain(args: unknown): boolean {
  return !(args as QueryFields).MinQueryIndex;
}

/** The same query for the time that is left; none left: without blocking. */
function withBlockTime<T>(args: T, leftMs: number): T {
  const change: QueryFields =
    leftMs > 0 ? { MaxQueryTime: Math.round(leftMs * 1e6) } : { MinQueryIndex: 0, MaxQueryTime: 0 };
  return { ...args, ...change };
}

// SPDX-License-Identifier: MPL-2.0
// One multiplexed connection per server address, kept while it is used. Servers call back over the same connections.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, TaskSet, type Timer } from '#base';
import type { RpcCaller, RpcStream } from '../caller.ts';
import { deadline } from '../deadline.ts';
import { defaultMessageLimits, type MessageLimits, selector } from '../limits.ts';
import { Router } from '../router.ts';
import { CallCounter } from '../server/call-counter.ts';
import { serveStream } from '../server/serve-stream.ts';
import { ByteBudget } from '../wire/byte-budget.ts';
import { MuxConnection, type PooledCallOptions, SequenceNumbers } from '../wire/mux-connection.ts';
import { connectionError, connectionFailure } from '../wire-error.ts';
import type { YamuxLimits } from '../yamux/limits.ts';
import { YamuxSession } from '../yamux/session.ts';
import type { YamuxStream } from '../yamux/stream.ts';
import type { Dial } from './dial.ts';

/** Idle limits and protocol settings of an RPC connection pool. */
export interface ConnectionPoolOptions {
  /**
   * Maximum number of idle streams kept per RPC connection. Further ones are closed. Nomad's clients keep 2, and its
   * servers 64.
   */
  readonly maxIdleStreams: number;
  /** Time in milliseconds after which an RPC connection with no streams in use is closed. */
  readonly maxIdleMs: number;
  readonly limits?: MessageLimits;
  readonly yamux?: Partial<YamuxLimits>;
}

/** The connection pool settings of a client agent. */
export const clientPool: ConnectionPoolOptions = { maxIdleStreams: 2, maxIdleMs: 300_000 };
/** The connection pool settings of a server. */
export const serverPool: ConnectionPoolOptions = { maxIdleStreams: 64, maxIdleMs: 120_000 };

/**
 * What an RPC connection pool needs: a dialer, a clock, a logger, metrics, and the methods that servers may call back.
 */
export interface ConnectionPoolDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly dial: Dial;
  /** The methods that a server may call in reverse over these connections. Default: none. */
  readonly reverse?: Router;
  /** Called when a connection is retired, so that the node can register again for reverse RPCs on a new one. */
  readonly onRetired?: () => void;
}

/** Milliseconds that a call waits for a connection if it can fail over to another server. */
const failoverConnectTimeoutMs = 1_500;
/** How often idle connections are looked for. */
const reapIntervalMs = 1_000;
/** Milliseconds for which a retired connection still accepts reverse RPCs, so that none is lost in the handover. */
const handOverMs = 2_000;
/** Maximum number of concurrent reverse RPCs from one server over a client's connection. Further ones are rejected. */
const maxReverseCalls = 1_024;
/**
 * Maximum number of calls in progress on one RPC connection, safely below the peer's limit on streams. Further calls use an
 * additional connection, so that blocking queries never crowd out heartbeats.
 */
const maxCallsPerConnection = 3_000;

interface Pooled {
  readonly address: string;
  readonly connection: Promise<MuxConnection>;
  ready: MuxConnection | undefined;
  idleSinceMs: number;
  /** Number of calls in progress, including those that are still opening their stream. */
  calls: number;
}

/** Keeps one multiplexed RPC connection per server address, dialing on demand and closing idle ones. */
export class ConnectionPool {
  readonly #options: ConnectionPoolOptions;
  readonly #limits: MessageLimits;
  readonly #dependencies: ConnectionPoolDependencies;
  readonly #numbers = new SequenceNumbers();
  /** The connections that accept calls, by address. There are several only while the first is full. */
  readonly #connections = new Map<string, Set<Pooled>>();
  /** All open connections, including those that no longer accept calls. */
  readonly #sessions = new Set<YamuxSession>();
  readonly #tasks: TaskSet;
  readonly #reaper: Timer;
  #stopped = false;

  constructor(options: ConnectionPoolOptions, dependencies: ConnectionPoolDependencies) {
    this.#options = options;
    this.#limits = options.limits ?? defaultMessageLimits;
    this.#dependencies = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
    this.#reaper = dependencies.clock.every(reapIntervalMs, () => this.#reap(), { unref: true });
  }

  /** A caller for one address. */
  to(address: string): RpcCaller {
    return {
      call: (method, args, options) => this.call(address, { method, args }, options),
      stream: (method, args, options) => this.stream(address, { method, args }, options),
    };
  }

  async call<M extends RpcMethod>(
    address: string,
    request: { readonly method: M; readonly args: RequestOf<M> },
    options?: PooledCallOptions,
  ): Promise<ReplyOf<M>> {
    return await this.#use(address, options, (connection) =>
      connection.call(request.method, request.args, options),
    );
  }

  async stream(
    address: string,
    request: { readonly method: StreamMethod; readonly args: Record<string, unknown> },
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<RpcStream> {
    return await this.#use(address, options, (connection) =>
      connection.stream(request.method, request.args, options),
    );
  }

  /** Resolves when there is a connection for the next call. */
  async open(address: string): Promise<void> {
    await (this.#withRoom(address) ?? this.#dial(address)).connection;
  }

  /** Addresses with a connection, dialled or being dialled. */
  addresses(): string[] {
    return [...this.#connections.keys()];
  }

  /** Retires all connections, so that later calls dial again. Running calls finish on the old ones. */
  renew(): void {
    for (const pooled of this.#all()) this.#retire(pooled);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#reaper.cancel();
    for (const session of [...this.#sessions]) session.close();
    this.#connections.clear();
    await this.#tasks.stop();
  }

  #all(): Pooled[] {
    return [...this.#connections.values()].flatMap((connections) => [...connections]);
  }

  #withRoom(address: string): Pooled | undefined {
    for (const pooled of this.#connections.get(address) ?? [])
      if (Math.max(pooled.calls, pooled.ready?.busyStreams ?? 0) < maxCallsPerConnection) return pooled;
    return undefined;
  }

  #forget(pooled: Pooled): void {
    const connections = this.#connections.get(pooled.address);
    connections?.delete(pooled);
    if (connections?.size === 0) this.#connections.delete(pooled.address);
  }

  /** Dials if the known connections are full, and once more if no stream can be opened on a known one. */
  async #use<T>(
    address: string,
    options: PooledCallOptions | undefined,
    work: (connection: MuxConnection) => Promise<T>,
  ): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      const known = this.#withRoom(address);
      const pooled = known ?? this.#dial(address);
      pooled.calls += 1;
      try {
        return await work(pooled.ready ?? (await this.#connected(pooled, options)));
      } catch (error) {
        const failure = connectionFailure(error);
        const stillDials = !pooled.ready && this.#connections.get(address)?.has(pooled);
        if (failure && !stillDials) this.#drop(pooled);
        if (failure !== 'dial' || stillDials || !known || attempt > 1) throw error;
      } finally {
        pooled.calls -= 1;
        pooled.idleSinceMs = this.#dependencies.clock.monotonicMs();
      }
    }
  }

  /** Waits for a connection, only briefly if the call can fail over. Dialing continues for later calls. */
  async #connected(
    { address, connection }: Pooled,
    { signal, timeoutMs, canFailOver = false }: PooledCallOptions = {},
  ): Promise<MuxConnection> {
    const waitMs = canFailOver
      ? Math.min(failoverConnectTimeoutMs, timeoutMs ?? failoverConnectTimeoutMs)
      : timeoutMs;
    const limit = deadline(
      this.#dependencies.clock,
      { ...(signal ? { signal } : {}), ...(waitMs === undefined ? {} : { timeoutMs: waitMs }) },
      `connection to ${address}`,
    );
    try {
      return await limit.race(connection);
    } catch (error) {
      const { code, message } = AppError.from(error);
      if (code !== 'timeout') throw error;
      throw connectionError('dial', `failed to get conn: ${message}`, { cause: error, address });
    } finally {
      limit.done();
    }
  }

  #dial(address: string): Pooled {
    if (this.#stopped) throw connectionError('dial', 'connection pool is closed', { address });
    const connection = this.#connect(address);
    const pooled: Pooled = {
      address,
      connection,
      ready: undefined,
      calls: 0,
      idleSinceMs: this.#dependencies.clock.monotonicMs(),
    };
    this.#connections.set(address, (this.#connections.get(address) ?? new Set<Pooled>()).add(pooled));
    connection.then(
      (ready) => {
        pooled.ready = ready;
        if (this.#stopped) ready.session.close();
      },
      () => this.#drop(pooled),
    );
    return pooled;
  }

  async #connect(address: string): Promise<MuxConnection> {
    const { clock, log, dial } = this.#dependencies;
    const transport = await dial(address, this.#tasks.signal);
    transport.write(Buffer.from([selector.multiplexV2]));
    const running = new CallCounter(maxReverseCalls);
    const budget = new ByteBudget(this.#limits.maxPendingBytes);
    const pooledOf = (): Pooled[] =>
      [...(this.#connections.get(address) ?? [])].filter(({ ready }) => ready?.session === session);
    const session: YamuxSession = new YamuxSession(
      { role: 'client', limits: this.#options.yamux ?? {} },
      {
        transport,
        clock,
        log,
        onStream: (stream) => this.#serve(stream, { running, budget, address }),
        onPeerLeaves: () => {
          for (const pooled of pooledOf()) this.#retire(pooled);
        },
      },
    );
    this.#sessions.add(session);
    session.whenClosed((reason) => {
      this.#sessions.delete(session);
      log.debug('rpc connection closed', { address, reason: reason.message });
      for (const pooled of pooledOf()) this.#forget(pooled);
    });
    return new MuxConnection(
      { maxIdleStreams: this.#options.maxIdleStreams, limits: this.#limits, hop: true },
      { session, clock, numbers: this.#numbers },
    );
  }

  /** A server calls back. A stream with an unknown first byte is closed; the connection stays. */
  #serve(
    stream: YamuxStream,
    connection: { running: CallCounter; budget: ByteBudget; address: string },
  ): void {
    const { clock, log, metrics, reverse } = this.#dependencies;
    const dependencies = {
      router: reverse ?? new Router(),
      clock,
      log,
      metrics,
      running: connection.running,
    };
    this.#tasks.run('serve reverse stream', async () => {
      await serveStream(
        {
          stream,
          carries: 'first-byte',
          from: { origin: 'reverse', remoteAddress: connection.address, bindNode: () => {} },
          limits: this.#limits,
          budget: connection.budget,
        },
        dependencies,
      );
    });
  }

  #drop(pooled: Pooled): void {
    this.#forget(pooled);
    if (!pooled.ready) return;
    // Other calls may still be waiting for replies on it.
    if (pooled.ready.busyStreams === 0) pooled.ready.session.close();
    else this.#closeWhenIdle(pooled.ready);
  }

  /** Later calls go elsewhere; the server may call over it until it has another. */
  #retire(pooled: Pooled): void {
    this.#forget(pooled);
    const { clock, onRetired } = this.#dependencies;
    clock.after(handOverMs, () => this.#drop(pooled), { unref: true });
    onRetired?.();
  }

  #closeWhenIdle(connection: MuxConnection): void {
    connection.session.goAway();
    const { clock } = this.#dependencies;
    const check = clock.every(
      reapIntervalMs,
      () => {
        if (connection.busyStreams > 0 && !this.#stopped) return;
        check.cancel();
        connection.session.close();
      },
      { unref: true },
    );
  }

  #reap(): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    for (const pooled of this.#all()) {
      if (!pooled.ready) continue;
      if (!pooled.ready.session.usable) this.#retire(pooled);
      else if (pooled.ready.busyStreams > 0) pooled.idleSinceMs = nowMs;
      else if (nowMs - pooled.idleSinceMs >= this.#options.maxIdleMs) this.#drop(pooled);
    }
  }
}

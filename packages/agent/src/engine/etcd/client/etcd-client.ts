// SPDX-License-Identifier: MPL-2.0
// An etcd client that keeps one connection to one member, and fails over to the next.

import { type Backoff, backoffMs, type Clock, type Logger } from '#base';
import { GrpcError, GrpcSession, type GrpcStream, type GrpcTls, grpcStatus } from '#grpc';
import { isTransientEtcdError } from './etcd-errors.ts';

/** The endpoints and TLS settings of an etcd cluster. */
interface EtcdClientOptions {
  /** `https://host:port`. The first that works is used. */
  readonly endpoints: readonly string[];
  readonly tls?: GrpcTls;
}

/** The clock and log of an etcd client. */
interface EtcdClientDependencies {
  readonly clock: Clock;
  readonly log: Logger;
}

/** The timeouts and retry behavior of an etcd call. */
export interface CallOptions {
  /** The timeout for all attempts together, in milliseconds. */
  readonly timeoutMs?: number;
  /** The timeout of the first attempt, in milliseconds. It doubles for each retry, up to eight times. */
  readonly attemptMs?: number;
  /** False disables retries, for calls that are not idempotent. */
  readonly repeat?: boolean;
  readonly signal?: AbortSignal;
}

/** Timeout in milliseconds for connecting to an etcd member. After it, the attempt fails. */
const connectTimeoutMs = 2_000;
/**
 * Timeout in milliseconds for the first attempt of an etcd call, after which it is retried, possibly on another member.
 * A request forwarded to a leader that just died is lost, so this is about one election. Later attempts get longer, for
 * slow disks.
 */
const attemptTimeoutMs = 2_000;
/**
 * Timeout in milliseconds for all attempts of an etcd call, longer than an etcd election (1 to 2 s). After it, the call
 * fails.
 */
const callTimeoutMs = 10_000;
/**
 * Timeout in milliseconds for one step of reading or restoring the whole state. It is longer than that of other calls,
 * because one failed step wastes all the others.
 */
const bulkStepTimeoutMs = 30_000;
/** The options of an etcd call that is one step of reading or restoring the whole state. */
export const bulkStep: CallOptions = { timeoutMs: bulkStepTimeoutMs };
/** How long a failed member is tried last, in milliseconds. */
const avoidMs = 5_000;
const retryBackoff: Backoff = { minMs: 25, maxMs: 400 };

/** A gRPC client for an etcd cluster, with retries and failover between members. */
export class EtcdClient {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #tls: GrpcTls | undefined;
  readonly #failedMs = new Map<string, number>();
  readonly #ended = new AbortController();
  #endpoints: readonly string[];
  #session: Promise<GrpcSession> | undefined;

  constructor(options: EtcdClientOptions, dependencies: EtcdClientDependencies) {
    this.#endpoints = options.endpoints;
    this.#tls = options.tls;
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
  }

  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  /** Replaces the endpoints without closing the current connection. */
  setEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0 || endpoints.join() === this.#endpoints.join()) return;
    this.#endpoints = endpoints;
    this.#log.debug('members of etcd', { endpoints: endpoints.join(',') });
  }

  /** Makes the next call reconnect, to the first member and with the current certificate. */
  renew(): void {
    this.#failedMs.clear();
    const session = this.#session;
    this.#session = undefined;
    session?.then((old) => old.drain()).catch(() => {});
  }

  /** Makes a unary call, retrying transient errors. @throws the last attempt's GrpcError */
  async call(method: string, message: Buffer, options: CallOptions = {}): Promise<Buffer> {
    const { timeoutMs = callTimeoutMs, attemptMs = attemptTimeoutMs, repeat = true, signal } = options;
    const endMs = this.#clock.monotonicMs() + timeoutMs;
    for (let attempt = 0; ; attempt++) {
      const leftMs = endMs - this.#clock.monotonicMs();
      let session: GrpcSession | undefined;
      try {
        session = await this.#connected();
        return await session.call(method, message, {
          timeoutMs: repeat
            ? Math.min(backoffMs({ minMs: attemptMs, maxMs: 8 * attemptMs }, attempt), Math.max(1, leftMs))
            : timeoutMs,
          signal: signal ? AbortSignal.any([signal, this.#ended.signal]) : this.#ended.signal,
        });
      } catch (error) {
        if (!(error instanceof GrpcError) || !isTransientEtcdError(error) || this.#ended.signal.aborted)
          throw error;
        if (session) this.#leave(session);
        const delayMs = backoffMs(retryBackoff, attempt);
        // A call that was never sent is always safe to retry.
        if ((session && !repeat) || endMs - this.#clock.monotonicMs() <= delayMs) throw error;
        await this.#clock.sleep(delayMs, this.#ended.signal);
      }
    }
  }

  /** Opens a stream on the current connection. It does not fail over: the caller reopens it. */
  async stream(method: string): Promise<GrpcStream> {
    const session = await this.#connected();
    return session.open(method, { isEtcdWatch: true });
  }

  close(): void {
    this.#ended.abort(new GrpcError(grpcStatus.canceled, 'the connection to etcd is closed'));
    this.#session?.then((session) => session.close()).catch(() => {});
    this.#session = undefined;
  }

  async #connected(): Promise<GrpcSession> {
    for (;;) {
      if (this.#ended.signal.aborted) throw this.#ended.signal.reason;
      this.#session ??= this.#connectToAny();
      const session = this.#session;
      try {
        const connected = await session;
        if (connected.usable) return connected;
        if (this.#session === session) this.#session = undefined;
      } catch (error) {
        if (this.#session === session) this.#session = undefined;
        throw error;
      }
    }
  }

  async #connectToAny(): Promise<GrpcSession> {
    let last: unknown;
    for (const endpoint of this.#inOrder()) {
      try {
        const session = await this.#connect(endpoint);
        if (this.#ended.signal.aborted) session.close();
        this.#failedMs.delete(endpoint);
        this.#log.debug('connected to etcd', { endpoint });
        return session;
      } catch (error) {
        this.#failedMs.set(endpoint, this.#clock.monotonicMs());
        last = error;
      }
    }
    throw last;
  }

  #connect(endpoint: string): Promise<GrpcSession> {
    const encrypted = endpoint.startsWith('https:');
    if (encrypted && !this.#tls) {
      return Promise.reject(
        new GrpcError(grpcStatus.invalidArgument, `no certificates for etcd at ${endpoint}`),
      );
    }
    const tls = encrypted ? this.#tls : undefined;
    const options = { peer: 'etcd', endpoint, defaultPort: 2379, tls, connectTimeoutMs, pings: true };
    return GrpcSession.connect(options, this.#clock);
  }

  /** Returns the endpoints in order, with recently failed ones last. */
  #inOrder(): string[] {
    const nowMs = this.#clock.monotonicMs();
    const failedMs = (endpoint: string): number => {
      const atMs = this.#failedMs.get(endpoint);
      return atMs === undefined || nowMs - atMs > avoidMs ? 0 : atMs;
    };
    return this.#endpoints.toSorted((a, b) => failedMs(a) - failedMs(b));
  }

  #leave(session: GrpcSession): void {
    this.#failedMs.set(session.endpoint, this.#clock.monotonicMs());
    session.drain();
  }
}

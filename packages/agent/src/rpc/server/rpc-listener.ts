// SPDX-License-Identifier: MPL-2.0
// The RPC port: accepts connections within limits and serves the router's methods on them.

import { createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { AppError, type Clock, type Logger, type Metrics, TaskSet } from '#base';
import { channelBinding, type PeerIdentity, type TlsStore } from '#pki';
import { defaultMessageLimits, type MessageLimits } from '../limits.ts';
import type { NodeConnections } from '../node-connections.ts';
import type { Router } from '../router.ts';
import { SequenceNumbers } from '../wire/mux-connection.ts';
import type { YamuxLimits } from '../yamux/limits.ts';
import { RpcConnection, type RpcConnectionDependencies } from './rpc-connection.ts';
import { RpcTlsAcceptor } from './tls-acceptor.ts';

/** The address, limits and timeouts of the RPC port. */
export interface RpcListenerOptions {
  readonly host: string;
  /** 0: any free one; see `address`. */
  readonly port: number;
  /**
   * Timeout in milliseconds for an RPC connection's handshake (`limits.rpc_handshake_timeout`, 0 for no limit). After
   * it, the connection is closed.
   */
  readonly handshakeTimeoutMs?: number;
  /**
   * Maximum number of RPC connections per IP address (`limits.rpc_max_conns_per_client`, 0 for no limit). Further ones
   * are closed.
   */
  readonly maxConnectionsPerClient?: number;
  /** Maximum total number of RPC connections. Further ones are closed. */
  readonly maxConnections?: number;
  /**
   * Maximum number of concurrent calls on one RPC connection, including blocking queries. Further ones are rejected.
   */
  readonly maxRunningCalls?: number;
  readonly messages?: MessageLimits;
  readonly yamux?: Partial<YamuxLimits>;
  /** Grace period in milliseconds for running RPCs when the listener stops. After it, their connections are closed. */
  readonly drainMs?: number;
  /** This agent's region, which determines the certificates that may connect. */
  readonly region?: string;
}

/**
 * What the RPC port's listener needs: the RPC handlers, a clock, a logger and metrics, and optional TLS and cluster
 * join support.
 */
export interface RpcListenerDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly router: Router;
  readonly nodes?: NodeConnections;
  /** Without it the port is plain. */
  readonly tls?: TlsStore;
  /** Returns false for a connection from outside the API's networks. Only an agent's certificate then gets it through TLS. */
  readonly admits?: (socket: Socket) => boolean;
  /** The methods that agents without a certificate may call on the join channel. Absent: joins are not accepted. */
  readonly join?: {
    readonly router: Router;
    /** Returns false if the address has exceeded its rate limit. */
    readonly admit: (remoteAddress: string) => boolean;
  };
}

const defaults = {
  handshakeTimeoutMs: 5_000,
  maxConnectionsPerClient: 100,
  maxConnections: 16_384,
  maxRunningCalls: 4_096,
  messages: defaultMessageLimits,
  yamux: {},
  drainMs: 250,
  region: 'global',
};
/** Connections within the per-client limit that raw streaming connections can't use. */
const reservedConnections = 20;
/** Stands for "no limit" of the handshake: a day. */
const noHandshakeLimitMs = 86_400_000;
/** A joiner's connection is closed after this long: it makes one or two calls. */
const joinTimeoutMs = 30_000;
/** Message limits for join connections, which carry only a certificate request and a few names. */
const joinMessages: MessageLimits = { maxMessageBytes: 65_536, maxDepth: 10, maxPendingBytes: 262_144 };
/** Maximum number of concurrent calls on one join connection. Further ones are rejected. */
const maxJoinCalls = 4;

const outsideApiNetworks = 'the address is not in the networks of "serai network limit-api"';

interface ClientCount {
  connections: number;
  streaming: number;
}

interface Origin {
  /** IP address */
  readonly client: string;
  readonly count: ClientCount;
}

/**
 * Maximum number of RPC connections in the kernel's accept backlog. It is high because all clients reconnect at once
 * after a server change.
 */
const maxUnaccepted = 4096;

/** The RPC port: accepts connections within limits, terminates TLS and serves a router's methods. */
export class RpcListener {
  readonly #options: Required<RpcListenerOptions>;
  readonly #dependencies: RpcListenerDependencies;
  readonly #server: Server;
  readonly #tasks: TaskSet;
  readonly #numbers = new SequenceNumbers();
  readonly #connections = new Set<RpcConnection>();
  readonly #perClient = new Map<string, ClientCount>();
  readonly #front: RpcTlsAcceptor | undefined;

  constructor(options: RpcListenerOptions, dependencies: RpcListenerDependencies) {
    this.#options = { ...defaults, ...options };
    this.#dependencies = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
    const { tls: store, log } = dependencies;
    const { region, handshakeTimeoutMs } = this.#options;
    this.#front = store && new RpcTlsAcceptor({ region, handshakeTimeoutMs }, { store, log });
    this.#server = createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true }, (socket) =>
      this.#accept(socket),
    );
  }

  /** `ip:port` it listens on; known after start. */
  get address(): string {
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('rpc listener is not started');
    const host = address.family === 'IPv6' ? `[${address.address}]` : address.address;
    return `${host}:${address.port}`;
  }

  async start(): Promise<void> {
    const { host, port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', (error) =>
        reject(new AppError('unavailable', `cannot listen for rpc on ${host}:${port}: ${error.message}`)),
      );
      this.#server.listen({ host, port, backlog: maxUnaccepted }, resolve);
    });
    this.#server.on('error', (error) => this.#dependencies.log.error('rpc listener failed', { error }));
    // There from the start, so that a dashboard shows 0 rather than nothing.
    this.#dependencies.metrics.incr('nomad.rpc.request', 0);
    this.#dependencies.log.info('rpc listening', { address: this.address });
  }

  /** Takes no new connections and streams, waits a little for running calls, then closes everything. */
  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const connection of this.#connections) connection.drain();
    const { clock } = this.#dependencies;
    const untilMs = clock.monotonicMs() + this.#options.drainMs;
    const inUse = ({ busy, mayBringMore }: RpcConnection): boolean => busy > 0 || mayBringMore;
    while ([...this.#connections].some(inUse) && clock.monotonicMs() < untilMs) {
      await clock.sleep(Math.min(20, this.#options.drainMs));
    }
    for (const connection of this.#connections) connection.destroy();
    await closed;
    await this.#tasks.stop();
  }

  #accept(socket: Socket): void {
    const { log, metrics } = this.#dependencies;
    const client = socket.remoteAddress ?? '';
    const count = this.#perClient.get(client) ?? { connections: 0, streaming: 0 };
    const { maxConnectionsPerClient, maxConnections } = this.#options;
    const overClient = maxConnectionsPerClient > 0 && count.connections >= maxConnectionsPerClient;
    if (overClient || this.#connections.size >= maxConnections) {
      log.warn('rpc connection refused', {
        remote: client,
        reason: overClient ? 'too many connections of this address' : 'too many connections',
      });
      metrics.incr('nomad.rpc.refused_conn');
      socket.destroy();
      return;
    }
    metrics.incr('nomad.rpc.accept_conn');
    count.connections += 1;
    this.#perClient.set(client, count);
    socket.once('close', () => {
      count.connections -= 1;
      if (count.connections === 0) this.#perClient.delete(client);
    });
    this.#serve(socket, { client, count });
  }

  #serve(transport: Socket, from: Origin): void {
    const store = this.#front?.store;
    const connection = this.#connect(transport, from, {
      tls: {
        plainAllowed: () => store?.rpc !== 'required',
        start: store && store.rpc !== 'off' ? () => secure() : undefined,
        join: store && store.rpc !== 'off' && this.#dependencies.join ? () => join() : undefined,
      },
    });
    const forget = this.#track(transport, connection, {
      from,
      peer: undefined,
      generation: store?.generation ?? 0,
    });
    const secure = (): void => {
      forget();
      this.#secure(transport, from);
    };
    const join = (): void => {
      forget();
      this.#join(transport, from);
    };
  }

  /** The selector byte of the join channel has been read. */
  #join(raw: Socket, from: Origin): void {
    const { join, clock } = this.#dependencies;
    const isAdmitted = this.#admits(raw);
    if (!isAdmitted || !join?.admit(from.client)) {
      this.#refused(from, isAdmitted ? 'too many attempts to join from this address' : outsideApiNetworks);
      raw.destroy();
      return;
    }
    const { localAddress } = raw;
    this.#tasks.run('join handshake', async () => {
      try {
        const accepted = await this.#front?.acceptJoiner(raw);
        if (!accepted) return;
        const { socket, generation } = accepted;
        const connection = this.#connect(socket, from, {
          router: join.router,
          binding: () => channelBinding(socket),
          localAddress,
        });
        this.#track(socket, connection, { from, peer: undefined, generation });
        const timer = clock.after(joinTimeoutMs, () => connection.destroy(), { unref: true });
        socket.once('close', () => timer.cancel());
      } catch (error) {
        this.#refused(from, AppError.from(error).message);
      }
    });
  }

  #admits(socket: Socket): boolean {
    return this.#dependencies.admits?.(socket) ?? true;
  }

  #refused(from: Origin, reason: string): void {
    this.#dependencies.metrics.incr('nomad.rpc.tls_handshake_failed');
    this.#dependencies.log.warn('rpc connection refused', {
      protocol: 'TLS',
      remote: from.client,
      reason,
    });
  }

  /** The selector byte of TLS has been read. */
  #secure(raw: Socket, from: Origin): void {
    this.#tasks.run('tls handshake', async () => {
      try {
        const accepted = await this.#front?.accept(raw);
        if (!accepted) return;
        const { socket, peer, generation } = accepted;
        if (peer?.roles.every(({ role }) => role === 'cli') && !this.#admits(socket)) {
          socket.destroy();
          throw new AppError('denied', outsideApiNetworks);
        }
        this.#track(socket, this.#connect(socket, from, { peer }), { from, peer, generation });
      } catch (error) {
        this.#refused(from, AppError.from(error).message);
      }
    });
  }

  #connect(
    transport: Duplex,
    { client, count }: Origin,
    security: Pick<RpcConnectionDependencies, 'tls' | 'peer' | 'binding' | 'localAddress'> & {
      readonly router?: Router;
    },
  ): RpcConnection {
    const { handshakeTimeoutMs, maxRunningCalls, messages, yamux } = this.#options;
    const { tls: _store, join: _join, ...parts } = this.#dependencies;
    const limits = security.router
      ? { maxRunningCalls: maxJoinCalls, messages: joinMessages }
      : { maxRunningCalls, messages };
    return new RpcConnection(
      { handshakeTimeoutMs: handshakeTimeoutMs || noHandshakeLimitMs, ...limits, yamux },
      {
        ...parts,
        ...security,
        nodes: security.router ? undefined : parts.nodes,
        transport,
        remoteAddress: client,
        tasks: this.#tasks,
        numbers: this.#numbers,
        claimStreaming: () => {
          if (!this.#streamingAllowed(count)) return false;
          count.streaming += 1;
          transport.once('close', () => {
            count.streaming -= 1;
          });
          return true;
        },
      },
    );
  }

  /** Tracks a connection until it closes, so that it can be drained or closed when its certificate is revoked. */
  #track(
    transport: Duplex,
    connection: RpcConnection,
    of: { readonly from: Origin; readonly peer: PeerIdentity | undefined; readonly generation: number },
  ): () => void {
    this.#connections.add(connection);
    const open = this.#front?.store.sessions.track({
      peer: of.peer,
      encrypted: of.peer !== undefined,
      generation: of.generation,
      kind: 'rpc',
      remote: of.from.client,
      drain: () => connection.drain(),
      destroy: () => connection.destroy(),
    });
    const forget = (): void => {
      this.#connections.delete(connection);
      open?.end();
    };
    transport.once('close', forget);
    return forget;
  }

  #streamingAllowed(count: ClientCount): boolean {
    const { maxConnectionsPerClient } = this.#options;
    return maxConnectionsPerClient === 0 || count.streaming < maxConnectionsPerClient - reservedConnections;
  }
}

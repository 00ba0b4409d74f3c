// SPDX-License-Identifier: MPL-2.0
// The ingress's connections to one service instance.

import { createHash } from 'node:crypto';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type SecureContext,
} from 'node:tls';
import type { IngressBackend } from '@serai/api';
import { AppError, type Clock, secureContextTrusting } from '#base';
import { failWhenPeerDies, MeshDialer } from '#mesh';
import type { IngressProxyConfig } from './config.ts';
import { ErrorRate } from './error-rate.ts';
import { explainTlsFailure } from './failures.ts';
import { type ConnectionPool, Http1Connection } from './http1-connection.ts';
import { maxIngressHeaderBytes } from './response-parser.ts';

/** Timeout in milliseconds for the ingress to connect to a backend. After it, the next backend is tried. */
const backendConnectTimeoutMs = 2_000;
/** Timeout in milliseconds after which the ingress closes an idle connection to a backend, before most servers would. */
const backendIdleTimeoutMs = 1_500;
/** Time in milliseconds after a failed connection at which the ingress tries a backend again without a request. */
const recheckMs = 5_000;
/** Maximum number of idle connections that the ingress keeps to one backend. More are closed. */
const maxIdleBackendConnections = 128;
/**
 * Maximum number of fields in an HTTP/2 header block. Each counts as at least 32 bytes, so only the size limit applies.
 * Node's default of 128 is too low, because browsers send each cookie as its own field.
 */
export const maxIngressHeaderFields = maxIngressHeaderBytes / 32;

/** The failure of a connection to an ingress backend, before anything was sent. */
export class ConnectFailure extends Error {}

/** The clock and mesh credential with which the ingress connects to backends. */
export interface BackendDependencies {
  readonly clock: Clock;
  readonly mesh: () => { readonly context: SecureContext | undefined; readonly trustDomain: string };
  readonly agentTls: () => IngressProxyConfig['agentTls'];
  /** Called when the last request to a retired backend has finished. */
  readonly onDrained: (backend: Backend) => void;
}

interface PooledSession {
  readonly connected: Promise<ClientHttp2Session>;
  session?: ClientHttp2Session;
  socket?: Socket;
  streams: number;
  /** When the first request since the last received data was sent, and the bytes received until then. */
  waiting?: { readonly sinceMs: number; readonly bytesRead: number };
}

/** The stream limit that is assumed until a backend has sent its own (RFC 9113 6.5.2 recommends at least this). */
const assumedStreams = 100;

const hasRoom = ({ session, streams }: PooledSession): boolean =>
  !session?.closed &&
  !session?.destroyed &&
  streams < (session?.remoteSettings?.maxConcurrentStreams ?? assumedStreams);

const bytesReadBy = ({ socket }: PooledSession): number => socket?.bytesRead ?? 0;

/**
 * Whether nothing has arrived since a request for as long as connecting may take. The backend is slow or unreachable,
 * and a new connection shows which. Pings would too, but gRPC servers close connections that send many.
 */
const isSilent = (pooled: PooledSession, nowMs: number): boolean =>
  pooled.waiting?.bytesRead === bytesReadBy(pooled) &&
  nowMs - pooled.waiting.sinceMs > backendConnectTimeoutMs;

/** One service instance behind the ingress, with its pooled connections and requests in flight. */
export class Backend implements ConnectionPool {
  readonly target: IngressBackend;
  readonly errorRate = new ErrorRate();
  readonly #deps: BackendDependencies;
  /** The one that has been idle longest is first. */
  readonly #idle: Http1Connection[] = [];
  #id: string | undefined;
  #roots: SecureContext | undefined;
  readonly #sessions = new Set<PooledSession>();
  #active = 0;
  #isRetired = false;
  /** When a connection last failed, on the monotonic clock. */
  failedMs = Number.NEGATIVE_INFINITY;
  /** Why the last connection failed, or '' if it didn't. */
  failure = '';
  #probedMs = Number.NEGATIVE_INFINITY;
  #isProbing = false;

  constructor(target: IngressBackend, dependencies: BackendDependencies) {
    this.target = target;
    this.#deps = dependencies;
  }

  /** Identifies the instance in a cookie, without revealing its address. */
  get id(): string {
    const { AllocID, Address, Port } = this.target;
    this.#id ??= createHash('sha256').update(`${AllocID} ${Address} ${Port}`).digest('hex').slice(0, 16);
    return this.#id;
  }

  /** Counts a request in flight. */
  acquire(): void {
    this.#active += 1;
  }

  release(): void {
    this.#active -= 1;
    if (this.#isRetired && this.#active === 0) this.#close();
  }

  /** Closes the pooled connections once the requests in flight have finished. Returns whether there are any. */
  retire(): boolean {
    this.#isRetired = true;
    if (this.#active === 0) this.#close();
    return this.#active > 0;
  }

  /** Opens a new connection. The caller must listen for its errors. @throws ConnectFailure */
  async connect(): Promise<Socket> {
    try {
      const { Mesh, Protocol } = this.target;
      const socket = await (Mesh ? this.#connectMesh(Mesh) : this.#connectDirectly());
      const ready = Protocol === 'https' ? await this.#secure(socket) : socket;
      this.failure = '';
      return ready;
    } catch (error) {
      this.failedMs = this.#deps.clock.monotonicMs();
      // Node's error for a name with several addresses has no message.
      this.failure = this.explain(error) || 'none of its addresses accepts connections';
      throw new ConnectFailure(this.failure);
    }
  }

  /** Returns why a connection to it failed. The advice about TLS doesn't fit the mesh or an agent's web UI. */
  explain(error: unknown): string {
    if ((error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL')
      return 'the ingress node has no free local port or address for this instance (EADDRNOTAVAIL): run more instances, or widen net.ipv4.ip_local_port_range';
    return this.target.TLS ? explainTlsFailure(error) : AppError.from(error).message;
  }

  /** Connects again some time after a failure, so that a recovery is noticed on a site without visitors. */
  recheck(): void {
    if (this.failure !== '') this.probe();
  }

  /** Connects without a request, unless that was tried or a connection failed within the last few seconds. */
  probe(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (this.#isProbing || nowMs - Math.max(this.failedMs, this.#probedMs) < recheckMs) return;
    this.#probedMs = nowMs;
    this.#isProbing = true;
    void this.connect()
      .then((socket) => socket.on('error', () => {}).destroy())
      .catch(() => {})
      .finally(() => {
        this.#isProbing = false;
      });
  }

  /** Whether `recheck` and `closeIdle` have nothing to do. */
  get isAtRest(): boolean {
    return this.failure === '' && this.#idle.length === 0;
  }

  /** Takes an idle HTTP/1.1 connection from the pool, if there is one. */
  idleConnection(): Http1Connection | undefined {
    this.closeIdle();
    return this.#idle.pop();
  }

  /** Opens an HTTP/1.1 connection, which joins the pool after its request. @throws ConnectFailure */
  async newConnection(): Promise<Http1Connection> {
    return new Http1Connection(await this.connect(), this);
  }

  put(connection: Http1Connection): void {
    connection.idleSinceMs = this.#deps.clock.monotonicMs();
    if (this.#isRetired || this.#idle.length >= maxIdleBackendConnections) connection.destroy();
    else this.#idle.push(connection);
  }

  remove(connection: Http1Connection): void {
    const at = this.#idle.indexOf(connection);
    if (at >= 0) this.#idle.splice(at, 1);
  }

  /** Closes the HTTP/1.1 connections that have been idle for too long. */
  closeIdle(): void {
    if (this.#idle.length === 0) return;
    const sinceMs = this.#deps.clock.monotonicMs() - backendIdleTimeoutMs;
    while ((this.#idle[0]?.idleSinceMs ?? sinceMs) < sinceMs) this.#idle.shift()?.destroy();
  }

  /**
   * Reserves a stream on an HTTP/2 session, and opens another session if all have reached the backend's stream limit. The
   * caller must call `release` when its stream is over. @throws ConnectFailure
   */
  async session(): Promise<{ readonly session: ClientHttp2Session; readonly release: () => void }> {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const each of this.#sessions) if (isSilent(each, nowMs)) this.#dropSession(each);
    const pooled = [...this.#sessions].find(hasRoom) ?? this.#newSession();
    pooled.streams += 1;
    const session = await pooled.connected;
    const bytesRead = bytesReadBy(pooled);
    if (pooled.waiting?.bytesRead !== bytesRead) pooled.waiting = { sinceMs: nowMs, bytesRead };
    const release = (): void => {
      pooled.streams -= 1;
      const isSpare = this.#sessions.size > 1 || !this.#sessions.has(pooled);
      if (pooled.streams === 0 && isSpare) this.#dropSession(pooled);
    };
    return { session, release };
  }

  /** Takes a session out of the pool, and closes it if it has no streams. */
  #dropSession(pooled: PooledSession): void {
    this.#sessions.delete(pooled);
    if (pooled.streams === 0) pooled.session?.close();
  }

  #newSession(): PooledSession {
    const forget = (): void => void this.#sessions.delete(pooled);
    const connected = this.connect().then((socket) => {
      const settings = { enablePush: false, maxHeaderListSize: maxIngressHeaderBytes };
      const session = connectHttp2('http://backend', {
        createConnection: () => socket,
        settings,
        maxHeaderListPairs: maxIngressHeaderFields,
      });
      pooled.session = session;
      pooled.socket = socket;
      return session.on('error', () => session.destroy()).on('close', forget);
    });
    connected.catch(forget);
    const pooled: PooledSession = { connected, streams: 0 };
    this.#sessions.add(pooled);
    return pooled;
  }

  #connectDirectly(): Promise<Socket> {
    const socket = connect({ host: this.target.Address, port: this.target.Port });
    return this.#until(failWhenPeerDies(socket.setNoDelay(true), this.#deps.clock), 'connect');
  }

  #secure(socket: Socket): Promise<Socket> {
    try {
      return this.#until(
        connectTls({ socket, host: this.target.Address, ...this.#tlsOptions() }),
        'secureConnect',
      );
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  #tlsOptions(): ConnectionOptions {
    const { TLS } = this.target;
    if (!TLS) return { ...this.#deps.agentTls() };
    this.#roots ??= TLS.Verify ? secureContextTrusting([TLS.RootsPEM]) : createSecureContext();
    return {
      secureContext: this.#roots,
      rejectUnauthorized: TLS.Verify,
      ...(TLS.ServerName !== '' && { servername: TLS.ServerName }),
    };
  }

  #until(socket: Socket, event: 'connect' | 'secureConnect'): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const timer = this.#deps.clock.after(backendConnectTimeoutMs, () =>
        socket.destroy(new Error('the connection timed out')),
      );
      socket.on('error', (error) => {
        timer.cancel();
        reject(error);
      });
      socket.once(event, () => {
        timer.cancel();
        resolve(socket);
      });
    });
  }

  /** The ingress does its own balancing and retries, so the dialer gets one endpoint and one attempt. */
  async #connectMesh({ Service, Sidecar }: NonNullable<IngressBackend['Mesh']>): Promise<Socket> {
    const endpoints = [
      { Address: this.target.Address, Port: this.target.Port, Weight: 1, Confirms: Sidecar },
    ];
    let attempts = 0;
    const dialer = new MeshDialer(Service, () => ({ ...this.#deps.mesh(), endpoints }), this.#deps.clock);
    const { secure: socket } = await dialer.dial(() => attempts++ === 0);
    socket.allowHalfOpen = false;
    return socket;
  }

  #close(): void {
    for (const connection of this.#idle.splice(0)) connection.destroy();
    for (const { connected } of this.#sessions) connected.then((session) => session.close()).catch(() => {});
    this.#deps.onDrained(this);
  }
}

// SPDX-License-Identifier: MPL-2.0
// The ingress's connections to one service instance.

import { Agent, type ClientRequest, request } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import type { IngressBackend } from '@serai/api';
import { AppError, type Clock } from '#base';
import { MeshDialer } from '#mesh';
import type { IngressProxyConfig } from './config.ts';

/** Timeout in milliseconds for the ingress to connect to a backend. After it, the next backend is tried. */
const backendConnectTimeoutMs = 2_000;
/** Timeout in milliseconds after which the ingress closes an idle connection to a backend, before most servers would. */
const backendIdleTimeoutMs = 1_500;
/** Maximum number of idle connections that the ingress keeps to one backend. More are closed. */
const maxIdleBackendConnections = 128;
/** Maximum size in bytes of the headers of a request or response through the ingress. Larger ones get 431 or 502, or an HTTP/2 stream error. */
export const maxIngressHeaderBytes = 32 * 1024;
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
export class Backend {
  readonly target: IngressBackend;
  readonly #deps: BackendDependencies;
  #agent: Agent | undefined;
  readonly #sessions = new Set<PooledSession>();
  #active = 0;
  #isRetired = false;
  /** When a connection last failed, on the monotonic clock. */
  failedMs = Number.NEGATIVE_INFINITY;

  constructor(target: IngressBackend, dependencies: BackendDependencies) {
    this.target = target;
    this.#deps = dependencies;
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
      return await (this.target.Mesh ? this.#connectMesh(this.target.Mesh) : this.#connectDirectly());
    } catch (error) {
      this.failedMs = this.#deps.clock.monotonicMs();
      throw new ConnectFailure(AppError.from(error).message);
    }
  }

  /** Starts an HTTP/1.1 request. It emits `socket` once it is connected, or fails with a ConnectFailure. */
  request(method: string, path: string, headers: readonly string[]): ClientRequest {
    this.#agent ??= this.#newAgent();
    return request({
      agent: this.#agent,
      method,
      path,
      headers,
      setHost: false,
      maxHeaderSize: maxIngressHeaderBytes,
    });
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

  #newAgent(): Agent {
    const agent = new Agent({
      keepAlive: true,
      maxFreeSockets: maxIdleBackendConnections,
      timeout: backendIdleTimeoutMs,
    });
    // All connections go to one address.
    agent.getName = () => 'backend';
    agent.createConnection = (_, done) => {
      this.connect().then(
        (socket) => done?.(null, socket),
        (error: Error) => (done as (error: Error) => void)(error),
      );
      return undefined;
    };
    return agent;
  }

  #connectDirectly(): Promise<Socket> {
    const { Address: host, Port: port } = this.target;
    const isAgent = this.target.Protocol === 'https';
    const socket: Socket = isAgent
      ? connectTls({ host, port, ...this.#deps.agentTls() })
      : connect({ host, port });
    socket.setNoDelay(true).setKeepAlive(true, 30_000);
    return new Promise((resolve, reject) => {
      const timer = this.#deps.clock.after(backendConnectTimeoutMs, () =>
        socket.destroy(new Error('the connection timed out')),
      );
      socket.on('error', (error) => {
        timer.cancel();
        reject(error);
      });
      socket.once(isAgent ? 'secureConnect' : 'connect', () => {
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
    this.#agent?.destroy();
    for (const { connected } of this.#sessions) connected.then((session) => session.close()).catch(() => {});
    this.#deps.onDrained(this);
  }
}

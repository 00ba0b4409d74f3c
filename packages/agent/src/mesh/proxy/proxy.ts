// SPDX-License-Identifier: MPL-2.0
// The node's mesh proxy: one process that is the sidecar of every local allocation.

import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { MeshTraffic } from '@serai/api';
import { AppError, type Clock, Ticker } from '#base';
import type { KeptService, KeptWorkerHost } from '#supervisor';
import { meshInstanceKey, splitMeshKey } from '../identity.ts';
import { allowsSource } from '../intentions.ts';
import type { MeshProxyConfig, ProxyListener } from './config.ts';
import { ConnectionTable } from './connections.ts';
import { meshSecureContext } from './dial.ts';
import { exposedServer } from './exposed.ts';
import { inboundServer } from './inbound.ts';
import type { ListenerContext, ListenerServer } from './listener-context.ts';
import { upstreamServer } from './upstream.ts';

/** Interval in milliseconds at which the mesh proxy reports its traffic to the agent. */
const reportMs = 1_000;
/** Time in milliseconds after which the mesh connections of a stopped allocation are closed, unless they still have data to deliver. */
export const meshFlushMs = 5_000;
/** Maximum time in milliseconds for a mesh connection to deliver what a stopped allocation has sent. Then it is reset. */
export const maxMeshFlushMs = 300_000;
const backlog = 4_096;

/** What a mesh proxy reports: its traffic since the last report, and its open connections. */
export type MeshProxyReport = readonly MeshTraffic[];

interface Listening extends ListenerServer {
  readonly listener: ProxyListener;
  readonly sockets: Set<Socket>;
}

/** Serves the sidecars of a node's allocations, and applies changes without touching the connections that they don't concern. */
export class MeshProxy implements KeptService<MeshProxyConfig> {
  readonly #host: KeptWorkerHost<MeshProxyReport>;
  readonly #context: ListenerContext;
  readonly #reports: Ticker;
  /** By the listener's configuration as JSON. */
  readonly #listening = new Map<string, Listening>();
  readonly #tlsContexts = new Map<string, SecureContext>();
  #config: MeshProxyConfig = {
    trustDomain: '',
    rootsPem: '',
    generation: 0,
    listeners: [],
    certificates: {},
    sources: {},
    endpoints: {},
  };
  #isDraining = false;

  constructor(host: KeptWorkerHost<MeshProxyReport>, clock: Clock) {
    this.#host = host;
    const connections = new ConnectionTable(clock, () => this.#reports.wake());
    this.#context = { clock, connections, config: () => this.#config, openSocket: host.openSocket };
    this.#reports = new Ticker(clock, reportMs, () => connections.report(host.report));
  }

  /** Returns what failed, by allocation ID. */
  apply(config: MeshProxyConfig): Record<string, string> {
    const before = this.#config;
    this.#config = config;
    for (const identity of this.#tlsContexts.keys())
      if (
        before.rootsPem !== config.rootsPem ||
        before.certificates[identity]?.cert !== config.certificates[identity]?.cert
      )
        this.#tlsContexts.delete(identity);
    const wanted = new Map(config.listeners.map((listener) => [JSON.stringify(listener), listener]));
    for (const [key, listening] of this.#listening) if (!wanted.has(key)) this.#remove(key, listening);
    this.#closeRevoked(before.generation !== config.generation);
    const problems: Record<string, string> = {};
    for (const [key, listener] of wanted) {
      try {
        if (!this.#listening.has(key) && !this.#isDraining) this.#listen(key, listener);
        this.#listening.get(key)?.update?.();
      } catch (error) {
        const what =
          listener.kind === 'upstream'
            ? `upstream ${listener.destination}`
            : `the ${listener.kind} port of ${listener.identity}`;
        problems[listener.allocId] = `can't listen for ${what}: ${AppError.from(error).message}`;
      }
    }
    return problems;
  }

  async drain(): Promise<void> {
    const { connections, clock } = this.#context;
    this.#isDraining = true;
    for (const { server } of this.#listening.values()) server.close();
    while (connections.size > 0) await clock.sleep(reportMs / 10);
    // The other half of a connection may still be delivering.
    for (let i = 0; i < 50 && [...connections.open].length > 0; i++) await clock.sleep(meshFlushMs / 50);
    this.#reports.cancel();
    connections.report(this.#host.report);
  }

  #listen(key: string, listener: ProxyListener): void {
    const fd = this.#host.openSocket(listener.socket);
    const made = this.#serverFor(listener);
    const sockets = new Set<Socket>();
    // A failed accept, as for lack of descriptors, costs only that connection.
    made.server.on('error', () => {});
    made.server.on('connection', (socket: Socket) =>
      sockets.add(socket.once('close', () => sockets.delete(socket))),
    );
    made.server.listen({ fd }, backlog);
    this.#listening.set(key, { ...made, listener, sockets });
  }

  #serverFor(listener: ProxyListener): ListenerServer {
    if (listener.kind === 'inbound') return inboundServer(this.#context, listener);
    if (listener.kind === 'exposed') return exposedServer(this.#context, listener);
    return upstreamServer(this.#context, listener, () => this.#tlsContext(listener.identity));
  }

  #tlsContext(identity: string): SecureContext | undefined {
    const own = this.#config.certificates[identity];
    if (own && !this.#tlsContexts.has(identity))
      this.#tlsContexts.set(identity, meshSecureContext(this.#config.rootsPem, own));
    return this.#tlsContexts.get(identity);
  }

  /**
   * Closes a listener, and its connections once they have delivered what the application sent. Open sockets would keep
   * the allocation's network namespace alive.
   */
  #remove(key: string, { server, listener, sockets }: Listening): void {
    const { connections, clock } = this.#context;
    this.#listening.delete(key);
    server.close();
    const deadlineMs = clock.monotonicMs() + maxMeshFlushMs;
    const closeUnlessSending = (wasSending: boolean): void => {
      const own = [...connections.open].filter((connection) => connection.listener === listener);
      const isSending = own.some(({ secure }) => secure.writableLength > 0);
      // The write buffer is also empty for a moment between two reads, so one check does not prove the end.
      if ((isSending || wasSending) && clock.monotonicMs() < deadlineMs) {
        clock.after(meshFlushMs, () => closeUnlessSending(isSending), { unref: true });
        return;
      }
      for (const connection of own) connections.cut(connection);
      for (const socket of sockets) socket.destroy();
    };
    clock.after(meshFlushMs, () => closeUnlessSending(false), { unref: true });
  }

  #closeRevoked(all: boolean): void {
    const { connections } = this.#context;
    const active = new Set([...this.#listening.values()].map(({ listener }) => meshInstanceKey(listener)));
    for (const connection of connections.open) {
      const { listener, peer, secure } = connection;
      // The connections of a stopped allocation are closed after they have been flushed.
      const sources =
        listener.kind === 'inbound' &&
        active.has(meshInstanceKey(listener)) &&
        (this.#config.sources[meshInstanceKey(listener)] ?? {});
      if (all) connections.cut(connection);
      else if (sources && !secure.destroyed && !allowsSource(sources, splitMeshKey(peer))) {
        const reason = 'an open connection was closed, because the intentions no longer allow it';
        connections.refuse(connection, { kind: 'Denied', reason, address: secure.remoteAddress });
        connections.cut(connection);
      }
    }
  }
}

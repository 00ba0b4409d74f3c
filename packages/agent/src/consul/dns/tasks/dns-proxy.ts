// SPDX-License-Identifier: MPL-2.0
// The listeners of the DNS proxy for tasks. It runs in its own process, so that tasks keep resolving names while the agent
// is down. A task is identified by the socket at which its query arrives, or on a shared socket by its source address.

import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { createServer, type Server, type Socket } from 'node:net';
import { AppError, type Logger } from '#base';
import { serveConnection } from '../tcp-connection.ts';
import type { DnsProxyConfig, DnsProxyReply, DnsProxyTask } from './protocol.ts';
import { ProxyQueries, type ProxyQueryDependencies } from './proxy-queries.ts';
import { hasSlot } from './shared-limits.ts';

/** Maximum number of open DNS connections over TCP from the tasks of one namespace on a node, besides a reserve. Further ones are closed. */
export const maxTaskDnsConnections = 64;
/** Maximum number of DNS queries from one unknown address that wait for a starting container's address. Further ones are dropped. */
const maxEarlyQueries = 16;
/** Maximum number of unknown addresses whose DNS queries wait for a starting container's address. The oldest is dropped. */
const maxEarlySources = 256;
/** Maximum number of bytes of DNS responses to tasks that wait to be sent on one socket. Beyond it, queries are dropped. */
const maxUnsentResponseBytes = 1024 * 1024;
const sharedBufferBytes = 4 * 1024 * 1024;

/**
 * The bound sockets, logger, clock and upstream resolvers of the DNS proxy, the separate process that answers the DNS
 * queries of a node's tasks.
 */
export interface DnsProxyDependencies extends ProxyQueryDependencies {
  readonly log: Logger;
  /** Returns the descriptor of a bound socket. @throws AppError */
  readonly openSocket: (name: string) => number;
}

interface Listener {
  readonly udp: UdpSocket;
  readonly tcp: Server;
  /** The task that has the sockets to itself, or else the tasks by source address. */
  owner: DnsProxyTask | undefined;
  bySource: ReadonlyMap<string | undefined, DnsProxyTask>;
  /** A container's address is known only after it has started, and may have sent queries. */
  early: Map<string, (readonly [Buffer, RemoteInfo])[]>;
}

/** Serves the DNS queries of a node's tasks over UDP and TCP. */
export class DnsProxy {
  readonly #deps: DnsProxyDependencies;
  readonly #queries: ProxyQueries;
  /** By the name of the UDP socket. */
  readonly #listeners = new Map<string, Listener>();
  readonly #connections = new Map<Socket, DnsProxyTask>();

  constructor(dependencies: DnsProxyDependencies) {
    this.#deps = dependencies;
    this.#queries = new ProxyQueries(dependencies);
  }

  /** Applies a complete configuration, and returns why sockets could not be opened, by the name of the UDP socket. */
  apply(config: DnsProxyConfig): Readonly<Record<string, string>> {
    this.#queries.configure(config);
    const wanted = Map.groupBy(config.tasks, ({ udp }) => udp);
    for (const [name, { udp, tcp }] of this.#listeners) {
      if (wanted.has(name)) continue;
      udp.close();
      tcp.close();
      this.#listeners.delete(name);
    }
    const ids = new Set(config.tasks.map(({ id }) => id));
    for (const [socket, { id }] of this.#connections) if (!ids.has(id)) socket.destroy();
    const problems: Record<string, string> = {};
    for (const [name, tasks] of wanted) {
      try {
        this.#assign(this.#listeners.get(name) ?? this.#listen(tasks[0] as DnsProxyTask), tasks);
      } catch (error) {
        problems[name] = AppError.from(error).message;
      }
    }
    return problems;
  }

  /** Takes the agent's response to a query. */
  receive(reply: DnsProxyReply): void {
    this.#queries.receive(reply);
  }

  #assign(listener: Listener, tasks: readonly DnsProxyTask[]): void {
    listener.owner = tasks.find(({ source }) => source === undefined);
    listener.bySource = new Map(tasks.map((task) => [task.source, task]));
    const early = [...listener.early.values()].flat();
    listener.early = new Map();
    for (const [packet, from] of early) this.#onPacket(listener, packet, from);
  }

  #listen(task: DnsProxyTask): Listener {
    const { openSocket, log } = this.#deps;
    const onError = (error: Error): void => log.warn('a DNS socket failed', { error: error.message });
    const tcp = createServer()
      .on('error', onError)
      .listen({ fd: openSocket(task.tcp) });
    try {
      const fd = openSocket(task.udp);
      const buffer = task.source === undefined ? {} : { recvBufferSize: sharedBufferBytes };
      const udp = createSocket({ type: 'udp4', ...buffer }).on('error', onError);
      const listener: Listener = { udp, tcp, owner: undefined, bySource: new Map(), early: new Map() };
      udp.on('message', (packet, from) => this.#onPacket(listener, packet, from)).bind({ fd });
      tcp.on('connection', (socket) => this.#onConnection(listener, socket));
      this.#listeners.set(task.udp, listener);
      return listener;
    } catch (error) {
      tcp.close();
      throw error;
    }
  }

  #onPacket(listener: Listener, packet: Buffer, from: RemoteInfo): void {
    const task = listener.owner ?? listener.bySource.get(from.address);
    if (!task) {
      if (listener.bySource.has('')) holdEarly(listener, packet, from);
      return;
    }
    if (listener.udp.getSendQueueSize() > maxUnsentResponseBytes) return;
    this.#queries
      .respond(task, packet, 'udp')
      .then((response) => {
        if (response && this.#listeners.get(task.udp) === listener)
          listener.udp.send(response, from.port, from.address, () => {});
      })
      .catch((error: unknown) => this.#deps.log.error('failed to answer a DNS query', { error }));
  }

  #onConnection(listener: Listener, socket: Socket): void {
    const task = listener.owner ?? listener.bySource.get(socket.remoteAddress);
    const open = [...this.#connections.values()].filter(({ namespace }) => namespace === task?.namespace);
    const own = open.filter(({ id }) => id === task?.id);
    if (!task || !hasSlot(maxTaskDnsConnections, { task: own.length, namespace: open.length })) {
      socket.destroy();
      return;
    }
    this.#connections.set(socket, task);
    socket.on('close', () => this.#connections.delete(socket));
    serveConnection(socket, {
      ...this.#deps,
      respond: (packet) => this.#queries.respond(task, packet, 'tcp'),
    });
  }
}

function holdEarly({ early }: Listener, packet: Buffer, from: RemoteInfo): void {
  const held = early.get(from.address) ?? [];
  if (held.length < maxEarlyQueries && packet.length <= 512) held.push([packet, from]);
  early.set(from.address, held);
  const [oldest = ''] = early.keys();
  if (early.size > maxEarlySources) early.delete(oldest);
}

// SPDX-License-Identifier: MPL-2.0
// The DNS server's UDP and TCP listeners.

import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { AppError, type Startable } from '#base';
import { AddressSockets } from './address-sockets.ts';
import { DnsResponder, type ResponderDependencies, type ResponderOptions } from './respond.ts';
import { serveConnection } from './tcp-connection.ts';

/** An address on which the DNS server listens for both UDP and TCP. */
export interface DnsListener {
  readonly host: string;
  readonly port: number;
}

/** The listen addresses and reloadable settings of the Consul-compatible DNS server. */
export interface DnsServerOptions extends ResponderOptions {
  readonly listeners: readonly DnsListener[];
}

/** Maximum number of open TCP connections to the DNS server. Further ones are closed immediately. */
export const maxDnsConnections = 500;
/** Maximum number of UDP DNS queries waiting for the catalog or a recursor. Further ones are dropped. */
export const maxPendingQueries = 5_000;
/** Maximum number of bytes of UDP DNS responses waiting to be sent. Beyond it, queries are dropped. */
const maxUnsentBytes = 4 * 1024 * 1024;
/** The size in bytes of the UDP socket's receive buffer. */
const receiveBufferBytes = 4 * 1024 * 1024;

type Lookup = NonNullable<
  Parameters<typeof createSocket>[0] extends infer O ? (O extends { lookup?: infer L } ? L : never) : never
>;

/** Skips name resolution when sending, since responses always go to IP addresses. */
const noLookup = ((
  host: string,
  _options: unknown,
  done: (error: null, address: string, family: number) => void,
) => done(null, host, isIPv6(host) ? 6 : 4)) as unknown as Lookup;

/** The Consul-compatible DNS server, which serves the catalog over UDP and TCP. */
export class DnsServer implements Startable {
  readonly #options: DnsServerOptions;
  readonly #deps: ResponderDependencies;
  readonly #responder: DnsResponder;
  readonly #udp = new Set<UdpSocket>();
  readonly #byAddress: AddressSockets[] = [];
  readonly #tcp = new Set<Server>();
  readonly #connections = new Set<Socket>();
  #waiting = 0;

  constructor(options: DnsServerOptions, dependencies: ResponderDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#responder = new DnsResponder(options, dependencies);
  }

  async start(): Promise<void> {
    for (const listener of this.#options.listeners) await this.#listen(listener);
  }

  async stop(): Promise<void> {
    const sockets = [...this.#udp];
    this.#udp.clear();
    for (const each of this.#byAddress.splice(0)) each.close();
    for (const connection of this.#connections) connection.destroy();
    await Promise.all([
      ...sockets.map((socket) => new Promise<void>((resolve) => socket.close(resolve))),
      ...[...this.#tcp].map((server) => new Promise<void>((resolve) => server.close(() => resolve()))),
    ]);
    await this.#responder.stop();
  }

  /** Applies new settings. The listen addresses do not change. */
  configure(options: ResponderOptions): void {
    this.#responder.configure(options);
  }

  /** The bound addresses. */
  get addresses(): readonly DnsListener[] {
    return [...this.#udp].map((socket) => {
      const { address, port } = socket.address();
      return { host: address, port };
    });
  }

  /** The same port for both; with port 0 the system chooses that of UDP. */
  async #listen({ host, port }: DnsListener, retries = 10): Promise<void> {
    const socketOptions = { lookup: noLookup, recvBufferSize: receiveBufferBytes };
    const reusePort = AddressSockets.areNeeded(host);
    const udp = createSocket({ ...socketOptions, type: isIPv6(host) ? 'udp6' : 'udp4', reusePort });
    const tcp = createServer((socket) => this.#onConnection(socket));
    tcp.maxConnections = maxDnsConnections;
    try {
      await new Promise<void>((resolve, reject) => {
        udp.once('error', reject);
        udp.bind(port, host, resolve);
      });
      await new Promise<void>((resolve, reject) => {
        tcp.once('error', reject);
        tcp.listen(udp.address().port, host, resolve);
      });
    } catch (error) {
      udp.close();
      // A port that is free for UDP may be in use for TCP.
      if (port === 0 && retries > 0) return await this.#listen({ host, port }, retries - 1);
      throw listenFailure(error, { host, port });
    }
    udp.removeAllListeners('error');
    udp.on('error', (error) => this.#deps.log.warn('DNS over UDP failed', { error: error.message }));
    tcp.removeAllListeners('error');
    tcp.on('error', (error) => this.#deps.log.warn('DNS over TCP failed', { error: error.message }));
    udp.on('message', (packet, from) => this.#onPacket(udp, packet, from));
    this.#udp.add(udp);
    this.#tcp.add(tcp);
    if (!reusePort) return;
    const byAddress = new AddressSockets(
      { host, port: udp.address().port },
      {
        ...this.#deps,
        socketOptions,
        onPacket: (socket, packet, from) => this.#onPacket(socket, packet, from),
      },
    );
    this.#byAddress.push(byAddress);
    byAddress.rescan();
    udp.on('message', () => byAddress.rescan());
  }

  #onPacket(socket: UdpSocket, packet: Buffer, from: RemoteInfo): void {
    if (socket.getSendQueueSize() > maxUnsentBytes) return;
    const known = this.#responder.recall(packet, from.address);
    if (known) {
      socket.send(known, from.port, from.address);
      return;
    }
    if (this.#waiting >= maxPendingQueries) return;
    this.#waiting += 1;
    void this.#responder
      .respond(packet, 'udp', from.address)
      .then((answer) => {
        // A socket that was closed meanwhile has no handle.
        const isOpen = this.#udp.has(socket) || this.#byAddress.some((each) => each.has(socket));
        if (answer && isOpen) socket.send(answer, from.port, from.address, () => {});
      })
      .catch((error: unknown) => this.#deps.log.error('failed to answer a DNS query', { error }))
      .finally(() => {
        this.#waiting -= 1;
      });
  }

  #onConnection(socket: Socket): void {
    const from = socket.remoteAddress ?? '';
    const { clock, log } = this.#deps;
    this.#connections.add(socket);
    socket.on('close', () => this.#connections.delete(socket));
    serveConnection(socket, {
      respond: (packet) => this.#responder.respond(packet, 'tcp', from),
      clock,
      log,
    });
  }
}

function listenFailure(error: unknown, { host, port }: DnsListener): AppError {
  const { code, message } = error as NodeJS.ErrnoException;
  const reason =
    code === 'EADDRINUSE'
      ? 'the port is in use: choose another with catalog { ports { dns = … } }, or -1 to disable DNS'
      : code === 'EACCES'
        ? 'ports below 1024 need root or CAP_NET_BIND_SERVICE'
        : message;
  return new AppError('unavailable', `DNS cannot listen on ${host} port ${port}: ${reason}`, {
    cause: error,
  });
}

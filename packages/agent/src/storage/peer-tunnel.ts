// SPDX-License-Identifier: MPL-2.0
// Tunnels a region's etcd peer traffic over connections between the agents, for user-provided certificates that name
// roles rather than addresses. Both ends accept only the region's servers.

import { closeSync, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { AppError, type Clock, type Logger, splitHostPort } from '#base';
import { etcdPeerSocket, type TunneledPeers } from '#engine';
import { hasRole, type PeerIdentity, TlsAcceptor, type TlsStore, tlsConnect } from '#pki';

/**
 * Timeout in milliseconds for connecting to another server to carry etcd peer traffic, including the TLS handshake.
 * After it, the connection is closed.
 */
const dialTimeoutMs = 5_000;
/** Idle timeout in milliseconds of a tunneled etcd peer connection. Members send something every second or two. */
const tunnelIdleMs = 10_000;
/** Maximum number of concurrent etcd peer connections carried to other servers. Further ones are closed immediately. */
const maxTunnelConnections = 256;

interface Listening {
  readonly server: Server;
  readonly at: string;
}

/** Tunnels etcd peer traffic between local Unix sockets and mutual TLS connections to the region's other servers. */
export class EtcdPeerTunnel {
  readonly #region: string;
  readonly #tls: TlsStore;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #acceptor: TlsAcceptor;
  readonly #routes = new Map<string, Server>();
  readonly #open = new Set<Socket>();
  readonly #stopping = new AbortController();
  #route: TunneledPeers['route'];
  #entrance: Listening | undefined;
  #directoryFd: number | undefined;

  constructor(
    region: string,
    dependencies: { readonly tls: TlsStore; readonly clock: Clock; readonly log: Logger },
  ) {
    this.#region = region;
    this.#clock = dependencies.clock;
    this.#tls = dependencies.tls;
    this.#log = dependencies.log;
    this.#acceptor = new TlsAcceptor(
      { handshakeTimeoutMs: dialTimeoutMs, clientCertificate: () => 'required' },
      { store: dependencies.tls, log: dependencies.log },
    );
  }

  /** Opens and closes listeners to match the given set of peers. */
  async carry({ directory, listenUrl, others, route }: TunneledPeers): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#route = route;
    // Address the directory by descriptor, because socket paths are limited to 107 bytes.
    this.#directoryFd ??= openSync(directory, 'r');
    if (listenUrl !== this.#entrance?.at) {
      await close(this.#entrance?.server);
      this.#entrance = undefined;
      if (listenUrl !== undefined)
        this.#entrance = { server: await this.#listenForPeers(listenUrl), at: listenUrl };
    }
    for (const [address, server] of this.#routes) {
      if (others.includes(address)) continue;
      this.#routes.delete(address);
      await close(server);
    }
    for (const address of others)
      if (!this.#routes.has(address)) this.#routes.set(address, await this.#listenForEtcd(address));
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    for (const socket of this.#open) socket.destroy();
    await Promise.all([this.#entrance?.server, ...this.#routes.values()].map(close));
    if (this.#directoryFd !== undefined) closeSync(this.#directoryFd);
    this.#directoryFd = undefined;
  }

  async #listenForPeers(listenUrl: string): Promise<Server> {
    const { hostname, port } = new URL(listenUrl);
    const server = this.#serve('from a peer', async (raw) => {
      const { socket, peer, generation } = await this.#acceptor.accept(raw);
      this.#admit(socket, { peer, generation });
      this.#join(socket, this.#follow(connect(this.#socketPath(etcdPeerSocket))));
    });
    await listen(server, { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) });
    return server;
  }

  /** Listens on a Unix socket that is named after the peer's address. */
  async #listenForEtcd(address: string): Promise<Server> {
    const server = this.#serve(`to ${address}`, async (socket) => {
      const { host = '', port = 0 } = splitHostPort(this.#route?.(address) ?? address) ?? {};
      const raw = this.#follow(connect({ host, port, noDelay: true }));
      const giveUp = (): void =>
        void raw.destroy(new AppError('timeout', `timed out connecting to ${address}`));
      const late = this.#clock.after(dialTimeoutMs, giveUp, { unref: true });
      const role = { role: 'server', region: this.#region } as const;
      const secure = await connected(raw)
        .then(() => tlsConnect(raw, role, { store: this.#tls }))
        .finally(() => late.cancel());
      this.#admit(secure.socket, secure);
      this.#join(socket, secure.socket);
    });
    const path = this.#socketPath(address);
    // A killed agent leaves the socket file behind.
    await rm(path, { force: true });
    await listen(server, { path });
    return server;
  }

  #serve(way: string, work: (socket: Socket) => Promise<void>): Server {
    const server = createServer({ noDelay: true }, (socket) => {
      work(this.#follow(socket)).catch((error: unknown) => {
        socket.destroy();
        if (this.#stopping.signal.aborted) return;
        this.#log.debug('failed to tunnel an etcd connection', { way, reason: AppError.from(error).message });
      });
    });
    server.maxConnections = maxTunnelConnections;
    return server;
  }

  /** Admits only the region's servers, whatever the RPC settings: a peer can write all state. @throws AppError `denied` */
  #admit(
    socket: Socket,
    { peer, generation }: { readonly peer: PeerIdentity | undefined; readonly generation: number },
  ): void {
    if (!peer || !hasRole(peer, 'server', this.#region)) {
      socket.destroy();
      const names = peer?.names.join(', ') || 'no names';
      this.#log.warn('only servers of this region share its state: connection refused', { names });
      throw new AppError('denied', `the certificate (${names}) is not that of a server of this region`);
    }
    const session = this.#tls.sessions.track({
      peer,
      generation,
      encrypted: true,
      kind: 'state',
      remote: socket.remoteAddress ?? '',
      // It cannot be drained, so it is closed shortly afterward and etcd reconnects.
      drain: () => {},
      destroy: () => socket.destroy(),
    });
    socket.once('close', () => session.end());
    this.#follow(socket);
  }

  #join(a: Socket, b: Socket): void {
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      from.setTimeout(tunnelIdleMs, () => from.destroy());
      from.once('close', () => to.destroySoon());
      if (from.destroyed) to.destroy();
      from.pipe(to);
    }
  }

  #follow(socket: Socket): Socket {
    this.#open.add(socket);
    socket.on('error', () => {});
    socket.once('close', () => this.#open.delete(socket));
    return socket;
  }

  #socketPath(name: string): string {
    return `/proc/self/fd/${this.#directoryFd}/${name}`;
  }
}

function listen(
  server: Server,
  at: { readonly path: string } | { readonly host: string; readonly port: number },
): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(at, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

function connected(socket: Socket): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('connect', resolve);
    socket.once('error', reject);
  });
}

/** Stops listening. Open connections are closed elsewhere. */
async function close(server: Server | undefined): Promise<void> {
  server?.close();
}

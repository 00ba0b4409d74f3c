// SPDX-License-Identifier: MPL-2.0
// The HTTP listeners: accept sockets, pass requests to the pipeline and shut down gracefully.

import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { AppError, peerNameOf, type Startable } from '#base';
import type { HttpDependencies, HttpOptions } from '../dependencies.ts';
import type { HttpApi } from '../dialects/dialect.ts';
import {
  defaultMaxConnectionsPerClient,
  headTimeoutMs,
  keepAliveTimeoutMs,
  maxConnections,
  maxHeaderBytes,
  maxHeaderCount,
  maxPipelinedRequests,
  stopGraceMs,
} from '../limits.ts';
import { wantsWebSocket } from '../websocket/upgrade.ts';
import { ConnectionAcceptor } from './connection-acceptor.ts';
import { Connections } from './connections.ts';
import { Pipeline } from './pipeline.ts';
import { ResponseWriter, stoppingError } from './response-writer.ts';
import { auditRevokedPeer } from './revoked-peer.ts';
import { UiFiles } from './ui-files.ts';

// Serves the pipelined requests of a connection one at a time. node:http starts all that it has read at once, so a
// client that reads nothing could make the agent build and hold thousands of responses.

/** Serializes the pipelined requests of each HTTP connection. */
class RequestQueue {
  /** The first of each list is being served. */
  readonly #queues = new WeakMap<Socket, (() => void)[]>();

  /** Whether a response on the connection is still to be sent. */
  isBusy(socket: Socket): boolean {
    return (this.#queues.get(socket)?.length ?? 0) > 0;
  }

  /** Calls `serve` once all earlier responses on the connection have been sent; never if it closes first. */
  add(socket: Socket, response: ServerResponse, serve: () => void): void {
    const queue = this.#queues.get(socket) ?? [];
    this.#queues.set(socket, queue);
    if (queue.length > maxPipelinedRequests) {
      socket.destroy();
      return;
    }
    const start = (): void => {
      if (!socket.writable) return;
      response.once('close', () => {
        queue.shift();
        // In a later turn, so that other connections are served in between.
        if (queue[0]) setImmediate(queue[0]);
      });
      serve();
    };
    if (queue.push(start) === 1) start();
  }
}

/** Interval in milliseconds between checks for requests whose headers are overdue. */
const lateCheckMs = 1_000;

/** First byte of a TLS record that holds a handshake message. */
const tlsRecord = 0x16;

interface Address {
  readonly host: string;
  readonly port: number;
}

interface ParserError extends NodeJS.ErrnoException {
  readonly rawPacket?: Uint8Array;
}

/** Serves one HTTP API (Nomad's or Consul's) on a set of addresses. */
export class HttpServer implements Startable {
  readonly #options: HttpOptions;
  readonly #dependencies: HttpDependencies;
  readonly #stopping = new AbortController();
  readonly #pipeline: Pipeline;
  readonly #connections: Connections;
  readonly #requests = new RequestQueue();
  readonly #servers: Server[] = [];
  readonly #browserServers: Server[] = [];
  /** Serves connections from task sockets. It does not listen itself. */
  readonly #taskServer: Server;

  /** @param api the routes and dialect to serve */
  constructor(options: HttpOptions, api: HttpApi, dependencies: HttpDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#connections = new Connections(
      options.maxConnectionsPerClient ?? defaultMaxConnectionsPerClient,
      dependencies,
    );
    this.#pipeline = new Pipeline({
      api,
      region: options.region,
      hostNames: options.hostNames ?? [],
      rates: options.rates,
      ui: new UiFiles(options.uiDirectory, options.uiLabel),
      writer: new ResponseWriter(
        { responseHeaders: options.responseHeaders ?? {} },
        { clock: dependencies.clock, dialect: api.dialect },
      ),
      dependencies,
      stopping: this.#stopping.signal,
    });
    this.#taskServer = this.#createServer('tasks');
  }

  /** Serves a connection to a task's API socket. It is plaintext and always requires a token. */
  serveTask(socket: Socket): void {
    if (this.#stopping.signal.aborted) socket.destroy();
    else this.#taskServer.emit('connection', socket);
  }

  async start(): Promise<void> {
    try {
      await this.#listen(this.#options.addresses, { to: this.#servers, browsers: false });
      await this.#listen(this.#options.browserAddresses ?? [], { to: this.#browserServers, browsers: true });
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** The bound addresses, in the order of the options. */
  addresses(): Address[] {
    return this.#servers.map(addressOf);
  }

  /** The bound addresses of the browser ports. */
  browserAddresses(): Address[] {
    return this.#browserServers.map(addressOf);
  }

  /** Stops gracefully: blocking queries return immediately, and writes may finish within the grace period. */
  async stop(): Promise<void> {
    this.#stopping.abort(stoppingError());
    const servers = [...this.#servers, ...this.#browserServers];
    const closed = servers.map((server) => close(server));
    const { clock } = this.#dependencies;
    this.#connections.close();
    const grace = clock.after(stopGraceMs, () => {
      for (const server of servers) server.closeAllConnections();
    });
    await Promise.all(closed);
    grace.cancel();
    this.#servers.length = 0;
    this.#browserServers.length = 0;
  }

  async #listen(
    addresses: readonly Address[],
    { to, browsers }: { readonly to: Server[]; readonly browsers: boolean },
  ): Promise<void> {
    for (const address of addresses) {
      const server = this.#createServer(browsers ? 'browsers' : 'agents');
      await listen(server, address);
      to.push(server);
    }
  }

  #createServer(kind: 'agents' | 'browsers' | 'tasks'): Server {
    const browsers = kind === 'browsers';
    const tasks = kind === 'tasks';
    // They have no address, and so would share one's limit: each has its own at its socket.
    const connections = tasks ? new Connections(0, this.#dependencies) : this.#connections;
    const server = createServer({
      maxHeaderSize: maxHeaderBytes,
      headersTimeout: this.#options.headTimeoutMs ?? headTimeoutMs,
      // Bodies have their own time limits: an archive may take long.
      requestTimeout: 0,
      keepAliveTimeout: keepAliveTimeoutMs,
      connectionsCheckingInterval: lateCheckMs,
      noDelay: true,
      shouldUpgradeCallback: wantsWebSocket,
    });
    server.maxHeadersCount = maxHeaderCount;
    server.maxConnections = maxConnections;
    // Registered before node:http's own listener, so a refused socket never reaches the parser.
    const attach = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    const acceptor = new ConnectionAcceptor({
      handshakeTimeoutMs: this.#options.handshakeTimeoutMs,
      browsers,
      admits: tasks ? undefined : this.#dependencies.admits,
      store: tasks ? undefined : this.#dependencies.tls,
      connections,
      onRevoked: (peer, socket) => auditRevokedPeer(this.#dependencies, peer, socket),
      clock: this.#dependencies.clock,
      log: this.#dependencies.log,
      serve: (socket) => {
        for (const listener of attach) listener.call(server, socket);
      },
    });
    server.on('connection', (socket: Socket) => void acceptor.accept(socket));
    const serve = (request: IncomingMessage, response: ServerResponse): void => {
      // Node clears `request.socket` when the reader of a streamed body fails.
      const { socket } = request;
      connections.begin(socket, response);
      response.on('close', () => connections.end(socket));
      const origin = { peer: acceptor.peerOf(request.socket), browsers, tasks };
      this.#requests.add(request.socket, response, () => {
        if (acceptor.isRevoked(request.socket)) request.socket.destroySoon();
        else void this.#pipeline.handle(request, response, origin);
      });
    };
    server.on('request', serve);
    server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
      // An upgrade takes over the socket, which an earlier response still needs.
      if (this.#requests.isBusy(request.socket) || acceptor.isRevoked(request.socket)) {
        socket.destroy();
        return;
      }
      // A failed upgrade gets a plain HTTP response and closes the connection.
      const response = new ServerResponse(request);
      response.shouldKeepAlive = false;
      response.assignSocket(request.socket);
      response.once('finish', () => request.socket.destroySoon());
      socket.on('error', () => {});
      connections.begin(request.socket);
      socket.once('close', () => connections.end(request.socket));
      const upgrade = { socket, head };
      void this.#pipeline.handle(request, response, {
        peer: acceptor.peerOf(request.socket),
        browsers,
        tasks,
        upgrade,
      });
    });
    server.on('checkContinue', serve);
    server.on('clientError', (error: ParserError, socket) => {
      if (error.rawPacket?.[0] === tlsRecord) {
        this.#dependencies.log.warn('http connection refused', {
          remote: peerNameOf(socket as Socket),
          reason: 'the peer uses TLS, but tls.http is disabled: use http://',
        });
      }
      refuse(error, socket as Socket);
    });
    return server;
  }
}

function addressOf(server: Server): Address {
  const { address, port } = server.address() as AddressInfo;
  return { host: address, port };
}

function listen(server: Server, address: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (error: NodeJS.ErrnoException): void => {
      const where = `${address.host}:${address.port}`;
      const reason =
        error.code === 'EADDRINUSE'
          ? 'another process uses this address: stop it, or choose another port'
          : error.message;
      reject(new AppError('invalid', `cannot listen for HTTP on ${where}: ${reason}`, { cause: error }));
    };
    server.once('error', onError);
    server.listen(address.port, address.host, () => {
      server.off('error', onError);
      resolve();
    });
  });
}

/** Takes no new connections; resolves when the last one is gone. */
function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}

const parserStatuses: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

/** Responds to a request that can't be parsed, and closes the connection. */
function refuse(error: NodeJS.ErrnoException, socket: Socket): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const status = parserStatuses[error.code ?? ''] ?? '400 Bad Request';
  const head = [
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${status.length}`,
    'Connection: close',
  ];
  socket.end(`HTTP/1.1 ${status}\r\n${head.join('\r\n')}\r\n\r\n${status}`, () => socket.destroy());
}

// SPDX-License-Identifier: MPL-2.0
// An ingress proxy in this process, on loopback ports and a virtual clock.

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2, type OutgoingHttpHeaders } from 'node:http2';
import net, { type AddressInfo, type Server, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { type IngressBackend, type IngressRoute, IngressSettings, make } from '@serai/api';
import { installPaths, must, nullLogger, systemClock, systemRandom } from '#base';
import {
  createIngressAuthority,
  fallbackIngressHost,
  type IngressProxyConfig,
  type IngressProxyReport,
  ingressDefinitions,
  ingressRouteResolver,
  ingressRoutesOfJob,
  issueLocalCertificate,
  parseIngressDefinitions,
  parseIngressTags,
  routesOfPublication,
} from '#ingress';
import { KeptProcess, type SharedMemory, socketGrantName, type WorkerSetup } from '#supervisor';
import { freePorts, mockJob, mockService, mockTaskGroup, VirtualClock } from '#testing';
import { IngressProxy } from '../../../src/ingress/proxy/proxy.ts';

const tools = { clock: systemClock, random: systemRandom };
/** The CA of `keyPairs`. */
export const authority = await createIngressAuthority('test', tools);
/** Certificates for `shop.test` and for unknown hosts. */
export const keyPairs = await Promise.all(
  ['shop.test', fallbackIngressHost].map(async (name) => ({
    Names: [name],
    ...(await issueLocalCertificate(name, authority, tools)),
  })),
);

/** Stands in for the socket keeper: Node has no public way to get a bound socket that it doesn't poll. */
function boundSocket(port: string): number {
  const create = (net as unknown as { _createServerHandle(...args: unknown[]): { fd: number } })
    ._createServerHandle;
  return create('127.0.0.1', Number(port), 4).fd;
}

/** Returns the backend for a loopback port. */
export const backendAt = (Port: number, Protocol = 'http'): IngressBackend => ({
  AllocID: 'alloc',
  NodeID: 'node',
  Address: '127.0.0.1',
  Port,
  Weight: 1,
  Protocol,
  Problem: '',
});

/** Starts a server on loopback until the test ends, and returns it as a backend. */
export async function serve(
  t: TestContext,
  of: Server | RequestListener,
  protocol = 'http',
): Promise<IngressBackend> {
  const server = typeof of === 'function' ? createServer({ maxHeaderSize: 65_536 }, of) : of;
  const sockets: Socket[] = [];
  server.on('connection', (socket: Socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return backendAt((server.address() as AddressInfo).port, protocol);
}

/** Returns the routes for a list of tags without their `ingress.` prefix. */
export function routesOf(
  tags: string,
  Backends: readonly IngressBackend[],
  Namespace = 'red',
): IngressRoute[] {
  const { publication, errors } = parseIngressTags(tags.split(' ').map((tag) => `ingress.${tag}`));
  const routes = routesOfPublication(must(publication, errors.join()), {
    Namespace,
    JobID: 'app',
    Service: 'web',
  });
  return [...routes].map((route) => ({ ...route, Backends, Problem: '' }));
}

/** A service with its complete tags and its instances. */
export interface TaggedService {
  readonly tags: readonly string[];
  readonly backends: readonly IngressBackend[];
}

/** Returns the routes that the servers derive from one job's services, by name, and an operator's definitions. */
export function routesOfServices(
  services: Readonly<Record<string, TaggedService>>,
  definitions = '',
): IngressRoute[] {
  const settings = make(IngressSettings, {
    TraefikTags: true,
    TraefikDefaultRule: 'Host(`{{ .Name }}.test`)',
    Definitions: parseIngressDefinitions(definitions),
  });
  const Services = Object.entries(services).map(([Name, { tags }]) => mockService({ Name, Tags: tags }));
  const job = mockJob({ ID: 'app', TaskGroups: [mockTaskGroup({ Services })] });
  const ofJob = ingressRoutesOfJob(job, settings).map((route) => ({
    ...route,
    Backends: services[route.Service]?.backends ?? [],
    Problem: '',
  }));
  const routes = [...ingressDefinitions(settings).routes, ...ofJob];
  return routes.map(
    ingressRouteResolver({
      settings,
      jobs: () => [job],
      instances: (_, of) => ('name' in of ? (services[of.name]?.backends ?? []) : []),
      routes: (host) => routes.filter(({ Host }) => Host === host),
      hasVariable: () => false,
    }),
  );
}

/** Runs the real ingress process under its keeper. Another `nodeFlags` makes it count as another version. */
export function keptIngress(
  directory: string,
  nodeFlags: readonly string[] = [],
  onReport: (report: IngressProxyReport, pid: number) => void = () => {},
): KeptProcess<IngressProxyConfig, IngressProxyReport> {
  const entry = fileURLToPath(installPaths.worker('ingress/proxy/ingress-worker'));
  return new KeptProcess(
    { name: 'ingress', directory, entry, uid: 65_529, nodeFlags },
    { clock: systemClock, random: systemRandom, log: nullLogger, onReport },
  );
}

/** Returns the setup with which a kept ingress serves routes over HTTPS on a loopback port. */
export function httpsSetup(
  port: number,
  Routes: readonly IngressRoute[],
  pairs = keyPairs,
): WorkerSetup<IngressProxyConfig> {
  const grant = { kind: 'listen', address: '127.0.0.1', port } as const;
  const listeners = [{ kind: 'https', port, sockets: [socketGrantName(grant)] }] as const;
  return {
    sockets: [grant],
    config: {
      listeners,
      trustedProxies: [],
      accessLog: false,
      view: { Routes, Challenges: {} },
      keyPairs: pairs,
    },
  };
}

/** A complete HTTP/2 response. */
export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly trailers: IncomingHttpHeaders;
  readonly body: string;
}

/** Stands in for the memory that the processes of a node share. */
export function testMemory(): SharedMemory {
  const all = Buffer.alloc(8 * 2 ** 20);
  return {
    read: (offset, length) => Buffer.from(all.subarray(offset, offset + length)),
    write: (offset, bytes) => all.set(bytes, offset),
    isFailing: false,
  };
}

/** The resources of a process on a machine with 8 GiB. */
export const resources = { memoryBytes: 8 * 2 ** 30, heapBytes: 2 * 2 ** 30, openFiles: 1_048_576 };

/** An ingress proxy with clients for it. */
export class TestIngress {
  readonly clock = new VirtualClock();
  readonly reports: IngressProxyReport[] = [];
  hasAgent = true;
  readonly proxy = new IngressProxy(
    { openSocket: boundSocket, report: (report) => this.hasAgent && this.reports.push(report) > 0 },
    this.clock,
    { pid: 1, resources, memory: testMemory(), measureLoad: () => 0 },
  );
  readonly ports: { readonly http: number; readonly https: number; readonly tcp: number };
  readonly #clients: { destroy(): unknown }[] = [];
  #session: ClientHttp2Session | undefined;

  private constructor([http = 0, https = 0, tcp = 0]: readonly number[]) {
    this.ports = { http, https, tcp };
  }

  static async start(
    t: TestContext,
    routes: readonly IngressRoute[] = [],
    more: Partial<IngressProxyConfig> = {},
  ): Promise<TestIngress> {
    const ingress = new TestIngress(await freePorts(3));
    ingress.set(routes, more);
    t.after(() => {
      for (const client of ingress.#clients) client.destroy();
      ingress.set([]);
      void ingress.proxy.drain();
    });
    return ingress;
  }

  set(Routes: readonly IngressRoute[], more: Partial<IngressProxyConfig> = {}): void {
    const listeners = (['http', 'https', 'tcp'] as const).map((kind) => ({
      kind,
      port: this.ports[kind],
      sockets: [String(this.ports[kind])],
    }));
    this.proxy.apply({
      listeners,
      trustedProxies: [],
      accessLog: true,
      view: { Routes, Challenges: {} },
      keyPairs,
      ...more,
    });
  }

  /** Opens a connection that collects what it receives. */
  open(kind: 'http' | 'https' | 'tcp'): Socket & { text: string; readonly gone: Promise<string> } {
    const to = { host: '127.0.0.1', port: this.ports[kind] };
    const socket =
      kind === 'https'
        ? connectTls({ ...to, servername: 'shop.test', ca: authority.CertificatePEM })
        : net.connect(to);
    const { promise: gone, resolve } = Promise.withResolvers<string>();
    const client = Object.assign(socket, { text: '', gone });
    socket.on('data', (chunk) => {
      client.text += chunk;
    });
    socket.on('error', () => {}).on('close', () => resolve(client.text));
    this.#clients.push(socket);
    return client;
  }

  /** Sends an HTTP/1.1 request, given as lines, and returns all bytes of the response. */
  raw(kind: 'http' | 'https', lines: readonly string[], body = ''): Promise<string> {
    const socket = this.open(kind);
    socket.write(`${[...lines, 'Connection: close'].join('\r\n')}\r\n\r\n${body}`);
    return socket.gone;
  }

  get session(): ClientHttp2Session {
    this.#session ??= this.newSession();
    return this.#session;
  }

  newSession(): ClientHttp2Session {
    const session = connectHttp2(`https://127.0.0.1:${this.ports.https}`, {
      servername: 'shop.test',
      ca: authority.CertificatePEM,
      // Megabytes. Unsent bodies count, and beyond the limit this client would reset the streams that get a response.
      maxSessionMemory: 256,
    });
    this.#clients.push(session.on('error', () => {}));
    return session;
  }

  /** Sends an HTTP/2 request, which is a POST if it has a body. It rejects if the stream is reset. */
  async get(path: string, sent: OutgoingHttpHeaders = {}, body?: string): Promise<Reply> {
    const method = body === undefined ? 'GET' : 'POST';
    const stream = this.session.request({
      ':method': method,
      ':authority': 'shop.test',
      ':path': path,
      ...sent,
    });
    const reply = { status: 0, headers: {}, trailers: {}, body: '' };
    stream.on('response', (headers) => Object.assign(reply, { headers, status: headers[':status'] }));
    stream.on('trailers', (trailers) => Object.assign(reply, { trailers }));
    stream.on('data', (chunk) => Object.assign(reply, { body: reply.body + chunk }));
    if (body !== undefined) stream.end(body);
    await once(stream, 'close');
    return reply;
  }
}

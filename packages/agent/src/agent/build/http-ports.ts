// SPDX-License-Identifier: MPL-2.0
// The HTTP APIs that an agent serves, and their listen addresses.

import type { Socket } from 'node:net';
import {
  consulApi,
  consulApiWithPage,
  type HttpApi,
  type HttpDependencies,
  type HttpOptions,
  HttpServer,
  nomadApi,
} from '#http';
import { CatalogAuthenticator } from '../auth/catalog-authenticator.ts';
import { MovableListener } from '../movable-listener.ts';
import type { AgentOptions } from '../options.ts';
import type { AgentBase } from './agent-base.ts';

/** One HTTP API of the agent, and how to configure its listener. */
interface HttpPort {
  /** The name in logs and in the shutdown order. */
  readonly name: string;
  readonly api: HttpApi;
  /** Returns the listener's options. Without addresses it is disabled. */
  readonly options: (agent: AgentOptions) => HttpOptions;
  /** Adapts the dependencies, for an API with its own tokens or without TLS. */
  readonly with?: (dependencies: HttpDependencies, agent: AgentOptions) => HttpDependencies;
}

/** Authenticates requests to the Consul API with Consul tokens. */
const ownTokens = (
  { checkTask: _, ...dependencies }: HttpDependencies,
  { region }: AgentOptions,
): HttpDependencies => ({
  ...dependencies,
  authenticator: new CatalogAuthenticator(region, {
    ...dependencies,
    defaultToken: () => dependencies.catalog?.defaultToken() ?? '',
  }),
});
const plain = ({ tls: _, ...dependencies }: HttpDependencies): HttpDependencies => dependencies;

const catalogHttp = (options: AgentOptions, at: 'http' | 'https'): HttpOptions => {
  const { uiDirectory: _, browserAddresses: _b, ...http } = options.http;
  // A storage backend or a proxy sends all its traffic with one token, so only addresses are rate limited.
  const rates = http.rates && { rates: { ...http.rates, perToken: 0 } };
  return { ...http, ...rates, addresses: options.catalog?.[at] ?? [] };
};

/** The first entry serves the CLI, browsers and tasks. */
const httpPorts: readonly [HttpPort, ...HttpPort[]] = [
  { name: 'http', api: nomadApi, options: ({ http }) => http },
  {
    name: 'catalog http',
    api: consulApi,
    options: (options) => catalogHttp(options, 'http'),
    with: (dependencies, options) => plain(ownTokens(dependencies, options)),
  },
  {
    name: 'catalog https',
    api: consulApi,
    options: (options) => catalogHttp(options, 'https'),
    with: ownTokens,
  },
];

/** The HTTP servers of an agent. A reload can move all but Nomad's API to other addresses. */
export class HttpPorts {
  readonly #movable = new Map<HttpPort, MovableListener<HttpServer>>();
  readonly #forTasks = new Map<'nomad' | 'consul', HttpServer>();

  /** Starts all listeners, and returns the server of the Nomad API. */
  async start(
    { options, lifecycle }: Pick<AgentBase, 'options' | 'lifecycle'>,
    dependencies: HttpDependencies,
  ): Promise<HttpServer> {
    const make = (port: HttpPort, addresses = port.options(options).addresses): HttpServer =>
      new HttpServer(
        { ...port.options(options), addresses },
        port.api === consulApi && options.catalog?.ui ? consulApiWithPage : port.api,
        port.with?.(dependencies, options) ?? dependencies,
      );
    const [nomad, ...others] = httpPorts;
    for (const port of options.catalog ? others : []) {
      const listener = new MovableListener(port.options(options).addresses, (at) => make(port, at));
      await lifecycle.start(port.name, listener);
      this.#movable.set(port, listener);
    }
    const server = make(nomad);
    await lifecycle.start(nomad.name, server);
    this.#forTasks.set('nomad', server);
    if (!options.catalog) return server;
    // A task must present its own token: the agent's default token does not apply on its socket.
    const authenticator = new CatalogAuthenticator(options.region, {
      ...dependencies,
      defaultToken: () => '',
    });
    const ofTasks = new HttpServer(
      { ...catalogHttp(options, 'http'), addresses: [] },
      consulApi,
      plain({ ...dependencies, authenticator }),
    );
    await lifecycle.start('catalog for tasks', ofTasks);
    this.#forTasks.set('consul', ofTasks);
    return server;
  }

  /** Serves a connection to one of the API sockets in a task's secrets directory. */
  serveTask(socket: Socket, api: 'nomad' | 'consul'): void {
    const server = this.#forTasks.get(api);
    if (server) server.serveTask(socket);
    else socket.destroy();
  }

  async moveTo(options: AgentOptions): Promise<void> {
    for (const [port, listener] of this.#movable) await listener.moveTo(port.options(options).addresses);
  }
}

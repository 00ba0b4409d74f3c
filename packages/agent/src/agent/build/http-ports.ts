// SPDX-License-Identifier: MPL-2.0
// The HTTP APIs that an agent serves, and their listen addresses.

import {
  consulApi,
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

export interface HttpPort {
  /** in the log, and in the order of the end */
  readonly name: string;
  readonly api: HttpApi;
  /** Without an address it is off. */
  readonly options: (agent: AgentOptions) => HttpOptions;
  /** where this API knows its callers by other tokens, or speaks plainly beside an encrypted port */
  readonly with?: (dependencies: HttpDependencies, agent: AgentOptions) => HttpDependencies;
}

/** Who calls Consul's API is asked for Consul's tokens, by the servers and by the routes of the agent. */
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

/** Commands, browsers and tasks speak to the first. */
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

  /** Resolves with the server of Nomad's API when all of them listen. */
  async start(
    { options, lifecycle }: Pick<AgentBase, 'options' | 'lifecycle'>,
    dependencies: HttpDependencies,
  ): Promise<HttpServer> {
    const make = (port: HttpPort, addresses = port.options(options).addresses): HttpServer =>
      new HttpServer(
        { ...port.options(options), addresses },
        port.api,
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
    return server;
  }

  async moveTo(options: AgentOptions): Promise<void> {
    for (const [port, listener] of this.#movable) await listener.moveTo(port.options(options).addresses);
  }
}

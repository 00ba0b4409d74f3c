// SPDX-License-Identifier: MPL-2.0
// Reaches a cluster's agents during a TLS migration, each over HTTP or HTTPS as it currently requires.

import type { ApiTransport } from '@serai/api';
import { type AgentTls, ApiClient, routes } from '@serai/api';
import { AppError } from '#base';

/** The role, name and HTTP address of an agent in a cluster that is being switched from plaintext to TLS. */
export interface FleetAgent {
  readonly role: 'server' | 'client';
  readonly name: string;
  /** The `host:port` of its HTTP API. */
  readonly address: string;
  /** Empty unless it is a client. */
  readonly nodeId: string;
}

/** The cluster whose agents a `AgentFleet` manages. */
interface FleetOptions {
  /** HTTP addresses of the servers. The first one lists the nodes. */
  readonly servers: readonly string[];
  readonly region: string;
  readonly namespace: string;
  readonly token: string;
}

/** Opens a connection to an agent's HTTP API. Over HTTPS, its certificate must have `serverName`. */
type FleetConnect = (url: string, serverName: string) => { readonly send: ApiTransport; close(): void };

/** Lists, inspects and reloads a cluster's agents while some use TLS and some do not. */
export class AgentFleet {
  readonly #connect: FleetConnect;
  readonly #options: FleetOptions;
  /** Addresses that have responded over TLS. */
  readonly #secure = new Set<string>();
  /** The name in each agent's configured certificate, by address. */
  readonly #names = new Map<string, string>();

  constructor(options: FleetOptions, connect: FleetConnect) {
    this.#connect = connect;
    this.#options = options;
  }

  /** Lists all agents, servers first. An agent with both roles counts as a server. */
  async agents(): Promise<readonly FleetAgent[]> {
    const servers: FleetAgent[] = [];
    for (const given of this.#options.servers) {
      const address = hostPort(given);
      const self = await this.#request(address, 'server', (client) => client.value(routes.agent.self, {}));
      const stats = self.stats ?? {};
      if (!stats['nomad']) throw new Error(`the agent at ${given} is not a server: set -address to a server`);
      servers.push({
        role: 'server',
        name: self.member.Name || address,
        address,
        nodeId: stats['client']?.['node_id'] ?? '',
      });
    }
    const first = servers[0]?.address ?? '';
    const clients: FleetAgent[] = [];
    for (const stub of await this.nodes(first)) {
      if (stub.Status === 'down' || servers.some(({ nodeId }) => nodeId === stub.ID)) continue;
      const node = await this.#request(first, 'server', (client) =>
        client.value(routes.nodes.get, { params: { id: stub.ID } }),
      );
      // A node that uses plain HTTP also reports its address here.
      const address = node.HTTPAddr || (node.Attributes?.['nomad.advertise.address'] ?? '');
      clients.push({ role: 'client', name: stub.Name, address: hostPort(address), nodeId: stub.ID });
    }
    return [...servers, ...clients];
  }

  async nodes(server: string): Promise<readonly { ID: string; Name: string; Status: string }[]> {
    return (await this.#request(server, 'server', (client) => client.value(routes.nodes.list, {}))) ?? [];
  }

  /** Returns an agent's TLS state: the one in effect or, with `configured`, the one in its files. */
  async tls(agent: FleetAgent, configured = false): Promise<AgentTls> {
    const state = await this.#request(agent.address, agent.role, (client) =>
      client.value(routes.agent.tls, { query: { configured } }),
    );
    // Accept another domain than the region's, but only a name with the agent's role.
    const name = (state.Certificate?.Names ?? []).find((each) => each.startsWith(`${agent.role}.`));
    if (name !== undefined && configured) this.#names.set(agent.address, name);
    return state;
  }

  async reload(agent: FleetAgent, overrides: { upgrade: boolean; grace: string }): Promise<void> {
    const query = { rpc_upgrade_mode: overrides.upgrade, heartbeat_grace: overrides.grace };
    await this.#request(agent.address, agent.role, (client) => client.value(routes.agent.reload, { query }));
  }

  /** Tries HTTPS first, and never falls back to HTTP for an address that has used TLS. */
  async #request<T>(
    address: string,
    role: FleetAgent['role'],
    work: (client: ApiClient) => Promise<T>,
  ): Promise<T> {
    try {
      const answer = await this.#over({ address, role, secure: true }, work);
      this.#secure.add(address);
      return answer;
    } catch (error) {
      if (this.#secure.has(address) || !speaksNoTls(error)) throw error;
      return await this.#over({ address, role, secure: false }, work);
    }
  }

  async #over<T>(
    to: { readonly address: string; readonly role: FleetAgent['role']; readonly secure: boolean },
    work: (client: ApiClient) => Promise<T>,
  ): Promise<T> {
    const { region, namespace, token } = this.#options;
    // Verify the role name. The servers have vouched for the host.
    const role = this.#names.get(to.address) ?? `${to.role}.${region || 'global'}.nomad`;
    const url = `${to.secure ? 'https' : 'http'}://${to.address}`;
    const own = this.#connect(url, role);
    try {
      return await work(new ApiClient({ region, namespace, token }, { transport: own.send }));
    } finally {
      own.close();
    }
  }
}

const hostPort = (address: string): string => address.replace(/^[a-z]+:\/\//, '').replace(/\/.*$/, '');

/** The errors of a TLS handshake with a plaintext port. */
const plainCodes = ['EPROTO', 'ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG', 'ECONNRESET'];

function speaksNoTls(error: unknown): boolean {
  const { context } = AppError.from(error);
  return plainCodes.includes(String(context['code'] ?? ''));
}

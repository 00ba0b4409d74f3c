// SPDX-License-Identifier: MPL-2.0
// Registers this agent with an external Consul, and looks up the servers there.

import { AppError, type Clock, joinHostPort, type Logger, type Startable, TaskSet } from '#base';
import { type ClientConsulOptions, ConsulAgent } from '#client';
import type { DiscoveryOptions } from '../client-options/discovery-options.ts';

/** Interval in milliseconds at which an agent checks that Consul still has its own services. */
const advertiseMs = 30_000;
/** Interval in milliseconds between attempts to register the agent with Consul, or to find servers there. */
const discoveryRetryMs = 2_000;
/** Maximum number of Consul datacenters, nearest first, that are searched for servers. */
const maxSearchedDatacenters = 8;
/** Maximum number of server addresses that are taken from one lookup in Consul. */
const maxDiscoveredServers = 64;

interface CatalogEntry {
  readonly Address?: string;
  readonly ServiceAddress?: string;
  readonly ServicePort?: number;
}

/** An agent's own entries in an external Consul, and its search for servers there. */
export class ConsulDiscovery implements Startable {
  readonly #options: DiscoveryOptions;
  readonly #consul: ConsulAgent;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #work: TaskSet;
  /** The last failure of each activity, so that it is logged once. */
  readonly #failures = new Map<string, string>();
  /** The token with which the agent's services were registered, once they are. */
  #registeredWith: string | undefined;

  constructor(
    { consul, ...options }: DiscoveryOptions & { readonly consul: () => ClientConsulOptions },
    { clock, log }: { readonly clock: Clock; readonly log: Logger },
  ) {
    this.#options = options;
    this.#consul = new ConsulAgent(consul, { clock });
    this.#clock = clock;
    this.#log = log;
    this.#work = new TaskSet(log);
  }

  async start(): Promise<void> {
    if (this.#options.services.length === 0) return;
    this.#work.run('advertise', async (signal) => {
      while (!signal.aborted) {
        const isDone = await this.#attempt('register this agent with Consul', () => this.#advertise());
        await this.#clock.sleep(isDone ? advertiseMs : discoveryRetryMs, signal);
      }
    });
  }

  async stop(): Promise<void> {
    await this.#work.stop();
    const remove = ({ ID }: { readonly ID: string }): Promise<unknown> =>
      this.#consul.call('PUT', `agent/service/deregister/${ID}`);
    if (this.#registeredWith !== undefined)
      await this.#attempt('deregister this agent from Consul', () =>
        Promise.all(this.#options.services.map(remove)),
      );
    this.#consul.close();
  }

  /** Returns the `host:port` of the servers' RPC or gossip ports. It is empty if Consul has none or does not respond. */
  async servers(tag: 'rpc' | 'serf'): Promise<readonly string[]> {
    const found: string[] = [];
    const name = this.#options.serverServiceName;
    await this.#attempt('find servers in Consul', async () => {
      const datacenters = (await this.#consul.call('GET', 'catalog/datacenters')) as readonly string[];
      for (const dc of datacenters.slice(0, maxSearchedDatacenters)) {
        const path = `catalog/service/${encodeURIComponent(name)}?${new URLSearchParams({ tag, dc })}&stale`;
        for (const { Address, ServiceAddress, ServicePort } of (await this.#consul.call(
          'GET',
          path,
        )) as readonly CatalogEntry[])
          if (ServicePort) found.push(joinHostPort(ServiceAddress || Address || '', ServicePort));
        if (found.length > 0) return;
      }
      throw new AppError(
        'not-found',
        `no service "${name}" has the tag "${tag}": give the servers a consul block, and this agent a token that may read the service and its nodes`,
      );
    });
    return found.slice(0, maxDiscoveredServers);
  }

  /** Looks up the servers and passes them to `use` whenever `isNeeded` returns true, until the agent stops. */
  search(tag: 'rpc' | 'serf', isNeeded: () => boolean, use: (addresses: readonly string[]) => unknown): void {
    this.#work.run('find servers', async (signal) => {
      while (!signal.aborted) {
        const found = isNeeded() ? await this.servers(tag) : [];
        if (found.length > 0) await this.#attempt('join the servers from Consul', async () => use(found));
        await this.#clock.sleep(discoveryRetryMs, signal);
      }
    });
  }

  async #advertise(): Promise<void> {
    const { token } = this.#consul;
    const known = (await this.#consul.call('GET', 'agent/services')) as object;
    // An earlier process may have registered the same IDs with other tags or checks.
    for (const service of this.#options.services)
      if (this.#registeredWith !== token || !Object.hasOwn(known, service.ID))
        await this.#consul.call('PUT', 'agent/service/register?replace-existing-checks=true', service);
    this.#registeredWith = token;
  }

  async #attempt(what: string, work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      this.#failures.delete(what);
      return true;
    } catch (error) {
      const { message } = AppError.from(error);
      if (this.#failures.get(what) !== message) this.#log.warn(`failed to ${what}`, { error: message });
      this.#failures.set(what, message);
      return false;
    }
  }
}

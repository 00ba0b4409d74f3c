// SPDX-License-Identifier: MPL-2.0
// Reverse DNS lookups of nodes and services. The catalog has no index by address, so a table is built and cached, since
// a busy machine's logs can look up thousands of addresses.

import { type Clock, formatIp, parseIp } from '#base';
import type { CatalogSource, ReadOptions } from '../catalog/source.ts';

/** Maximum age in milliseconds of the reverse DNS lookup table. An older table is rebuilt. */
export const maxReverseAgeMs = 5_000;
/** The number of services whose instances are read concurrently. */
const batchSize = 16;

/** The node or service that an IP address belongs to. */
export type ReverseName =
  | { readonly node: string; readonly service?: undefined }
  | { readonly node?: undefined; readonly service: string };

interface Table {
  readonly madeMs: number;
  readonly names: Promise<ReadonlyMap<string, ReverseName>>;
}

/** Resolves IP addresses to catalog nodes and services for PTR queries, through a cached table. */
export class ReverseNames {
  readonly #source: Pick<CatalogSource, 'nodes' | 'services' | 'instances'>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The table for the most recent token. An agent has only one. */
  #table: (Table & { readonly token: string }) | undefined;

  constructor(
    source: Pick<CatalogSource, 'nodes' | 'services' | 'instances'>,
    dependencies: { readonly clock: Pick<Clock, 'monotonicMs'> },
  ) {
    this.#source = source;
    this.#clock = dependencies.clock;
  }

  /** @param address in the expanded form of `formatIp` */
  async find(address: string, options: ReadOptions): Promise<ReverseName | undefined> {
    const nowMs = this.#clock.monotonicMs();
    let table = this.#table;
    if (!table || table.token !== options.token || nowMs - table.madeMs > maxReverseAgeMs) {
      table = { token: options.token, madeMs: nowMs, names: this.#make(options) };
      this.#table = table;
    }
    try {
      return (await table.names).get(address);
    } catch (error) {
      if (this.#table === table) this.#table = undefined;
      throw error;
    }
  }

  async #make(options: ReadOptions): Promise<ReadonlyMap<string, ReverseName>> {
    const names = new Map<string, ReverseName>();
    const services = Object.keys((await this.#source.services(options)).value);
    for (let from = 0; from < services.length; from += batchSize) {
      const some = services.slice(from, from + batchSize);
      const answers = await Promise.all(some.map((service) => this.#source.instances({ service }, options)));
      for (const { Service } of answers.flatMap(({ value }) => value)) {
        const key = keyOf(Service.Address);
        if (key !== undefined && !names.has(key)) names.set(key, { service: Service.Service });
      }
    }
    // Nodes win.
    for (const { Node, Address } of (await this.#source.nodes(options)).value) {
      const key = keyOf(Address);
      if (key !== undefined) names.set(key, { node: Node });
    }
    return names;
  }
}

function keyOf(address: string): string | undefined {
  const bytes = parseIp(address);
  return bytes && formatIp(bytes, { expanded: true });
}

// SPDX-License-Identifier: MPL-2.0
// A leader duty that mirrors the region's nodes, servers and job services into the catalog. It follows commits, so that
// the code that changes nodes and services need not know about the catalog.

import type { Node, ServiceRegistration } from '@serai/api';
import type { TaskSet } from '#base';
import {
  type CatalogMember,
  deleteExpiredTombstones,
  followNodes,
  followService,
  isNodeAlive,
  isReservedService,
  type OwnService,
  putMember,
  type RowChange,
  releaseServiceNames,
  removeNode,
  removeService,
  type StateSnapshot,
} from '#state';
import type { Peer } from '../cluster/peers.ts';
import { serverEntries } from '../cluster/server-list.ts';
import type { CoreContext } from '../core/context.ts';
import type { CatalogContext } from './context.ts';

type Context = CoreContext & Pick<CatalogContext, 'servers' | 'stateMembers'>;

/** Nodes and services in one write. */
const atOnce = 200;

/** The node fields that the catalog mirrors. Changes to others, which are frequent, are ignored. */
const shown = [
  'Name',
  'Status',
  'Datacenter',
  'HTTPAddr',
  'Attributes',
  'Meta',
] as const satisfies (keyof Node)[];

/** Mirrors the region's nodes, servers and job services into the Consul-compatible catalog while this server leads. */
export class CatalogMirror {
  readonly #context: Context;
  readonly #tasks: TaskSet;
  readonly #nodes = new Set<string>();
  readonly #services = new Map<string, OwnService>();
  #working = false;

  constructor(context: Context, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    if (!this.#context.options.catalog) return;
    for (const { ID } of snapshot.nodes()) this.#nodes.add(ID);
    for (const { ID: id, NodeID: nodeId } of snapshot.services()) this.#services.set(id, { id, nodeId });
    // Also check entries that may have been removed while there was no leader.
    for (const { Node, Own } of snapshot.list('catalogNodes'))
      if (Own && Node.ID !== '') this.#nodes.add(Node.ID);
    for (const { Node, Service, Own } of snapshot.list('catalogServices')) {
      const nodeId = snapshot.get('catalogNodes', Node.toLowerCase())?.Node.ID;
      if (Own && nodeId && !isReservedService(Service.Service))
        this.#services.set(Service.ID, { id: Service.ID, nodeId });
    }
    this.#tasks.run('catalog', () => this.tick());
  }

  onCommit(changes: readonly RowChange[], snapshot: StateSnapshot): void {
    if (!this.#context.options.catalog) return;
    for (const { table, key, before, after } of changes) {
      if (table === 'nodes' && isChanged(before as Node | undefined, after as Node | undefined))
        this.#nodes.add(key);
      if (table !== 'services' && table !== 'serviceChecks') continue;
      const known = table === 'services' ? (after ?? before) : snapshot.serviceRegistration(key);
      const nodeId = (known as ServiceRegistration | undefined)?.NodeID;
      if (nodeId !== undefined) this.#services.set(key, { id: key, nodeId });
    }
    if (this.#nodes.size + this.#services.size > 0) this.#tasks.run('catalog', () => this.#work());
  }

  /** Whether a KV tombstone or an unused claim on a service name is waiting to expire. */
  get hasExpiringRows(): boolean {
    const state = this.#context.store.snapshot();
    if (state.count('kvTraces') > 0) return true;
    return state
      .list('serviceIndexes')
      .some(({ Claims = [] }) => Claims.some(({ IdleSinceMs }) => IdleSinceMs !== undefined));
  }

  /** Periodically syncs the servers, which change without a commit, and deletes expired KV tombstones. */
  async tick(): Promise<void> {
    const { options, writes, clock } = this.#context;
    if (!options.catalog) return;
    await this.#work();
    const members = this.#servers();
    const nowMs = clock.nowMs();
    await writes.write('catalog servers', (tx) => {
      const ids = new Set(members.map(({ id }) => id));
      for (const member of members) putMember(tx, member, nowMs);
      const servers = tx.byIndex('catalogServices', 'name', 'consul').filter(({ Own }) => Own);
      for (const { Node } of servers) {
        const id = tx.get('catalogNodes', Node.toLowerCase())?.Node.ID ?? '';
        if (!ids.has(id) && !tx.node(id)) removeNode(tx, Node, nowMs);
      }
      // A server that has left may go on as a client.
      for (const { Node, Service, Own } of [...tx.byIndex('catalogServices', 'name', 'nomad')])
        if (Own && !ids.has(tx.get('catalogNodes', Node.toLowerCase())?.Node.ID ?? ''))
          removeService(tx, { node: Node, id: Service.ID }, nowMs);
      deleteExpiredTombstones(tx, nowMs);
      releaseServiceNames(tx, nowMs);
    });
  }

  /** Lists the servers as catalog members. One that also runs a client uses that node's ID. */
  #servers(): CatalogMember[] {
    const { options, store } = this.#context;
    const byName = new Map<string, string>();
    for (const node of store.snapshot().nodes())
      if (isNodeAlive(node) || !byName.has(node.Name)) byName.set(node.Name, node.ID);
    return serverEntries(this.#context).map((entry) => {
      const name = entry.name.slice(0, -(options.region.length + 1));
      const at = entry.address.lastIndexOf(':');
      const rpc = Number(entry.address.slice(at + 1));
      const ports = entry.peer ? entry.peer.listedPorts : ownPorts(options);
      return {
        id: byName.get(name) ?? entry.id,
        name,
        address: entry.address.slice(0, at).replace(/^\[|\]$/g, ''),
        datacenter: options.datacenter,
        isAlive: entry.status === 'alive',
        serverPort: rpc,
        agentPorts: ports && { ...ports, rpc },
      };
    });
  }

  async #work(): Promise<void> {
    if (this.#working) return;
    this.#working = true;
    try {
      while (this.#nodes.size + this.#services.size > 0) await this.#writeSome();
    } finally {
      this.#working = false;
    }
  }

  async #writeSome(): Promise<void> {
    const { writes, clock } = this.#context;
    const nodes = [...this.#nodes].slice(0, atOnce);
    const services = nodes.length < atOnce ? [...this.#services.values()].slice(0, atOnce) : [];
    for (const id of nodes) this.#nodes.delete(id);
    for (const { id } of services) this.#services.delete(id);
    const nowMs = clock.nowMs();
    await writes.write('catalog of the region', (tx) => {
      followNodes(tx, nodes, nowMs);
      for (const service of services) followService(tx, service, nowMs);
    });
  }
}

function ownPorts({ listsItself, httpPort, serfAdvertise }: Context['options']): Peer['listedPorts'] {
  return listsItself && httpPort ? { http: httpPort, serf: serfAdvertise.port } : undefined;
}

function isChanged(before: Node | undefined, after: Node | undefined): boolean {
  return !before || !after || shown.some((field) => before[field] !== after[field]);
}

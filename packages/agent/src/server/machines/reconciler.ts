// SPDX-License-Identifier: MPL-2.0
// Carries what is known about one record of a machine over to the others: docs/adr/0021-machines.md.

import type { Node } from '@serai/api';
import type { TaskSet } from '#base';
import { isHolderRevoked, type StateSnapshot } from '#state';
import { storeReplicationSource } from '../acl/regions/replication-source.ts';
import { cleanUpDeadServers } from '../cluster/dead-servers.ts';
import { serverIdOf } from '../cluster/node-server.ts';
import { nodeDescriptions } from '../nodes/node-descriptions.ts';
import type { MachineContext } from './context.ts';
import { type Machine, machineId, machineOf, resettingServers } from './machine.ts';
import { isServerMachineUp, pingNodes } from './probes.ts';
import { removeMachine } from './removal.ts';

/** What the reconciler works on, as of one version of the tables of nodes and certificate holders. */
interface Watched {
  readonly nodes: unknown;
  readonly pkiHolders: unknown;
  /** The live nodes in the agents of other servers. */
  readonly ofServers: readonly { readonly node: Node; readonly serverId: string }[];
  /** The other machines that have announced their reset. */
  readonly reset: readonly Machine[];
  /** Whether no other agent has a live node. */
  readonly isAlone: boolean;
}

/** The leader's reconciler of machines: it probes them, and removes the records of those that are gone. */
export class MachineReconciler {
  readonly #context: MachineContext;
  readonly #tasks: TaskSet;
  /** The names of the steps in progress. */
  readonly #busy = new Set<string>();
  #watched: Watched | undefined;

  constructor(context: MachineContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  /** Starts the steps that are due. Returns the milliseconds within which it must be called again. */
  tick(): number {
    const { heartbeats, store } = this.#context;
    const { isAlone, reset } = this.#watch(store.snapshot());
    const nextMs = heartbeats.tick({ isAlone });
    this.reconcile();
    return reset.length + heartbeats.unheard.length > 0 ? 0 : nextMs;
  }

  /** Starts the steps that are due and not in progress. */
  reconcile(): void {
    const context = this.#context;
    const { heartbeats, store } = context;
    const { unheard } = heartbeats;
    const onResponse = (nodeId: string): void => heartbeats.heard(nodeId);
    if (unheard.length > 0)
      this.#once('roll call', (signal) => pingNodes(context, unheard, { signal, onResponse }));
    const { ofServers, reset } = this.#watch(store.snapshot());
    for (const each of ofServers)
      this.#once(`probe ${each.node.ID}`, async (signal) => {
        const isUp = await isServerMachineUp(context, each, signal);
        if (!signal.aborted) heartbeats.probed(each.node.ID, isUp);
      });
    for (const machine of reset) this.#once(`remove ${machineId(machine)}`, () => this.#finishReset(machine));
  }

  /** Removes replaced servers and stale gossip members, and shares the region's settings. Call it every few seconds. */
  tidyServers(): void {
    this.#once('dead servers', () => cleanUpDeadServers(this.#context));
    this.#once('stale members', () => this.#forgetStaleMembers());
    this.#once('region settings', () => storeReplicationSource(this.#context));
  }

  #once(name: string, step: (signal: AbortSignal) => Promise<void>): void {
    if (this.#busy.has(name)) return;
    this.#busy.add(name);
    this.#tasks.run(name, (signal) => step(signal).finally(() => this.#busy.delete(name)));
  }

  #watch(state: StateSnapshot): Watched {
    const { nodes, pkiHolders } = state.tables;
    if (this.#watched?.nodes === nodes && this.#watched.pkiHolders === pkiHolders) return this.#watched;
    const ofServers: Watched['ofServers'][number][] = [];
    const reset = resettingServers(state).filter(
      ({ serverId }) => serverId !== this.#context.options.serverId,
    );
    let isAlone = true;
    for (const node of state.nodes()) {
      const serverId = serverIdOf(state, node);
      if (serverId === this.#context.options.serverId) continue;
      if (node.Status !== 'down') isAlone = false;
      if (node.Status !== 'down' && serverId !== undefined) ofServers.push({ node, serverId });
      if (node.Status === 'down' && node.StatusDescription === nodeDescriptions.reset)
        reset.push(machineOf(state, node));
    }
    this.#watched = { nodes, pkiHolders, ofServers, reset, isAlone };
    return this.#watched;
  }

  /** Removes a machine that was reset. A server must have left first: if it could not, it keeps its data and may return. */
  async #finishReset(machine: Machine): Promise<void> {
    const { servers, stateMembers } = this.#context;
    const { serverId } = machine;
    if (serverId !== undefined) {
      if (servers.livePeers.some(({ id }) => id === serverId)) return;
      if ((await stateMembers?.list())?.some(({ name }) => name === serverId)) return;
    }
    await removeMachine(this.#context, machine);
  }

  /** Removes the failed gossip members of revoked servers, and those under the former name of a running one. */
  async #forgetStaleMembers(): Promise<void> {
    const { gossip, store, options } = this.#context;
    const members =
      gossip?.membership.members().filter(({ tags }) => tags['region'] === options.region) ?? [];
    const running = new Set(members.filter(({ status }) => status === 'alive').map(({ tags }) => tags['id']));
    for (const { name, status, tags } of members) {
      const id = tags['id'];
      if (status !== 'failed' || !id) continue;
      if (running.has(id) || isHolderRevoked(store.snapshot(), 'server', id))
        await gossip?.membership.forceLeave(name, { prune: true });
    }
  }
}

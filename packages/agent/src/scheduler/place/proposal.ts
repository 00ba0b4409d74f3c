// SPDX-License-Identifier: MPL-2.0
// The fleet as it will be when the plan under construction is committed: a working copy of what is used.

import type { Allocation } from '@serai/api';
import { type AllocUsage, allocResourcesTotal, isClientTerminal } from '#model';
import { addressesOf, coresOf, type Fleet, portsOf } from '../fleet/fleet.ts';
import { forEachPort, type HostAddresses, type PortUse, portUseOf } from '../fleet/port-use.ts';

/**
 * A listener that is notified whenever the scheduler's plan under construction adds an allocation to a node or removes
 * one.
 */
export interface ProposalListener {
  changed(row: number, alloc: Allocation, change: 1 | -1): void;
}

/** Most rows have only one of the two. */
interface RowChanges {
  stopped?: Set<string>;
  placed?: Allocation[];
}

/** The scheduler's working copy of every node's resource usage, with the plan under construction applied. */
export class Proposal {
  readonly fleet: Fleet;
  readonly cpuUsed: Float64Array;
  readonly memoryUsed: Float64Array;
  readonly diskUsed: Float64Array;
  readonly #withheld: (address: string) => readonly number[];
  readonly #ports = new Map<number, PortUse>();
  readonly #changes = new Map<number, RowChanges>();
  readonly #listeners: ProposalListener[] = [];

  /** `withheld` returns the ports of an address that this plan must not use, even if they are free. */
  constructor(fleet: Fleet, withheld: (address: string) => readonly number[] = () => []) {
    this.#withheld = withheld;
    this.fleet = fleet;
    this.cpuUsed = fleet.cpuUsed.slice();
    this.memoryUsed = fleet.memoryUsed.slice();
    this.diskUsed = fleet.diskUsed.slice();
  }

  listen(listener: ProposalListener): void {
    this.#listeners.push(listener);
  }

  /** Marks an existing allocation as stopping, which frees its resources for this plan. */
  stop(alloc: Allocation): void {
    const row = this.fleet.rowOf(alloc.NodeID);
    if (row === undefined) return;
    const changes = this.#changesOf(row);
    changes.stopped ??= new Set();
    if (changes.stopped.has(alloc.ID)) return;
    changes.stopped.add(alloc.ID);
    if (!isClientTerminal(alloc)) {
      this.#count(row, alloc, -1);
      if (hasPorts(alloc)) this.#ports.delete(row);
    }
    this.#notifyListeners(row, alloc, -1);
  }

  /** Undoes a `stop`. */
  keep(alloc: Allocation): void {
    const row = this.fleet.rowOf(alloc.NodeID);
    if (row === undefined || !this.#changes.get(row)?.stopped?.delete(alloc.ID)) return;
    if (!isClientTerminal(alloc)) {
      this.#count(row, alloc, 1);
      if (hasPorts(alloc)) this.#ports.delete(row);
    }
    this.#notifyListeners(row, alloc, 1);
  }

  place(row: number, alloc: Allocation): void {
    const changes = this.#changesOf(row);
    if (changes.placed) changes.placed.push(alloc);
    else changes.placed = [alloc];
    this.#count(row, alloc, 1);
    const use = this.#ports.get(row);
    const node = this.fleet.rows[row];
    if (use && node) forEachPort(alloc, addressesOf(node), (address, port) => use.take(address, port));
    this.#notifyListeners(row, alloc, 1);
  }

  isStopped(alloc: Allocation): boolean {
    const row = this.fleet.rowOf(alloc.NodeID);
    return row !== undefined && (this.#changes.get(row)?.stopped?.has(alloc.ID) ?? false);
  }

  /** Every new allocation so far. */
  *placed(): Iterable<[row: number, alloc: Allocation]> {
    for (const [row, changes] of this.#changes) {
      for (const alloc of changes.placed ?? []) yield [row, alloc];
    }
  }

  /** Returns the allocations that a node will have once the plan is committed. */
  allocsOf(row: number): readonly Allocation[] {
    const active = this.fleet.rows[row]?.active ?? [];
    const changes = this.#changes.get(row);
    return changes ? allocsWith(active, changes) : active;
  }

  /** The row's ports with the plan applied. Belongs to the proposal: not to be changed by the caller. */
  portsOf(row: number): PortUse | undefined {
    const own = this.#ports.get(row);
    if (own) return own;
    const node = this.fleet.rows[row];
    if (!node) return undefined;
    const changes = this.#changes.get(row);
    const addresses = addressesOf(node);
    if (!changes && !this.#withholdsAny(addresses)) return portsOf(node);
    let use: PortUse;
    if (changes?.stopped?.size) use = portUseOf(node.node, addresses, allocsWith(node.activeUsage, changes));
    else {
      use = portsOf(node).over();
      for (const alloc of changes?.placed ?? [])
        forEachPort(alloc, addresses, (address, port) => use.take(address, port));
    }
    this.#ports.set(row, this.#withWithheld(use, addresses));
    return use;
  }

  /** Like `portsOf`, without the ports that only these allocations have. */
  portsWithout(row: number, allocs: readonly Allocation[]): PortUse | undefined {
    const node = this.fleet.rows[row];
    if (!node || !allocs.some(({ NodeID }) => NodeID === node.node.ID)) return this.portsOf(row);
    const others = this.allocsOf(row).filter(({ ID }) => !allocs.some((each) => each.ID === ID));
    return this.#withWithheld(portUseOf(node.node, addressesOf(node), others), addressesOf(node));
  }

  #withWithheld(use: PortUse, addresses: HostAddresses): PortUse {
    for (const address of addresses.values())
      for (const port of this.#withheld(address)) use.take(address, port);
    return use;
  }

  /** Returns a node's unreserved cores. */
  freeCores(row: number): readonly number[] {
    const node = this.fleet.rows[row];
    if (!node) return [];
    const changes = this.#changes.get(row);
    const held = changes
      ? allocsWith(node.activeUsage, changes).flatMap((alloc) => allocResourcesTotal(alloc).cores)
      : coresOf(node);
    const taken = new Set([...held, ...(node.node.ReservedResources?.Cpu.ReservedCpuCores ?? [])]);
    return (node.node.NodeResources?.Cpu.ReservableCpuCores ?? []).filter((core) => !taken.has(core));
  }

  #withholdsAny(addresses: HostAddresses): boolean {
    for (const address of addresses.values()) if (this.#withheld(address).length > 0) return true;
    return false;
  }

  #changesOf(row: number): RowChanges {
    let changes = this.#changes.get(row);
    if (!changes) {
      changes = {};
      this.#changes.set(row, changes);
    }
    return changes;
  }

  #count(row: number, alloc: Allocation, sign: 1 | -1): void {
    const total = allocResourcesTotal(alloc);
    this.cpuUsed[row] = (this.cpuUsed[row] ?? 0) + sign * total.cpuShares;
    this.memoryUsed[row] = (this.memoryUsed[row] ?? 0) + sign * total.memoryMb;
    this.diskUsed[row] = (this.diskUsed[row] ?? 0) + sign * total.diskMb;
  }

  #notifyListeners(row: number, alloc: Allocation, change: 1 | -1): void {
    for (const listener of this.#listeners) listener.changed(row, alloc, change);
  }
}

function allocsWith<A extends AllocUsage>(active: readonly A[], changes: RowChanges): (A | Allocation)[] {
  const { stopped, placed = [] } = changes;
  const replaced = new Set(placed.map(({ ID }) => ID));
  return [...active.filter(({ ID }) => !stopped?.has(ID) && !replaced.has(ID)), ...placed];
}

function hasPorts(alloc: Allocation): boolean {
  const resources = alloc.AllocatedResources;
  if (!resources) return false;
  if (resources.Shared.Ports !== null || resources.Shared.Networks !== null) return true;
  const tasks = resources.Tasks;
  if (tasks) for (const name in tasks) if (tasks[name]?.Networks) return true;
  return false;
}

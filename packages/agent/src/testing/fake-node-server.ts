// SPDX-License-Identifier: MPL-2.0
// Fake servers for client tests.

import {
  Alloc_GetAlloc,
  Alloc_GetAllocs,
  type Allocation,
  Ingress_GetNodeAddresses,
  make,
  Network_GetEgress,
  type Node,
  Node_EmitEvents,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateAlloc,
  Node_UpdateStatus,
  type NodeEvent,
  type NodeUpdateResponse,
  type ServiceRegistration,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { AppError } from '#base';
import { FakeRpc } from './fake-rpc.ts';

const second = 1_000_000_000;

/** In-memory servers for a client: accepts registrations and heartbeats, serves allocations, and records the client's updates. */
export class FakeNodeServer {
  readonly rpc = new FakeRpc();
  readonly nodes: Node[] = [];
  readonly events: NodeEvent[] = [];
  /** Every allocation update from the client, in order. */
  readonly reports: Allocation[] = [];
  /** The number of allocations in each Node.UpdateAlloc call. */
  readonly batches: number[] = [];
  /** Currently registered services, by ID. */
  readonly services = new Map<string, ServiceRegistration>();
  /** Service registrations (`+<id>`) and deregistrations (`-<id>`), in order. */
  readonly serviceCalls: string[] = [];
  heartbeats = 0;
  heartbeatTtlNs = 10 * second;
  rollsRestarts = false;
  /** If nonzero, heartbeat replies indicate that the node's status changed. */
  heartbeatIndex = 0;
  /** Errors thrown by the next calls of each method, one per call. */
  readonly failures = new Map<string, AppError[]>();
  readonly #allocs = new Map<string, Allocation>();
  readonly #waiters = new Set<() => void>();
  #index = 1;
  /** Incremented by each restore, which ends all blocking queries. */
  #generation = 0;

  constructor() {
    this.rpc
      .on(Node_Register, ({ Node: node }) => {
        this.#fail('Node.Register');
        if (node) this.nodes.push(node);
        return this.#nodeReply(Node_Register.reply);
      })
      .on(Node_UpdateStatus, () => {
        this.#fail('Node.UpdateStatus');
        if (this.nodes.length === 0) throw new AppError('not-found', 'node not found');
        this.heartbeats += 1;
        this.#changed();
        return this.#nodeReply(Node_UpdateStatus.reply);
      })
      .on(Node_EmitEvents, ({ NodeEvents }) => {
        for (const list of Object.values(NodeEvents ?? {})) this.events.push(...(list ?? []));
        return make(Node_EmitEvents.reply, { Index: this.#index });
      })
      .on(Node_UpdateAlloc, ({ Alloc }) => {
        this.#fail('Node.UpdateAlloc');
        this.reports.push(...(Alloc ?? []));
        this.batches.push(Alloc?.length ?? 0);
        this.#changed();
        return make(Node_UpdateAlloc.reply, { Index: this.#index });
      })
      .on(ServiceRegistration_Upsert, ({ Services }) => {
        this.#fail('ServiceRegistration.Upsert');
        for (const service of Services ?? []) {
          this.services.set(service.ID, service);
          this.serviceCalls.push(`+${service.ID}`);
        }
        this.#changed();
        return make(ServiceRegistration_Upsert.reply, { Index: this.#index });
      })
      .on(ServiceRegistration_DeleteByID, ({ ID }) => {
        this.#fail('ServiceRegistration.DeleteByID');
        this.serviceCalls.push(`-${ID}`);
        this.#changed();
        if (!this.services.delete(ID)) throw new AppError('not-found', 'service registration not found');
        return make(ServiceRegistration_DeleteByID.reply, { Index: this.#index });
      })
      .on(Node_GetClientAllocs, async ({ MinQueryIndex }, options) => {
        this.#fail('Node.GetClientAllocs');
        const generation = this.#generation;
        while (this.#index <= MinQueryIndex && this.#generation === generation)
          await this.#nextChange(options?.signal);
        return make(Node_GetClientAllocs.reply, {
          Allocs: Object.fromEntries([...this.#allocs].map(([id, alloc]) => [id, alloc.AllocModifyIndex])),
          Index: this.#index,
        });
      })
      .on(Ingress_GetNodeAddresses, async ({ Digest }, options) => {
        while (Digest !== '') await this.#nextChange(options?.signal);
        return make(Ingress_GetNodeAddresses.reply, { Digest: 'no nodes' });
      })
      .on(Network_GetEgress, () => {
        throw new AppError('unsupported', "rpc: can't find method Network.GetEgress");
      })
      .on(Alloc_GetAlloc, ({ AllocID }) =>
        make(Alloc_GetAlloc.reply, { Alloc: this.#allocs.get(AllocID) ?? null, Index: this.#index }),
      )
      .on(Alloc_GetAllocs, ({ AllocIDs }) => {
        this.#fail('Alloc.GetAllocs');
        return make(Alloc_GetAllocs.reply, {
          Allocs: (AllocIDs ?? []).flatMap((id) => this.#allocs.get(id) ?? []),
          Index: this.#index,
        });
      });
  }

  /** Places or changes an allocation. */
  put(alloc: Allocation): void {
    this.#index += 1;
    this.#allocs.set(alloc.ID, { ...alloc, AllocModifyIndex: this.#index, ModifyIndex: this.#index });
    this.#changed();
  }

  /** Sets an allocation's desired status to stop. */
  stop(allocId: string): void {
    const alloc = this.#allocs.get(allocId);
    if (alloc) this.put({ ...alloc, DesiredStatus: 'stop' });
  }

  /** Simulates a snapshot restore to these allocations at this index. */
  restore(allocs: readonly Allocation[], index: number): void {
    this.#index = index;
    this.#generation += 1;
    this.#allocs.clear();
    for (const alloc of allocs) this.#allocs.set(alloc.ID, alloc);
    this.#changed();
  }

  /** Removes an allocation, as garbage collection would. */
  forget(allocId: string): void {
    this.#index += 1;
    this.#allocs.delete(allocId);
    this.#changed();
  }

  /** Returns the client's latest update of an allocation. */
  last(allocId: string): Allocation | undefined {
    return this.reports.findLast((alloc) => alloc.ID === allocId);
  }

  /** Resolves when the condition holds after a report or heartbeat. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.#nextChange(undefined);
  }

  async untilStatus(allocId: string, status: string): Promise<Allocation> {
    await this.until(() => this.last(allocId)?.ClientStatus === status);
    const alloc = this.last(allocId);
    if (!alloc) throw new Error('no report');
    return alloc;
  }

  #nodeReply(schema: typeof Node_Register.reply): NodeUpdateResponse {
    return make(schema, {
      HeartbeatTTL: this.heartbeatTtlNs,
      Index: this.heartbeatIndex,
      NumNodes: 1,
      RollingRestarts: this.rollsRestarts,
      SchedulingEligibility: 'eligible',
      Servers: [],
    });
  }

  #fail(method: string): void {
    const error = this.failures.get(method)?.shift();
    if (error) throw error;
  }

  #changed(): void {
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const wake of waiters) wake();
  }

  #nextChange(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiters.add(resolve);
      signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
  }
}

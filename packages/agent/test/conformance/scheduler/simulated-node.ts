// SPDX-License-Identifier: MPL-2.0
// A client node that speaks Nomad's RPC to either product and runs no process. It reports only when it is told to, so that
// both servers see the same reports in the same order. `conformance/nomad` compares the real clients.

import {
  Alloc_GetAllocs,
  Allocation,
  make,
  type Node,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateAlloc,
  Node_UpdateStatus,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  TaskEvent,
  TaskState,
} from '@serai/api';
import { seededRandom } from '#base';
import { mockNode, mockNodeResources } from '#testing';
import type { Cluster } from './cluster.ts';

type Phase = 'running' | 'finished' | 'failed' | 'killed';

const eventsOf: Readonly<Record<Phase, readonly string[]>> = {
  running: ['Started'],
  finished: ['Started', 'Terminated'],
  failed: ['Started', 'Terminated', 'Not Restarting'],
  killed: ['Started', 'Killing', 'Terminated', 'Killed'],
};

/** Milliseconds by which task times are backdated, so that a short reschedule delay has already passed. */
const backdateMs = 60_000;

/** Returns a node that is so large that its load does not influence scores. */
export function largeNode(datacenter: string, name: string, more: Partial<Node> = {}): Node {
  const random = seededRandom(`${datacenter}/${name}`);
  const { Attributes } = mockNode();
  return mockNode({
    ID: random.uuid(),
    SecretID: random.uuid(),
    Name: name,
    Datacenter: datacenter,
    Status: 'initializing',
    Meta: { name, rack: name === 'c' ? 'r2' : 'r1' },
    NodeResources: mockNodeResources({
      Cpu: { CpuShares: 1_000_000, TotalCpuCores: 4, ReservableCpuCores: [0, 1, 2, 3] },
      Memory: { MemoryMB: 1_000_000 },
      Disk: { DiskMB: 10_000_000 },
    }),
    ...more,
    Attributes: { ...Attributes, 'nomad.version': '1.11.3', 'serai.version': '0.6.0', ...more.Attributes },
  });
}

/** A node whose tasks do what their variable BEHAVIOR says: `crash`, stay `unhealthy`, or run. */
export class SimulatedNode {
  readonly node: Node;
  /** The name of each allocation that was started here. */
  readonly started: string[] = [];
  isDown = false;
  readonly #cluster: Cluster;
  readonly #allocs = new Map<string, Allocation>();
  readonly #phases = new Map<string, Phase>();
  readonly #reported = new Map<string, string>();
  readonly #health = new Map<string, Allocation['DeploymentStatus']>();

  constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.node = node;
  }

  /** The allocations whose tasks are running. */
  get running(): Allocation[] {
    return [...this.#allocs.values()].filter(({ ID }) => this.#phases.get(ID) === 'running');
  }

  /** Registers the node, reports what it did while it was down, and marks it ready. */
  async connect(): Promise<void> {
    await this.#call(Node_Register, { Node: this.node, ...(!this.isDown && { AuthToken: '' }) });
    await this.#call(Node_UpdateStatus, { NodeID: this.node.ID, Status: 'ready' });
    if (!this.isDown) return;
    this.isDown = false;
    await this.sync();
    await this.#call(Node_UpdateStatus, { NodeID: this.node.ID, Status: 'ready' });
  }

  /** Marks the node down, as a missed heartbeat does. */
  async disconnect(): Promise<void> {
    this.isDown = true;
    await this.#call(Node_UpdateStatus, { NodeID: this.node.ID, Status: 'down' });
  }

  /** Ends an allocation's tasks. The next `sync` reports it. */
  end(allocId: string, phase: 'finished' | 'failed'): void {
    this.#phases.set(allocId, phase);
  }

  async sync(): Promise<void> {
    await this.report(await this.pull());
  }

  /** Fetches the node's allocations, starts and stops their tasks, and returns what there is to report. */
  async pull(): Promise<Allocation[]> {
    if (this.isDown) return [];
    const { ID: NodeID, SecretID } = this.node;
    const { Allocs } = await this.#call(Node_GetClientAllocs, { NodeID, SecretID });
    for (const id of this.#allocs.keys()) if (!Allocs?.[id]) this.#allocs.delete(id);
    const AllocIDs = Object.entries(Allocs ?? {}).flatMap(([id, index]) =>
      this.#allocs.get(id)?.AllocModifyIndex === index ? [] : [id],
    );
    const changed = AllocIDs.length > 0 ? (await this.#call(Alloc_GetAllocs, { AllocIDs })).Allocs : [];
    for (const alloc of changed ?? []) this.#apply(alloc);
    return [...this.#allocs.values()].flatMap((alloc) => this.#newsOf(alloc));
  }

  async report(Alloc: readonly Allocation[]): Promise<void> {
    if (Alloc.length > 0) await this.#call(Node_UpdateAlloc, { Alloc });
  }

  #apply(alloc: Allocation): void {
    this.#allocs.set(alloc.ID, alloc);
    if (alloc.ClientStatus === 'unknown') this.#reported.delete(alloc.ID);
    const phase = this.#phases.get(alloc.ID);
    if (alloc.DesiredStatus !== 'run') {
      if (phase === undefined || phase === 'running') this.#phases.set(alloc.ID, 'killed');
    } else if (phase === undefined) {
      this.started.push(alloc.Name);
      this.#phases.set(alloc.ID, behaviorOf(alloc) === 'crash' ? 'failed' : 'running');
    }
  }

  #newsOf(alloc: Allocation): Allocation[] {
    const phase = this.#phases.get(alloc.ID) ?? 'running';
    const key = phase === 'running' ? `running in ${alloc.DeploymentID}` : phase;
    const before = this.#reported.get(alloc.ID);
    if (before === key) return [];
    this.#reported.set(alloc.ID, key);
    const at = new Date(this.#cluster.nowMs() - backdateMs).toISOString();
    const state = make(TaskState, {
      State: phase === 'running' ? 'running' : 'dead',
      Failed: phase === 'failed',
      StartedAt: at,
      ...(phase !== 'running' && { FinishedAt: at }),
      Events: eventsOf[phase].map((Type) => make(TaskEvent, { Type, Time: Date.parse(at) * 1e6 })),
    });
    // A client judges health once for each deployment.
    const isJudged =
      (alloc.Job?.Type === 'service' || alloc.DeploymentID !== '') &&
      (phase === 'running' || before === undefined) &&
      phase !== 'killed';
    const Healthy = phase === 'running' && behaviorOf(alloc) !== 'unhealthy';
    const Timestamp = new Date(this.#cluster.nowMs()).toISOString();
    if (isJudged) this.#health.set(alloc.ID, { Healthy, Timestamp, Canary: false, ModifyIndex: 0 });
    return [
      make(Allocation, {
        ID: alloc.ID,
        NodeID: this.node.ID,
        ClientStatus: phase === 'running' || phase === 'failed' ? phase : 'complete',
        TaskStates: { t: state },
        DeploymentStatus: this.#health.get(alloc.ID) ?? null,
      }),
    ];
  }

  #call<M extends RpcMethod>(method: M, args: Partial<RequestOf<M>>): Promise<ReplyOf<M>> {
    const all = { Region: 'global', AuthToken: this.node.SecretID, ...args };
    return this.#cluster.rpc.call(method, make(method.request, all) as RequestOf<M>);
  }
}

const behaviorOf = ({ Job, TaskGroup }: Allocation): string | undefined =>
  Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup)?.Tasks?.[0]?.Env?.['BEHAVIOR'];

// SPDX-License-Identifier: MPL-2.0
// A client agent without tasks, made as cheap as possible so that five thousand of them leave the CPU to the server. It
// makes the same calls as a real client: it registers, sends heartbeats, waits for its allocations with blocking
// queries, fetches new ones and immediately reports them as running.

import {
  Alloc_GetAllocs,
  type Allocation,
  list,
  make,
  type Node,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateAlloc,
  Node_UpdateStatus,
  type Static,
  str,
  struct,
  TaskState,
} from '@serai/api';
import type { Clock, TaskSet, Timer } from '#base';
import type { RpcCaller } from '#rpc';

const waitNs = 300e9;
const retryMs = 1_000;
/** An allocation is `unknown` when its node has returned, until that reports it. */
const liveStatuses = ['pending', 'running', 'unknown'];

/**
 * Decodes only these fields. The server sends full allocations with their jobs, which real clients decode on five
 * thousand CPUs; here they share one.
 */
const Fetched = struct('Allocation', {
  ID: str,
  Namespace: str,
  NodeID: str,
  JobID: str,
  DesiredStatus: str,
  ClientStatus: str,
});
const fetchAllocs = { ...Alloc_GetAllocs, reply: struct('AllocsGetResponse', { Allocs: list(Fetched) }) };

export interface SimulatedClientDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly tasks: TaskSet;
  /** Called after each accepted report, with the job of each allocation that is now running. */
  readonly onRunning: (jobs: readonly string[]) => void;
}

export class SimulatedClient {
  readonly #node: Node;
  readonly #with: SimulatedClientDependencies;
  readonly #caller: { readonly Region: string; readonly AuthToken: string };
  #heartbeat: Timer | undefined;
  /** The index of the last list of allocations that it has acted on, and the IDs in that list. */
  #seen: { readonly index: number; readonly ids: readonly string[] } = { index: 0, ids: [] };
  /** Each client has its own signal. One shared by thousands is slow, because all its listeners are in one list. */
  readonly #stopping = new AbortController();

  constructor(node: Node, dependencies: SimulatedClientDependencies) {
    this.#node = node;
    this.#with = dependencies;
    this.#caller = { Region: 'global', AuthToken: node.SecretID };
  }

  /** Resolves once the node is ready. */
  async start(): Promise<void> {
    const { rpc, tasks } = this.#with;
    const Node: Node = { ...this.#node, Status: 'initializing' };
    await this.#untilDone(async () => {
      await rpc.call(Node_Register, make(Node_Register.request, { Region: 'global', Node }));
      await this.#beat();
    });
    tasks.run(`client ${this.#node.Name}`, () => this.#untilDone(() => this.#work(this.#stopping.signal)));
  }

  stop(): void {
    this.#heartbeat?.cancel();
    this.#stopping.abort();
  }

  /** Retries until the work succeeds, as a real client does. */
  async #untilDone(work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopping;
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (signal.aborted) return;
        console.error(`${this.#node.Name} tries again after ${error}`);
        await this.#with.clock.sleep(retryMs, signal);
      }
    }
  }

  async #beat(): Promise<void> {
    const { rpc, clock, tasks } = this.#with;
    const reply = await rpc.call(
      Node_UpdateStatus,
      make(Node_UpdateStatus.request, { ...this.#caller, NodeID: this.#node.ID, Status: 'ready' }),
    );
    // A node that was marked down is ready again only once it has reported its allocations.
    if (reply.Index !== 0 && this.#seen.ids.length > 0)
      tasks.run('report again', () => this.#untilDone(() => this.#fetchAndReport(this.#seen.ids, 0)));
    this.#heartbeat = clock.after(
      Math.max(1_000, reply.HeartbeatTTL / 1e6),
      () => tasks.run('heartbeat', () => this.#untilDone(() => this.#beat())),
      { unref: true },
    );
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { rpc } = this.#with;
    while (!signal.aborted) {
      const { index } = this.#seen;
      const request = make(Node_GetClientAllocs.request, {
        ...this.#caller,
        NodeID: this.#node.ID,
        SecretID: this.#node.SecretID,
        MinQueryIndex: index,
        MaxQueryTime: waitNs,
        AllowStale: index > 0,
      });
      const wanted = await rpc.call(Node_GetClientAllocs, request, { signal });
      if (wanted.Index <= index) continue;
      const ids = Object.keys(wanted.Allocs ?? {});
      const fresh = ids.filter((id) => (wanted.Allocs?.[id] ?? 0) > index);
      const newest = Math.max(...fresh.map((id) => wanted.Allocs?.[id] ?? 0));
      if (fresh.length > 0) await this.#fetchAndReport(fresh, newest - 1);
      this.#seen = { index: wanted.Index, ids };
    }
  }

  async #fetchAndReport(ids: readonly string[], after: number): Promise<void> {
    const { signal } = this.#stopping;
    const { rpc, onRunning } = this.#with;
    const asked = { ...this.#caller, AllocIDs: ids, AllowStale: true, MinQueryIndex: after };
    const fetched = await rpc.call(fetchAllocs, make(Alloc_GetAllocs.request, asked), { signal });
    const news = (fetched.Allocs ?? []).filter(({ ClientStatus }) => liveStatuses.includes(ClientStatus));
    if (news.length === 0) return;
    const request = make(Node_UpdateAlloc.request, { ...this.#caller, Alloc: news.map(reportOf) });
    await rpc.call(Node_UpdateAlloc, request, { signal });
    onRunning(news.filter(({ DesiredStatus }) => DesiredStatus === 'run').map(({ JobID }) => JobID));
  }
}

const task = make(TaskState, { State: 'running', StartedAt: '2026-01-01T00:00:00Z' });

/** Returns a report that the allocation runs or has stopped, as desired. The other fields are zero, so they are not sent. */
function reportOf({ ID, Namespace, NodeID, JobID, DesiredStatus }: Static<typeof Fetched>): Allocation {
  const runs = DesiredStatus === 'run';
  const report: Partial<Allocation> = {
    ID,
    Namespace,
    NodeID,
    JobID,
    ClientStatus: runs ? 'running' : 'complete',
    TaskStates: { task: runs ? task : { ...task, State: 'dead' } },
  };
  return report as Allocation;
}

// SPDX-License-Identifier: MPL-2.0
// A fake client node for server tests.

import {
  Alloc_GetAllocs,
  Allocation,
  type AllocDeploymentStatus,
  make,
  type Node,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateAlloc,
  Node_UpdateStatus,
  ServiceCheckState,
  TaskEvent,
} from '@serai/api';
import type { Clock, Timer } from '#base';
import type { RpcCaller } from '#rpc';

/** The status that a fake node reports for an allocation that should run. */
export interface FakeOutcome {
  readonly status: 'pending' | 'running' | 'complete' | 'failed';
  /** Deployment or migration health. Null means not yet known. */
  readonly healthy?: boolean | null;
  /** The type of a task event to report. */
  readonly event?: string;
  readonly exitCode?: number;
  readonly details?: TaskEvent['Details'];
  /** The verdict of the container's health check. */
  readonly check?: Partial<ServiceCheckState>;
}

/** The status that a fake client node in server tests reports for its allocations by default: running and healthy. */
export const healthyOutcome: FakeOutcome = { status: 'running', healthy: true };

/**
 * Options of a fake client node in server tests: the node to register, and the status to report for each allocation.
 */
export interface FakeNodeOptions {
  readonly node: Node;
  /** Decides the status of each allocation that should run. Called repeatedly until the allocation is terminal. */
  readonly outcome?: (alloc: Allocation) => FakeOutcome;
}

/** A client node that runs no tasks: it registers, heartbeats, and reports the allocation statuses that the test chooses. */
export class FakeNode {
  readonly node: Node;
  /** May be replaced while the test runs. */
  outcome: (alloc: Allocation) => FakeOutcome;
  /** A silent node sends neither heartbeats nor updates. */
  silent = false;
  /** While this is set, allocations keep running although they should stop. */
  ignoresStops = false;
  heartbeats = 0;
  readonly #rpc: RpcCaller;
  readonly #clock: Clock;
  /** Allocations as last fetched from the server, by ID. */
  readonly #allocs = new Map<string, Allocation>();
  /** The last reported status of each allocation. */
  readonly #reported = new Map<string, string>();
  /** Outcomes set by `force`, by allocation ID. */
  readonly #forced = new Map<string, FakeOutcome>();
  #timer: Timer | undefined;

  constructor(options: FakeNodeOptions, dependencies: { rpc: RpcCaller; clock: Clock }) {
    this.node = options.node;
    this.outcome = options.outcome ?? (() => healthyOutcome);
    this.#rpc = dependencies.rpc;
    this.#clock = dependencies.clock;
  }

  get id(): string {
    return this.node.ID;
  }

  /** Registers the node, marks it ready and starts heartbeating. */
  async start(): Promise<void> {
    await this.register();
    await this.heartbeat();
  }

  async register(): Promise<void> {
    const Node: Node = { ...this.node, Status: 'initializing' };
    await this.#rpc.call(Node_Register, make(Node_Register.request, { Region: 'global', Node }));
  }

  /** No more heartbeats and reports until `start` or `wake`. */
  goSilent(): void {
    this.silent = true;
    this.#timer?.cancel();
  }

  /** Resumes heartbeats and updates, with the allocations unchanged. */
  async wake(): Promise<void> {
    this.silent = false;
    await this.heartbeat();
  }

  stop(): void {
    this.goSilent();
  }

  async heartbeat(): Promise<void> {
    const reply = await this.#rpc.call(
      Node_UpdateStatus,
      make(Node_UpdateStatus.request, { Region: 'global', NodeID: this.id, Status: 'ready' }),
    );
    this.heartbeats += 1;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(Math.max(1, reply.HeartbeatTTL / 1e6), () => {
      if (this.silent) return;
      this.heartbeat().catch(() => {
        // The server is gone: the test is over, or restarts it and the node.
      });
    });
  }

  /** The node's allocations, in order of creation. */
  get allocs(): readonly Allocation[] {
    return [...this.#allocs.values()].sort((a, b) => a.CreateIndex - b.CreateIndex);
  }

  /** Overrides the outcome of one allocation. */
  force(allocId: string, outcome: FakeOutcome): void {
    this.#forced.set(allocId, outcome);
  }

  /** Fetches the node's allocations and reports status changes. Returns true if it reported any. */
  async sync(): Promise<boolean> {
    if (this.silent) return false;
    await this.#pull();
    const news = [...this.#allocs.values()].flatMap((alloc) => this.#newsOf(alloc));
    if (news.length === 0) return false;
    await this.#rpc.call(Node_UpdateAlloc, make(Node_UpdateAlloc.request, { Region: 'global', Alloc: news }));
    for (const alloc of news) this.#reported.set(alloc.ID, textOf(alloc));
    return true;
  }

  async #pull(): Promise<void> {
    const list = await this.#rpc.call(
      Node_GetClientAllocs,
      make(Node_GetClientAllocs.request, {
        Region: 'global',
        NodeID: this.id,
        SecretID: this.node.SecretID,
      }),
    );
    const wanted = Object.entries(list.Allocs ?? {});
    for (const id of this.#allocs.keys()) if (!(id in (list.Allocs ?? {}))) this.#allocs.delete(id);
    const changed = wanted.filter(([id, index]) => this.#allocs.get(id)?.AllocModifyIndex !== index);
    if (changed.length === 0) return;
    const reply = await this.#rpc.call(
      Alloc_GetAllocs,
      make(Alloc_GetAllocs.request, { Region: 'global', AllocIDs: changed.map(([id]) => id) }),
    );
    for (const alloc of reply.Allocs ?? []) {
      // Report again if it was marked unknown while the node was silent, or has moved to another deployment.
      const moved = this.#allocs.get(alloc.ID)?.DeploymentID !== alloc.DeploymentID;
      if (alloc.ClientStatus === 'unknown' || moved) this.#reported.delete(alloc.ID);
      this.#allocs.set(alloc.ID, alloc);
    }
  }

  #newsOf(alloc: Allocation): Allocation[] {
    const before = this.#reported.get(alloc.ID);
    if (before !== undefined && isOver(before)) return [];
    const report = this.#reportOf(alloc);
    return textOf(report) === before ? [] : [report];
  }

  #reportOf(alloc: Allocation): Allocation {
    const { status, healthy = null, event, exitCode = 0, details = null, check } = this.#outcomeOf(alloc);
    const finished = status === 'complete' || status === 'failed';
    const health: AllocDeploymentStatus | null =
      healthy === null
        ? null
        : { Canary: false, Healthy: healthy, Timestamp: this.#clock.nowIso(), ModifyIndex: 0 };
    return make(Allocation, {
      ID: alloc.ID,
      NodeID: this.id,
      Namespace: alloc.Namespace,
      JobID: alloc.JobID,
      ClientStatus: status,
      DeploymentStatus: health,
      TaskStates: {
        web: {
          State: finished ? 'dead' : status,
          Failed: status === 'failed',
          Restarts: 0,
          LastRestart: '0001-01-01T00:00:00Z',
          StartedAt: this.#clock.nowIso(),
          FinishedAt: finished ? this.#clock.nowIso() : '0001-01-01T00:00:00Z',
          Events:
            event === undefined
              ? null
              : [
                  make(TaskEvent, {
                    Type: event,
                    ExitCode: exitCode,
                    ...(details && { Details: details, Time: this.#clock.nowMs() * 1e6 }),
                  }),
                ],
          TaskHandle: null,
          ...(check && { Healthcheck: make(ServiceCheckState, check) }),
        },
      },
    });
  }

  #outcomeOf(alloc: Allocation): FakeOutcome {
    if (alloc.DesiredStatus !== 'run' && !this.ignoresStops) return { status: 'complete' };
    return this.#forced.get(alloc.ID) ?? this.outcome(alloc);
  }
}

/** The fields whose change triggers an update. Timestamps are excluded. */
function textOf(alloc: Allocation): string {
  return `${alloc.ClientStatus} ${alloc.DeploymentStatus?.Healthy ?? ''}`;
}

function isOver(text: string): boolean {
  return text.startsWith('complete') || text.startsWith('failed');
}

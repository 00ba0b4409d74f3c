// SPDX-License-Identifier: MPL-2.0
// An allocation on a simulated machine: it waits for its predecessor, starts, runs, becomes healthy and is stopped. It
// reports to the servers as the client's alloc runner does, and uses the client's own health rules.

import {
  type Allocation,
  Allocation as AllocationSchema,
  type AllocDeploymentStatus,
  make,
  type TaskState,
} from '@serai/api';
import type { Timer } from '#base';
import { healthPolicyOf, healthVerdict } from '#client';
import { findTaskGroup, isServerTerminal } from '#model';
import type { Agent, Process } from './machine.ts';
import { short } from './trace.ts';

const never = '0001-01-01T00:00:00Z';

export interface SavedAlloc {
  readonly alloc: Allocation;
  readonly phase: 'waiting' | 'running' | 'over';
  readonly failed: boolean;
  readonly startedAt: string;
  readonly finishedAt: string;
  readonly health: AllocDeploymentStatus | null;
}

export class LocalAlloc {
  readonly id: string;
  readonly #agent: Agent;
  #alloc: Allocation;
  #phase: SavedAlloc['phase'] = 'waiting';
  #failed = false;
  #startedAt = never;
  #finishedAt = never;
  #health: AllocDeploymentStatus | null;
  #start: Timer | undefined;
  #stop: Timer | undefined;
  #healthTimer: Timer | undefined;
  #watchedSinceMs = 0;
  #onDestroyed: (() => void) | undefined;

  constructor(agent: Agent, alloc: Allocation, saved: SavedAlloc | undefined) {
    this.id = alloc.ID;
    this.#agent = agent;
    this.#alloc = alloc;
    this.#health = saved ? saved.health : alloc.DeploymentStatus;
    if (!saved) return;
    this.#phase = saved.phase;
    this.#failed = saved.failed;
    this.#startedAt = saved.startedAt;
    this.#finishedAt = saved.finishedAt;
  }

  get alloc(): Allocation {
    return this.#alloc;
  }
  get isOver(): boolean {
    return this.#phase === 'over';
  }
  get saved(): SavedAlloc {
    return {
      alloc: this.#alloc,
      phase: this.#phase,
      failed: this.#failed,
      startedAt: this.#startedAt,
      finishedAt: this.#finishedAt,
      health: this.#health,
    };
  }

  /**
   * Restores the allocation after an agent start: reattaches to what is still running, and restarts what the machine
   * lost.
   */
  restore(): void {
    if (this.#phase === 'over') return;
    const process = this.#agent.machine.processes.get(this.id);
    if (this.#phase === 'running' && process?.exit) {
      this.onExit(process);
      return;
    }
    if (this.#phase === 'running' && !process) this.#phase = 'waiting';
    if (isServerTerminal(this.#alloc)) this.#beginStop();
    else if (this.#phase === 'waiting') this.tryStart();
    else this.#watchHealth();
  }

  /** Starts the allocation unless a previous or preempted allocation has yet to stop. */
  tryStart(): void {
    if (this.#phase !== 'waiting' || this.#start || this.#stop) return;
    if (isServerTerminal(this.#alloc)) {
      this.#over(false);
      return;
    }
    const before = [this.#alloc.PreviousAllocation, ...(this.#alloc.PreemptedAllocations ?? [])];
    if (before.some((id) => id !== '' && !this.#agent.isOver(id))) return;
    const { clock, random } = this.#agent;
    this.#start = clock.after(20 + random.int(2_000), () => {
      this.#start = undefined;
      if (this.#phase !== 'waiting') return;
      this.#phase = 'running';
      this.#startedAt = clock.nowIso();
      this.#trace('started');
      this.#agent.machine.run(this.#alloc);
      this.#agent.report(this, true);
      this.#watchHealth();
    });
  }

  /** Applies an update from the servers. */
  change(alloc: Allocation): void {
    const moved = alloc.DeploymentID !== this.#alloc.DeploymentID;
    this.#alloc = alloc;
    if (moved) this.#health = alloc.DeploymentStatus;
    else if (this.#health && alloc.DeploymentStatus)
      this.#health = { ...this.#health, Canary: alloc.DeploymentStatus.Canary };
    if (isServerTerminal(alloc)) this.#beginStop();
    else if (moved && this.#phase === 'running') this.#watchHealth();
  }

  /** Stops the allocation regardless of its desired status, then calls `onDestroyed`. */
  destroy(onDestroyed: () => void): void {
    if (this.#onDestroyed) return;
    this.#onDestroyed = onDestroyed;
    if (this.#phase === 'over') onDestroyed();
    else this.#beginStop();
  }

  detach(): void {
    this.#start?.cancel();
    this.#stop?.cancel();
    this.#healthTimer?.cancel();
  }

  onExit(process: Process): void {
    if (this.#phase === 'running') this.#over(process.exit === 'failed' && !this.#stop);
  }

  update(): Allocation {
    const { ID, NodeID, Namespace, JobID } = this.#alloc;
    const status = this.#clientStatus();
    return make(AllocationSchema, {
      ID,
      NodeID,
      Namespace,
      JobID,
      ClientStatus: status,
      ClientDescription: status,
      TaskStates: { web: this.#taskState() },
      DeploymentStatus: this.#health,
    });
  }

  #clientStatus(): string {
    if (this.#phase === 'waiting') return 'pending';
    if (this.#phase === 'running') return 'running';
    return this.#failed ? 'failed' : 'complete';
  }

  #taskState(): TaskState {
    const states = { waiting: 'pending', running: 'running', over: 'dead' } as const;
    return {
      State: states[this.#phase],
      Failed: this.#failed,
      Restarts: 0,
      LastRestart: never,
      StartedAt: this.#startedAt,
      FinishedAt: this.#finishedAt,
      Events: null,
      TaskHandle: null,
    };
  }

  #beginStop(): void {
    if (this.#phase === 'over' || this.#stop) return;
    this.#start?.cancel();
    this.#healthTimer?.cancel();
    const { clock, random, machine } = this.#agent;
    this.#stop = clock.after(random.int(3_000), () => {
      const process = machine.processes.get(this.id);
      if (process && !process.exit) machine.end(process, 'complete');
      if (this.#phase !== 'over') this.#over(false);
    });
  }

  #over(failed: boolean): void {
    this.#phase = 'over';
    this.#failed = failed;
    this.#finishedAt = this.#agent.clock.nowIso();
    this.detach();
    this.#trace(failed ? 'failed' : 'ended');
    this.#judgeHealth();
    this.#agent.report(this, true);
    this.#agent.onOver();
    this.#onDestroyed?.();
  }

  #watchHealth(): void {
    this.#watchedSinceMs = this.#agent.clock.nowMs();
    this.#judgeHealth();
  }

  #judgeHealth(): void {
    this.#healthTimer?.cancel();
    const { Job: job, TaskGroup } = this.#alloc;
    const group = findTaskGroup(job, TaskGroup);
    if (!job || !group || isServerTerminal(this.#alloc)) return;
    const policy = healthPolicyOf({ ...this.#alloc, DeploymentStatus: this.#health }, job, group);
    if (!policy) return;
    const { clock } = this.#agent;
    const tasks = [{ name: 'web', phase: 'main' as const, sidecar: false, state: this.#taskState() }];
    const verdict = healthVerdict({
      policy,
      tasks,
      checks: [],
      nowMs: clock.nowMs(),
      beganMs: this.#watchedSinceMs,
    });
    if (verdict.kind === 'unknown') {
      if (this.#phase === 'over') return;
      const delayMs = Math.max(1, verdict.againAtMs - clock.nowMs());
      this.#healthTimer = clock.after(delayMs, () => this.#judgeHealth());
      return;
    }
    this.#health = {
      Healthy: verdict.kind === 'healthy',
      Timestamp: clock.nowIso(),
      Canary: this.#health?.Canary ?? false,
      ModifyIndex: this.#health?.ModifyIndex ?? 0,
    };
    this.#agent.report(this, true);
  }

  #trace(what: string): void {
    const { machine } = this.#agent;
    machine.deps.trace.add(`${machine.name} ${what} alloc ${short(this.id)} ${this.#alloc.Name}`);
  }
}

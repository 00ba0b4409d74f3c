// SPDX-License-Identifier: MPL-2.0
// Invariants that must hold after faults have ended and the cluster has had time to settle. Each function reports the
// remaining violations.

import { isDeepStrictEqual } from 'node:util';
import type { Allocation, Job, Node, TaskGroup, TaskGroupSummary } from '@serai/api';
import { isSkippedGroup, summaryCounter, tasksUpdated } from '#model';
import type { ServerContext } from '#server';
import type { StateSnapshot } from '#state';
import type { Machine } from '../machine.ts';
import { isOpen, type JobRecord } from '../operator.ts';
import { short } from '../trace.ts';
import { freeOf, hasEnded } from './node-room.ts';

export interface RestInput {
  readonly state: StateSnapshot;
  readonly context: ServerContext;
  readonly machines: readonly Machine[];
  readonly jobs: ReadonlyMap<string, JobRecord>;
}

export interface Finding {
  readonly rule: string;
  readonly detail: string;
}

/** Checks all invariants. An empty result means that the cluster is settled and correct. */
export function findingsAtRest(input: RestInput): Finding[] {
  const findings: Finding[] = [];
  for (const [rule, check] of rules) for (const detail of check(input)) findings.push({ rule, detail });
  return findings;
}

const rules: readonly (readonly [string, (input: RestInput) => Iterable<string>])[] = [
  ['nodes-ready', nodesReady],
  ['tasks-alive', tasksAlive],
  ['count', counts],
  ['name-twice', namesTwice],
  ['stopped-job', stoppedJobs],
  ['acknowledged', acknowledged],
  ['deployment-open', deploymentsOpen],
  ['eval-open', evalsOpen],
  ['drained', drained],
  ['summary', summaries],
  ['job-status', jobStatuses],
  ['periodic', periodic],
];

function* nodesReady({ state, machines }: RestInput): Generator<string> {
  for (const machine of machines) {
    const node = state.node(machine.node.ID);
    if (node?.Status !== 'ready')
      yield `${machine.name} ${short(machine.node.ID)} is ${node?.Status ?? 'unknown'}`;
  }
}

/** Checks that the running tasks match the state tables. */
function* tasksAlive({ state, machines }: RestInput): Generator<string> {
  const running = new Map<string, string>();
  for (const machine of machines) {
    for (const { allocId } of machine.running) running.set(allocId, machine.name);
  }
  for (const [id, name] of running) {
    const alloc = state.alloc(id);
    if (!alloc) yield `alloc ${short(id)} runs on ${name} and is not known`;
    else if (alloc.DesiredStatus !== 'run')
      yield `alloc ${short(id)} ${alloc.Name} runs on ${name} and should ${alloc.DesiredStatus}`;
    else if (alloc.ClientStatus !== 'running')
      yield `alloc ${short(id)} ${alloc.Name} runs on ${name} and is shown as ${alloc.ClientStatus}`;
  }
  for (const alloc of state.list('allocs')) {
    if (hasEnded(alloc) || running.has(alloc.ID)) continue;
    yield `alloc ${short(alloc.ID)} ${alloc.Name} is ${alloc.DesiredStatus}/${alloc.ClientStatus} and does not run`;
  }
}

function liveOf(state: StateSnapshot, job: Job, group?: string): Allocation[] {
  return state
    .allocsIncludingPurged(job.Namespace, job.ID)
    .filter(
      (alloc) =>
        alloc.DesiredStatus === 'run' &&
        !hasEnded(alloc) &&
        (group === undefined || alloc.TaskGroup === group) &&
        alloc.Job?.CreateIndex === job.CreateIndex,
    );
}

/** Leaves out the canaries of an open deployment, which wait while another group's have no room. See `deploymentsOpen`. */
const withoutCanaries = (state: StateSnapshot, allocs: readonly Allocation[]): Allocation[] =>
  allocs.filter(
    ({ DeploymentID, DeploymentStatus }) =>
      !(DeploymentStatus?.Canary && isOpen(state.deployment(DeploymentID)?.Status ?? '')),
  );

function usableNodes(state: StateSnapshot): Node[] {
  return [...state.nodes()].filter(
    (node) => node.Status === 'ready' && node.SchedulingEligibility === 'eligible' && !node.DrainStrategy,
  );
}

/** Returns whether one more allocation of this group fits on the node. Ports are dynamic and plentiful. */
function fits(state: StateSnapshot, node: Node, group: TaskGroup): boolean {
  const free = freeOf(node, state.allocsByNode(node.ID));
  const ask = { cpu: 0, memory: 0, disk: group.EphemeralDisk?.SizeMB ?? 0 };
  for (const task of group.Tasks ?? []) {
    ask.cpu += task.Resources?.CPU ?? 0;
    ask.memory += task.Resources?.MemoryMB ?? 0;
  }
  return free.cpu >= ask.cpu && free.memory >= ask.memory && free.disk >= ask.disk;
}

function* counts({ state }: RestInput): Generator<string> {
  for (const job of state.jobs()) {
    if (job.Stop || job.Periodic || job.ParameterizedJob) continue;
    for (const group of job.TaskGroups ?? []) {
      if (job.Type === 'service' && group.Run !== 'once') yield* serviceCount(state, job, group);
      if (job.Type === 'system') yield* systemCount(state, job, group);
      if (job.Type === 'batch') yield* batchCount(state, job, group);
    }
  }
}

function* serviceCount(state: StateSnapshot, job: Job, group: TaskGroup): Generator<string> {
  const live = withoutCanaries(state, liveOf(state, job, group.Name));
  const what = `${job.ID} v${job.Version} group ${group.Name}`;
  if (live.length > group.Count) yield `${what}: ${live.length} run, count is ${group.Count}`;
  const old = live.filter(({ Job }) =>
    Job && isSkippedGroup(job, group.Name)
      ? tasksUpdated(job, Job, group.Name)
      : Job?.Version !== job.Version,
  );
  // Without free capacity, an update is blocked.
  const waits = state.evalsByJob(job.Namespace, job.ID).some((evaluation) => evaluation.Status === 'blocked');
  if (old.length > 0 && !waits)
    yield `${what}: alloc ${short(old[0]?.ID ?? '')} is of v${old[0]?.Job?.Version}`;
  if (live.length < group.Count && usableNodes(state).some((node) => fits(state, node, group)))
    yield `${what}: ${live.length} of ${group.Count} run although there is room`;
}

function* systemCount(state: StateSnapshot, job: Job, group: TaskGroup): Generator<string> {
  const live = liveOf(state, job, group.Name);
  const onNode = new Map<string, number>();
  for (const alloc of live) onNode.set(alloc.NodeID, (onNode.get(alloc.NodeID) ?? 0) + 1);
  for (const [nodeId, count] of onNode)
    if (count > 1) yield `${job.ID} v${job.Version}: ${count} on node ${short(nodeId)}`;
  for (const node of usableNodes(state)) {
    if (onNode.has(node.ID) || !fits(state, node, group)) continue;
    const failedHere = state
      .allocsByNode(node.ID)
      .some(
        (alloc) => alloc.JobID === job.ID && alloc.ClientStatus === 'failed' && alloc.DesiredStatus === 'run',
      );
    // A failed system allocation is not rescheduled.
    if (!failedHere)
      yield `${job.ID} v${job.Version}: none on ${node.Name} ${short(node.ID)} although there is room`;
  }
}

/** Checks that each allocation name of a batch job has completed or is running. */
function* batchCount(state: StateSnapshot, job: Job, group: TaskGroup): Generator<string> {
  if (job.Status === 'dead') return;
  const own = state
    .allocsIncludingPurged(job.Namespace, job.ID)
    .filter((alloc) => alloc.TaskGroup === group.Name && alloc.Job?.CreateIndex === job.CreateIndex);
  const waits = state
    .evalsByJob(job.Namespace, job.ID)
    .some((e) => e.Status === 'blocked' || e.Status === 'pending');
  const fitting = usableNodes(state).some((node) => fits(state, node, group));
  const done = new Set(
    own
      .filter((a) => a.ClientStatus === 'complete' || (a.DesiredStatus === 'run' && !hasEnded(a)))
      .map((a) => a.Name),
  );
  if (done.size < group.Count && fitting && !waits)
    yield `${job.ID} v${job.Version}: ${done.size} of ${group.Count} ran or run, nothing waits, job is ${job.Status}`;
}

function* namesTwice({ state }: RestInput): Generator<string> {
  for (const job of state.jobs()) {
    if (job.Type === 'system' || job.Type === 'sysbatch') continue;
    const names = new Set<string>();
    for (const alloc of withoutCanaries(state, liveOf(state, job))) {
      if (names.has(alloc.Name)) yield `${job.ID}: alloc ${short(alloc.ID)} is a second ${alloc.Name}`;
      names.add(alloc.Name);
    }
  }
}

function* stoppedJobs({ state }: RestInput): Generator<string> {
  for (const alloc of state.list('allocs')) {
    if (hasEnded(alloc)) continue;
    const job = state.job(alloc.Namespace, alloc.JobID);
    if (!job || job.Stop || job.CreateIndex !== alloc.Job?.CreateIndex)
      yield `alloc ${short(alloc.ID)} ${alloc.Name} is ${alloc.ClientStatus}, its job is ${job ? 'stopped' : 'gone'}`;
  }
}

/** Checks that the stored state matches what was acknowledged to users. */
function* acknowledged({ state, jobs }: RestInput): Generator<string> {
  for (const record of jobs.values()) {
    const { id } = record.plan;
    const job = state.job('default', id);
    if (record.stopped === true) {
      if (job && !job.Stop) yield `${id} was stopped and runs`;
      continue;
    }
    if (record.stopped === undefined || record.acknowledged === 0) continue;
    const isCollected = job === undefined && ['batch', 'sysbatch'].includes(record.plan.kind);
    if (!isCollected && (job?.JobModifyIndex ?? 0) < record.acknowledged)
      yield `${id} has index ${job?.JobModifyIndex}, ${record.acknowledged} was acknowledged`;
  }
}

/**
 * Reports deployments that should have finished. A group's deadline starts with its first allocation; until then it
 * waits for capacity, like its job. If a periodic job repeatedly evicts its allocations, each healthy replacement
 * resets the deadline.
 */
function* deploymentsOpen({ state, context }: RestInput): Generator<string> {
  const nowMs = context.clock.nowMs();
  for (const deployment of state.list('deployments')) {
    if (!isOpen(deployment.Status)) continue;
    const { ID, Namespace, JobID, JobVersion, Status } = deployment;
    const waits = state.evalsByJob(Namespace, JobID).some((evaluation) => evaluation.Status === 'blocked');
    const groups = Object.values(deployment.TaskGroups ?? {});
    const begun = groups.every((group) => group.PlacedAllocs > 0);
    const isSetBack = groups.some((group) => Date.parse(group.RequireProgressBy) > nowMs);
    // As in Nomad 1.6.5 (`shouldFail`), a version that had all its healthy instances waits for a node without a deadline.
    const isProven = groups.every(
      ({ HealthyAllocs, Promoted, DesiredCanaries, DesiredTotal }) =>
        HealthyAllocs >= ((!Promoted && DesiredCanaries) || DesiredTotal),
    );
    if (!waits || (begun && !isSetBack && !isProven))
      yield `deployment ${short(ID)} ${JobID} v${JobVersion} is ${Status}`;
  }
}

function* evalsOpen({ state, context }: RestInput): Generator<string> {
  const blocked = new Map<string, string>();
  for (const evaluation of state.list('evals')) {
    const { ID, JobID, Status, WaitUntil } = evaluation;
    if (Status === 'pending' && WaitUntil.startsWith('0001'))
      yield `eval ${short(ID)} ${JobID} (${evaluation.TriggeredBy}) is pending`;
    if (Status !== 'blocked') continue;
    const job = state.job(evaluation.Namespace, JobID);
    if (!job || job.Stop)
      yield `eval ${short(ID)} ${JobID} is blocked, its job is ${job ? 'stopped' : 'gone'}`;
    const same = `${evaluation.Namespace} ${JobID} ${job?.Type === 'system' || job?.Type === 'sysbatch' ? evaluation.NodeID : ''}`;
    const other = blocked.get(same);
    if (other) yield `eval ${short(ID)} and eval ${short(other)} of ${JobID} are blocked`;
    blocked.set(same, ID);
  }
  const { unacked, ready } = context.broker.stats();
  if (unacked + ready > 0) yield `broker holds ${ready} ready, ${unacked} unacked`;
}

function* drained({ state }: RestInput): Generator<string> {
  for (const node of state.nodes()) {
    if (node.DrainStrategy) yield `${node.Name} ${short(node.ID)} is still draining`;
    const { LastDrain } = node;
    if (LastDrain?.Status !== 'complete' || node.SchedulingEligibility === 'eligible') continue;
    for (const alloc of state.allocsByNode(node.ID)) {
      const type = alloc.Job?.Type;
      if (hasEnded(alloc) || type === 'system' || type === 'sysbatch') continue;
      // The node may have been eligible again for a while.
      if (alloc.CreateTime / 1e6 > Date.parse(LastDrain.UpdatedAt)) continue;
      yield `${node.Name} ${short(node.ID)} is drained, alloc ${short(alloc.ID)} ${alloc.Name} is ${alloc.ClientStatus}`;
    }
  }
}

/** Checks job summaries. For allocations that can be garbage collected, a summary may count more than exist. */
function* summaries({ state }: RestInput): Generator<string> {
  for (const job of state.jobs()) {
    const summary = state.jobSummary(job.Namespace, job.ID);
    if (!summary) {
      yield `${job.ID} has no summary`;
      continue;
    }
    for (const { Name } of job.TaskGroups ?? []) {
      const counted: Record<string, number> = {};
      for (const alloc of state.allocsIncludingPurged(job.Namespace, job.ID)) {
        if (alloc.TaskGroup !== Name || alloc.Job?.CreateIndex !== job.CreateIndex) continue;
        const counter = summaryCounter(alloc);
        if (counter) counted[counter] = (counted[counter] ?? 0) + 1;
      }
      yield* compareSummary(`${job.ID} group ${Name}`, summary.Summary?.[Name], counted);
    }
    yield* compareChildren(state, job);
  }
}

function* compareSummary(
  what: string,
  shown: TaskGroupSummary | null | undefined,
  counted: Readonly<Record<string, number>>,
): Generator<string> {
  for (const counter of ['Running', 'Starting', 'Unknown'] as const) {
    if ((shown?.[counter] ?? 0) !== (counted[counter] ?? 0))
      yield `${what}: ${counter} is ${shown?.[counter]}, there are ${counted[counter] ?? 0}`;
  }
  for (const counter of ['Complete', 'Failed', 'Lost'] as const) {
    if ((shown?.[counter] ?? 0) < (counted[counter] ?? 0))
      yield `${what}: ${counter} is ${shown?.[counter]}, there are ${counted[counter] ?? 0}`;
  }
}

function* compareChildren(state: StateSnapshot, job: Job): Generator<string> {
  const children = state.jobSummary(job.Namespace, job.ID)?.Children;
  if (!children) return;
  const counted = { Pending: 0, Running: 0 };
  for (const { Status } of state.jobsByParent(job.Namespace, job.ID)) {
    if (Status === 'pending') counted.Pending += 1;
    if (Status === 'running') counted.Running += 1;
  }
  const shown = { Pending: children.Pending, Running: children.Running };
  if (!isDeepStrictEqual(shown, counted))
    yield `${job.ID}: children ${JSON.stringify(shown)}, there are ${JSON.stringify(counted)}`;
}

function* jobStatuses({ state }: RestInput): Generator<string> {
  for (const job of state.jobs()) {
    const live = state
      .allocsIncludingPurged(job.Namespace, job.ID)
      .some((alloc) => !hasEnded(alloc) && alloc.DesiredStatus === 'run');
    if (live && job.Status === 'dead') yield `${job.ID} is dead and has live allocations`;
    const open = state
      .evalsByJob(job.Namespace, job.ID)
      .some((e) => ['pending', 'blocked'].includes(e.Status));
    if (job.Stop && job.Status !== 'dead' && !live && !open) yield `${job.ID} is stopped and ${job.Status}`;
  }
}

/** Checks that a periodic job launches once per scheduled time, and without overlap where that is prohibited. */
function* periodic({ state }: RestInput): Generator<string> {
  for (const job of state.jobs()) {
    if (!job.Periodic || job.Stop) continue;
    const children = state.jobsByParent(job.Namespace, job.ID);
    for (const child of children) {
      if (child.Version > 0) yield `${child.ID} was registered twice`;
      const groups = child.TaskGroups ?? [];
      for (const group of groups) {
        const names = new Map<string, number>();
        for (const alloc of state.allocsIncludingPurged(child.Namespace, child.ID)) {
          if (
            alloc.TaskGroup !== group.Name ||
            alloc.ClientStatus !== 'complete' ||
            alloc.DesiredStatus !== 'run'
          )
            continue;
          names.set(alloc.Name, (names.get(alloc.Name) ?? 0) + 1);
        }
        for (const [name, times] of names) if (times > 1) yield `${name} ran to its end ${times} times`;
      }
    }
  }
}

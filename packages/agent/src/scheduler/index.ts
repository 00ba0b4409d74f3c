// SPDX-License-Identifier: MPL-2.0
// The service, batch, system and sysbatch schedulers: reconcile → check feasibility → rank → preempt. Pure and
// synchronous: the time, randomness and I/O are passed in. Must not know how the state is stored or how plans are
// applied.
//
// A generator processes each evaluation. It yields each plan and is resumed with the plan's result, so the same
// scheduler runs in a synchronous harness (`processEvalSync`), in a server's worker (`processEval`) and in `job plan`
// (which resumes with `acceptPlan(plan)` and commits nothing):
//
//   const outcome = await processEval(evaluation, { state, random, nowNs, fleet, submit: async (plan) => {
//     const result = await planApplier.submit(plan);
//     return { result, state: await snapshotAt(result.refreshIndex) };
//   } });
//   store(outcome.evaluation, ...outcome.created); if (outcome.reblocked) blockedEvals.block(outcome.evaluation);
//
// Keep one fleet per worker (`newFleet()`). It is synchronized with the snapshot at the start of each attempt, so a
// worker must finish one evaluation before it begins the next. A long evaluation pauses every 1,000 placements, and
// `processEval` then yields to the event loop. The plan applier checks each node of a plan against the latest state
// with `evaluateNodePlan`, and `acceptedPart` returns what remains of the plan.

export { type AcceptedPart, acceptedPart } from './accepted-part.ts';
export type { EvalOutcome, PlanResponse, SchedulerDeps, SchedulerRun } from './contract.ts';
export { type YieldPoint, yieldPoint } from './contract.ts';
export {
  dependencyWaitMessage,
  hasBatchJobFailed,
  hasBatchJobTimedOut,
  healthyAllocsByGroup,
  isOrdinaryWait,
  longRunningDependencies,
} from './dependencies.ts';
export {
  type CapacityReport,
  explainCapacity,
  type PlacementRemedy,
  type Shortage,
} from './explain/capacity.ts';
export { planEvenSpread, type SpreadMove, type UnevenGroup } from './explain/even-spread.ts';
export { type Move, simulateMoves } from './explain/moves.ts';
export type { ObstacleKind } from './explain/obstacles.ts';
export { volumeMoveRefusal } from './explain/volume-move.ts';
export { csiRule } from './feasible/csi-volumes.ts';
export {
  hasDevices,
  jobTargetsNode,
  missingVolumes,
  nodeRefusal,
} from './feasible/group-checks.ts';
export {
  createdVolumeRule,
  hostRequests,
  hostVolumeError,
  writesDockerVolume,
} from './feasible/host-volumes.ts';
export { clusterNetworkProblem } from './feasible/network.ts';
export { targetReader } from './feasible/target.ts';
export {
  awaitedDockerVolume,
  lastWriter,
  volumeLocationRule,
  wantsVolumePerNode,
} from './feasible/volume-location.ts';
export { type Fleet, newFleet } from './fleet/fleet.ts';
export type { StateView } from './fleet/state-view.ts';
export { holdsContainers } from './kept-containers.ts';
export { allocsFit, evaluateNodePlan, type NodePlanVerdict } from './node-plan.ts';
export { mayRunGroup } from './place/may-run.ts';
export { hasMovedPorts } from './place/moved-ports.ts';
export { chooseVolumeNode, groupRefusals, type VolumePlacementRequest } from './place/volume-node.ts';
export { schedule } from './process.ts';
export { hasUpdateStrategy } from './reconcile/deployment-progress.ts';
export { failingFirst } from './reconcile/replacement-order.ts';
export { hasRescheduleAttempts } from './reconcile/reschedule.ts';
export { stopReason } from './reconcile/result.ts';
export { type AsyncOptions, acceptPlan, processEval, processEvalSync, type SyncOptions } from './run.ts';
export { overlayState } from './state-overlay.ts';
export { isCanarying } from './system/system-deployment.ts';

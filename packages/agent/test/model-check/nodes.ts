// SPDX-License-Identifier: MPL-2.0
// The model's clients. A process starts as early as it may, and takes any time to become ready or to exit.

import { type Allocation, make, ServiceCheckState, TaskState } from '@serai/api';
import { must } from '#base';
import { isClientTerminal, isServerTerminal } from '#model';
import { mockRegistration } from '#testing';
import { awaitedBy, mayStillExit } from '../../src/client/allocs/predecessors.ts';
import { registerAndContinueUpdates } from '../../src/server/evals/recovered-instances.ts';
import { applyAllocReports } from '../../src/server/nodes/clients/report-queue.ts';
import { describeAlloc, overlap } from '../sim/invariants/replacements.ts';
import { codeOf, type Phase, type Step, type World } from './world.ts';

function report(world: World, { ID }: Allocation, fields: Partial<Allocation>): void {
  world.write((tx, stamp) => {
    const alloc = { ...must(tx.alloc(ID), 'allocation'), ...fields };
    applyAllocReports(tx, [{ nodeId: alloc.NodeID, allocs: [alloc] }], { stamp, restoredIndex: 0 });
  });
}

/** Changes what a process does, and reports its health check. */
export function setPhase(world: World, alloc: Allocation, phase: Phase): void {
  world.processes.set(alloc.ID, phase);
  const Status = phase === 'serving' ? 'passing' : 'critical';
  const Checks = [make(ServiceCheckState, { ID: 'alive', Status, Pending: phase === 'starting' })];
  world.write((tx, stamp) => registerAndContinueUpdates(tx, [mockRegistration(alloc, { Checks })], stamp));
}

function run(world: World, alloc: Allocation, phase: Phase): void {
  const web = make(TaskState, { State: 'running', StartedAt: world.stamp.nowIso });
  report(world, alloc, { ClientStatus: 'running', TaskStates: { web } });
  setPhase(world, alloc, phase);
}

const hasVerdict = (alloc: Allocation): boolean => typeof alloc.DeploymentStatus?.Healthy === 'boolean';

/** A client judges an allocation's health once. */
function verdict({ stamp }: World, alloc: Allocation, Healthy: boolean): Partial<Allocation> {
  return hasVerdict(alloc)
    ? {}
    : { DeploymentStatus: { Healthy, Canary: false, Timestamp: stamp.nowIso, ModifyIndex: 0 } };
}

export function exit(world: World, alloc: Allocation, ClientStatus: 'complete' | 'failed'): void {
  if (world.processes.get(alloc.ID) === 'failing') world.forced.add(alloc.ID);
  world.processes.delete(alloc.ID);
  const TaskStates = {
    web: make(TaskState, { ...alloc.TaskStates?.['web'], State: 'dead', FinishedAt: world.stamp.nowIso }),
  };
  report(world, alloc, {
    ClientStatus,
    TaskStates,
    ...(ClientStatus === 'failed' && verdict(world, alloc, false)),
  });
}

const restartsInPlace = ({ DesiredTransition: { Restart } }: Allocation): boolean =>
  Restart?.Status === 'restarting' && !Restart.Replace;

function finishStart(world: World, alloc: Allocation): void {
  const isGood = codeOf(alloc.Job) === 'good';
  setPhase(world, alloc, isGood ? 'serving' : 'broken');

  const known = restartsInPlace(alloc) ? alloc.DesiredTransition.Restart : null;
  const Restart = known ? { ...known, Status: isGood ? 'complete' : 'failed' } : null;
  report(world, alloc, {
    ...verdict(world, alloc, isGood),
    DesiredTransition: { ...alloc.DesiredTransition, Restart },
  });
}

function hasExited(world: World, allocId: string): boolean {
  const alloc = world.state.alloc(allocId);
  return !alloc || (!(mayStillExit(alloc) && world.isReachable(alloc)) && hasExited(world, awaitedBy(alloc)));
}

/** Does what the reachable clients do at once when the servers have changed their allocations. */
export function followServers(world: World): void {
  const startsFirst = world.setting.updateSurge || world.setting.canary;
  for (const alloc of world.allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex)) {
    if (!world.isReachable(alloc)) continue;
    const phase = world.processes.get(alloc.ID);
    // No start waits for the exit of an allocation that was replaced start-first, so one order of those is enough.
    if (phase && startsFirst && isServerTerminal(alloc) && alloc.NextAllocation === '')
      exit(world, alloc, 'complete');
    else if (phase) {
      if (restartsInPlace(alloc) && phase !== 'starting') setPhase(world, alloc, 'starting');
    } else if (isClientTerminal(alloc)) continue;
    else if (isServerTerminal(alloc)) exit(world, alloc, 'complete');
    else if (hasExited(world, alloc.PreviousAllocation)) {
      world.check(
        'overlap',
        overlap(world.state, alloc, ({ ID }) => world.processes.has(ID)),
      );
      run(world, alloc, 'starting');
    }
  }
}

/** Returns what the processes on the reachable nodes can do next. */
export function nodeSteps(from: World): Step[] {
  return from.allocs.flatMap((alloc): Step[] => {
    const phase = from.processes.get(alloc.ID);
    const step = (what: string, run: Step['run']): Step[] => [
      { name: `${describeAlloc(alloc)} ${what}`, run },
    ];
    if (!phase || !from.isReachable(alloc)) return [];
    if (isServerTerminal(alloc)) return step('exits', (world) => exit(world, alloc, 'complete'));
    if (alloc.ClientStatus === 'unknown')
      return step('is reported again', (world) => run(world, alloc, phase));
    if (phase === 'failing') return step('recovers', (world) => setPhase(world, alloc, 'serving'));
    if (phase === 'starting' || !hasVerdict(alloc))
      return step('is judged', (world) => finishStart(world, alloc));
    return [];
  });
}

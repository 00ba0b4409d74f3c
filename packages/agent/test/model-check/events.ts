// SPDX-License-Identifier: MPL-2.0
// What people and faults do to the model. The depth of a check is the number of these events in one history.

import { AllocRestart, make, minute, type Node, zeroTime } from '@serai/api';
import { must } from '#base';
import { isTerminal } from '#model';
import {
  awaitsPromotion,
  isTerminalDeployment,
  promoteDeployment,
  updateAllocDesiredTransition,
  updateNodeDrain,
  updateNodeEligibility,
  upsertJob,
} from '#state';
import { mockCheck, mockJob, mockService, mockTask, mockTaskGroup, mockUpdate } from '#testing';
import { failDeployment } from '../../src/server/deployments/deployment-steps.ts';
import { restartTransition } from '../../src/server/deployments/restart-steps.ts';
import { evaluateFailedUpdates } from '../../src/server/drain/drainer.ts';
import { jobEvaluation } from '../../src/server/evals/evaluations.ts';
import { resumeLostAllocs } from '../../src/server/nodes/lost-allocs.ts';
import { changeNodeStatus } from '../../src/server/nodes/node-status.ts';
import { describeAlloc } from '../sim/invariants/replacements.ts';
import { exit, setPhase } from './nodes.ts';
import { serves, trackedVersions } from './servers.ts';
import type { Step, World } from './world.ts';

export function submit(world: World, CODE: 'good' | 'bad'): void {
  const { count, canary = 0, updateSurge = 0, migrateSurge = 0, autoRevert = false, compose } = world.setting;
  const { Migrate, ReschedulePolicy } = mockTaskGroup();
  const group = mockTaskGroup({
    Count: count,
    Networks: null,
    Services: [mockService({ Checks: [mockCheck()] })],
    Update: mockUpdate({ Canary: canary, Surge: updateSurge, AutoRevert: autoRevert }),
    Migrate: { ...must(Migrate, 'migrate block'), Surge: migrateSurge },
    ReschedulePolicy: { ...must(ReschedulePolicy, 'reschedule block'), Attempts: 10 },
    Tasks: [mockTask({ Env: { CODE, BUILD: String(world.state.index) } })],
  });
  const job = mockJob({ ID: 'app', TaskGroups: [group], Meta: compose ? { compose_project: 'app' } : null });
  world.write((tx, stamp) => {
    const evals = [jobEvaluation(job, { triggeredBy: 'job-register' }, stamp)];
    upsertJob(tx, { job, evals, trackedVersions });
  });
}

export function setEligibility(world: World, { ID }: Node, eligibility: 'eligible' | 'ineligible'): void {
  world.write((tx) => updateNodeEligibility(tx, { nodeId: ID, eligibility }));
}

function drain(world: World, { ID }: Node, isLate: boolean): void {
  if (isLate) for (const alloc of world.state.allocsByNode(ID)) world.forced.add(alloc.ID);
  world.write((tx, { nowIso }) => {
    const deadline = isLate
      ? { Deadline: minute, ForceDeadline: nowIso }
      : { Deadline: 0, ForceDeadline: zeroTime };
    updateNodeDrain(tx, {
      nodeId: ID,
      drain: { ...deadline, IgnoreSystemJobs: false, StartedAt: nowIso },
      nowIso,
    });
  });
  if (!isLate) world.write((tx, stamp) => evaluateFailedUpdates(tx, ID, stamp));
}

function bringBack(world: World, node: Node): void {
  const before = world.allocs;
  world.write((tx, stamp) => {
    resumeLostAllocs(tx, node, 'global', stamp);
    changeNodeStatus(tx, { nodeId: node.ID, status: 'ready' }, stamp);
  });

  for (const alloc of world.state.allocsByNode(node.ID)) {
    const phase = world.processes.get(alloc.ID);
    if (phase && !isTerminal(alloc)) setPhase(world, alloc, phase);
  }

  for (const alloc of before.filter((each) => serves(world, each)))
    world.check(
      'return',
      world.state.alloc(alloc.ID)?.DesiredStatus !== 'run' && `${describeAlloc(alloc)} was stopped`,
    );

  if (node.SchedulingEligibility !== 'eligible') return;
  for (const alloc of world.state.allocsByNode(node.ID)) {
    if (world.processes.get(alloc.ID) !== 'serving' || !alloc.DesiredDescription.includes('lost')) continue;
    if (
      alloc.DeploymentStatus?.Canary ||
      alloc.DesiredTransition.Migrate ||
      node.LastAllocUpdateIndex > alloc.AllocModifyIndex
    )
      continue;
    const hasBetter = world.allocs.some(
      (each) =>
        each.Name === alloc.Name &&
        each.ID !== alloc.ID &&
        !each.DeploymentStatus?.Canary &&
        (each.CreateIndex > alloc.CreateIndex || !isTerminal(each)) &&
        (each.DeploymentStatus?.Healthy || each.Job?.Version !== alloc.Job?.Version),
    );
    world.check('return', !hasBetter && `${describeAlloc(alloc)} stops although nothing serves in its place`);
  }
}

/** Queues the rolling restart that a changed template asks for. */
function restart(world: World): void {
  const Replace = Boolean(world.setting.updateSurge);
  const running = world.allocs.filter((alloc) => !isTerminal(alloc) && alloc.ClientStatus === 'running');
  world.write((tx, { nowNs, uuid }) => {
    const queued = () =>
      make(AllocRestart, { ID: uuid(), Status: 'queued', Automatic: true, Replace, BatchSize: 1 });
    const transitions = new Map(running.map(({ ID }) => [ID, restartTransition(queued())]));
    updateAllocDesiredTransition(tx, { transitions, nowNs });
  });
}

function deploymentEvents(from: World): Step[] {
  const { deployment, job } = from;
  const group = deployment?.TaskGroups?.['web'];
  if (!deployment || !group || isTerminalDeployment(deployment) || deployment.JobVersion !== job.Version)
    return [];

  const fail = (world: World) =>
    world.write((tx, stamp) =>
      failDeployment(tx, { deployment, description: 'failed' }, { stamp, trackedVersions }),
    );
  const promote = (world: World) =>
    world.write((tx, stamp) => {
      const evals = [jobEvaluation(job, { triggeredBy: 'deployment-watcher' }, stamp)];
      promoteDeployment(tx, { deploymentId: deployment.ID, evals, nowNs: stamp.nowNs });
    });
  return [
    { name: 'fail', run: fail },
    ...(awaitsPromotion(from.state, group) ? [{ name: 'promote', run: promote }] : []),
  ];
}

function nodeEvents(from: World, node: Node): Step[] {
  const event = (what: string, run: Step['run']): Step => ({ name: `${what} ${node.Name}`, run });
  if (node.Status === 'down') return [event('return', (world) => bringBack(world, node))];

  const events: Step[] = [];
  if (!node.DrainStrategy && node.SchedulingEligibility !== 'eligible')
    events.push(event('enable', (world) => setEligibility(world, node, 'eligible')));
  if (!from.state.allocsByNode(node.ID).some((alloc) => from.processes.has(alloc.ID) || !isTerminal(alloc)))
    return events;

  events.push(
    event('lose', (world) =>
      world.write((tx, at) => changeNodeStatus(tx, { nodeId: node.ID, status: 'down' }, at)),
    ),
  );
  if (!node.DrainStrategy) events.push(event('drain', (world) => drain(world, node, false)));
  else if (node.DrainStrategy.Deadline === 0)
    events.push(event('deadline', (world) => drain(world, node, true)));
  return events;
}

/** Returns the events that are possible now. The first word of each name is its kind. */
export function events(from: World): Step[] {
  const running = from.allocs.filter(
    (it) => it.ClientStatus === 'running' && !isTerminal(it) && from.isReachable(it),
  );
  const hasRestarted = from.allocs.some(({ DesiredTransition }) => DesiredTransition.Restart);
  return [
    { name: 'update', run: (world) => submit(world, 'good') },
    { name: 'bad-update', run: (world) => submit(world, 'bad') },
    ...(hasRestarted ? [] : [{ name: 'restart', run: restart }]),
    ...deploymentEvents(from),
    ...from.nodes.flatMap((node) => nodeEvents(from, node)),
    ...running.map(
      (alloc): Step => ({
        name: `crash ${describeAlloc(alloc)}`,
        run: (world) => exit(world, alloc, 'failed'),
      }),
    ),
    ...running
      .filter((alloc) => serves(from, alloc))
      .map(
        (alloc): Step => ({
          name: `relapse ${describeAlloc(alloc)}`,
          run: (world) => setPhase(world, alloc, 'failing'),
        }),
      ),
  ];
}

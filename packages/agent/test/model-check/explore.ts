// SPDX-License-Identifier: MPL-2.0
// Explores every order of a limited number of events and of the steps that follow them, breadth first.

import { hash } from 'node:crypto';
import { isAllocRestarting, isAllocRestartQueued } from '#model';
import { awaitsPromotion, upsertEvals, upsertNode } from '#state';
import { mockNode } from '#testing';
import { jobEvaluation } from '../../src/server/evals/evaluations.ts';
import { events, setEligibility, submit } from './events.ts';
import { followServers, nodeSteps } from './nodes.ts';
import { schedule, serverSteps, serves } from './servers.ts';
import { codeOf, type Setting, type Step, World } from './world.ts';

/** The kinds of event that may come first, second and so on, each separated by spaces. `any` allows all. */
export type History = readonly string[];

interface Visit {
  readonly world: World;
  readonly description: string;
  readonly eventCount: number;
  readonly trace: string;
}

const ownSteps = (world: World): Step[] => [...serverSteps(world), ...nodeSteps(world)];

function after(from: World, run: Step['run']): World {
  const world = new World(from.setting, from);
  run(world);
  followServers(world);
  return world;
}

/** Returns three nodes with a healthy service. */
function initialWorld(setting: Setting): World {
  let world = new World(setting);
  const Attributes = { ...mockNode().Attributes, 'serai.version': '0.6.0' };
  for (const Name of ['a', 'b', 'c'])
    world.write((tx, { uuid, nowIso }) =>
      upsertNode(tx, { node: mockNode({ ID: uuid(), Name, Attributes }), nowIso }),
    );
  const unused = world.nodes.slice(setting.packed ? 1 : setting.count);
  for (const node of unused) setEligibility(world, node, 'ineligible');

  submit(world, 'good');
  for (let [step] = ownSteps(world); step; [step] = ownSteps(world)) world = after(world, step.run);

  if (!setting.full) for (const node of unused) setEligibility(world, node, 'eligible');
  return world;
}

/** Returns what is unfinished in a world that changes no more by itself, unless only a person could finish it. */
function deadlockOf(world: World): string | undefined {
  const { job, deployment, allocs, nodes, setting } = world;
  if (!nodes.some((node) => node.Status === 'ready' && node.SchedulingEligibility === 'eligible'))
    return undefined;

  const evaluated = after(world, (next) => {
    const evals = [jobEvaluation(job, { triggeredBy: 'job-register' }, next.stamp)];
    next.write((tx) => upsertEvals(tx, evals));
    schedule(next, evals);
  });
  if (evaluated.allocs.length > allocs.length) return 'the scheduler has work, but nothing wakes it';

  const wanted = allocs.filter((alloc) => alloc.DesiredStatus === 'run' && !alloc.DeploymentStatus?.Canary);
  if (wanted.length < setting.count) return 'an instance is never replaced';

  const hadFault =
    world.forced.size > 0 || allocs.some((each) => each.ClientStatus === 'failed' || each.AllocStates);
  const canStayUp = setting.count > 1 || setting.updateSurge || setting.canary;
  if (canStayUp && !hadFault && !wanted.some((alloc) => serves(world, alloc))) return 'nothing serves';
  const isDraining = nodes.some((node) => node.DrainStrategy);
  if (isDraining && !hadFault && deployment?.Status === 'failed' && job.Version === 1)
    return 'a failed update holds up a drain';
  if (codeOf(job) === 'bad' || deployment?.Status === 'failed') return undefined;

  const group = deployment?.TaskGroups?.['web'];
  const isUnpromoted = group !== undefined && awaitsPromotion(world.state, group);
  if (isUnpromoted && wanted.some((alloc) => codeOf(alloc.Job) === 'bad')) return undefined;
  if (wanted.filter((alloc) => serves(world, alloc)).length !== setting.count)
    return 'the wrong number of instances serve';
  if (isDraining) return 'a drain never ends';
  if (wanted.some((alloc) => isAllocRestartQueued(alloc) || isAllocRestarting(alloc)))
    return 'a restart never ends';
  return deployment?.Status === 'running' && !isUnpromoted ? 'the deployment never ends' : undefined;
}

/** Returns the number of states, and the shortest trace for each rule that is violated. */
export function explore(setting: Setting, history: History): { states: number; violations: string[] } {
  const seen = new Set<string>();
  const violations = new Map<string, string>();
  const note = (violation: string, { trace, description }: Visit): void => {
    const rule = violation.startsWith('deadlock') ? violation : violation.replace(/:.*/, '');
    if (!violations.has(rule)) violations.set(rule, `${violation}${trace}\n${description}`);
  };

  const first = initialWorld(setting);
  let deepest = 0;
  let level: Visit[] = [{ world: first, description: first.describe(), eventCount: 0, trace: '' }];
  while (level.length > 0) {
    const next: Visit[] = [];
    for (const from of level) {
      const take = ({ name, run }: Step, eventCount: number): Visit => {
        const world = after(from.world, run);
        return { world, description: world.describe(), eventCount, trace: `${from.trace}\n  ${name}` };
      };
      const own = ownSteps(from.world).map((step) => take(step, from.eventCount));
      const deadlock = own.every((each) => each.description === from.description) && deadlockOf(from.world);
      if (deadlock) note(`deadlock: ${deadlock}`, from);

      const kinds = history[from.eventCount]?.split(' ');
      const allowed = kinds
        ? events(from.world).filter(({ name }) => kinds.some((it) => it === 'any' || name.startsWith(it)))
        : [];
      for (const visit of [...own, ...allowed.map((event) => take(event, from.eventCount + 1))]) {
        for (const violation of visit.world.violations) note(violation, visit);
        const key = hash('md5', `${visit.eventCount} ${visit.description}`, 'base64');
        if (visit.world.violations.length === 0 && seen.size < seen.add(key).size) next.push(visit);
        deepest = Math.max(deepest, visit.eventCount);
      }
    }
    level = next;
  }

  if (deepest < history.length) violations.set('history', `"${history[deepest]}" was never possible`);
  return { states: seen.size, violations: [...violations.values()] };
}

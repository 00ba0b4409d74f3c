// SPDX-License-Identifier: MPL-2.0
// Decides which machines reboot, whether that is safe, and what will be unavailable meanwhile.

import type { Machine_Reboot, MachineStatus } from '@serai/api';
import { AppError, runCooperatively } from '#base';
import { quorumObstacle } from '../cluster/sparing.ts';
import type { Args } from '../core/endpoint.ts';
import type { MachineRef } from '../core/reboot-turn.ts';
import { isDrained } from '../ingress/node-endpoints.ts';
import { activeIngressNodes } from '../ingress/nodes.ts';
import { listMachines, type Machine, matchingMachines } from '../machines/machine.ts';
import type { RebootContext } from './context.ts';
import { machineStatuses } from './status.ts';
import { planWorkloads, type Workloads } from './workloads.ts';

/** Maximum number of machines in one `serai machine reboot`. */
const maxRebootedMachines = 200;

type Request = Args<typeof Machine_Reboot>;

interface RebootPlan {
  /** In order, with the leader last. */
  readonly machines: MachineStatus[];
  readonly warnings: string[];
  /** The names of the machines that are down, or that can't reboot themselves. */
  readonly leftOut: string[];
  /** The names of what the warnings announce as down. */
  readonly outages: string[];
}

/** Plans a reboot. @throws AppError if one of its machines can't be rebooted now */
export async function planReboot(
  context: RebootContext,
  request: Request,
  signal: AbortSignal,
): Promise<RebootPlan> {
  const selected = await machineStatuses(context, selectMachines(context, request), signal);
  const down = selected.filter(({ State }) => request.All && State === 'down');
  // An agent that reports no boot ID has not said whether it needs a reboot.
  const wanted = selected.filter(
    (each) => !down.includes(each) && (!request.IfNeeded || each.PendingReboot || !each.BootID),
  );
  // Agents that can't reboot their machines don't hold up those that can.
  const hasAble = request.All && wanted.some(({ RebootObstacle }) => !RebootObstacle);
  const unable = wanted.filter(({ RebootObstacle }) => hasAble && RebootObstacle);
  const machines = wanted
    .filter((each) => !unable.includes(each))
    .sort((a, b) => Number(a.Leader) - Number(b.Leader));
  if (machines.length > maxRebootedMachines)
    throw new AppError(
      'limit',
      `one reboot covers at most ${maxRebootedMachines} machines: name some of them`,
    );

  const leftOut = [...down, ...unable];
  const warnings = leftOut.map(
    ({ Name, RebootObstacle }) => `${Name} is left out, because ${RebootObstacle}`,
  );
  const outages = new Set<string>();
  const obstacles: string[] = [];
  for (const machine of machines) {
    const effects = await assessReboot(context, machine, signal);
    if (effects.obstacle) obstacles.push(`${machine.Name} can't be rebooted: ${effects.obstacle}`);
    for (const [name, why] of effects.outages) {
      outages.add(name);
      warnings.push(`${machine.Name}: ${name} will be down, because ${why}`);
    }
    warnings.push(...interruptionWarnings(machine, effects));
  }
  if (obstacles.length > 0) throw new AppError('conflict', obstacles.join('\n'));

  if (!outages.has(ingressName) && machines.some(({ Roles }) => Roles?.includes('ingress')))
    warnings.push(
      'With plain DNS A records, some connections fail while an ingress machine reboots. A load balancer that checks /.well-known/serai/ready avoids that',
    );
  return { machines, warnings, leftOut: leftOut.map(({ Name }) => Name), outages: [...outages] };
}

function selectMachines(context: RebootContext, { Machines, All }: Request): Machine[] {
  const names = Machines ?? [];
  if (All === names.length > 0) throw new AppError('invalid', 'set either Machines or All');
  const all = listMachines(context);
  if (All) return all;

  const named = names.flatMap((name) => {
    const found = matchingMachines(all, name, context.options.region);
    const quoted = JSON.stringify(name.slice(0, 100));
    if (found.length === 0)
      throw new AppError('invalid', `no machine matches ${quoted}: see "serai machine list"`);
    if (found.length > 1)
      throw new AppError('invalid', `several machines match ${quoted}: use an ID from "serai machine list"`);
    return found;
  });
  return [...new Set(named)];
}

/** Says which batch work a machine's reboot cuts short. */
export const interruptionWarnings = ({ Name }: MachineRef, { interrupted }: Workloads): string[] =>
  interrupted.map((name) => `${Name}: ${name} starts over if it is still running at the reboot`);

const ingressName = 'the ingress';

/** Returns the effects of rebooting a machine now, and why it must not be, or ''. */
export async function assessReboot(
  context: RebootContext,
  machine: MachineStatus,
  signal: AbortSignal,
): Promise<Workloads & { readonly obstacle: string }> {
  const quorum = await quorumObstacle(context, machine.ServerID ? [machine.ServerID] : [], signal);
  const state = context.store.snapshot();
  const node = state.node(machine.NodeID);
  const workloads = await runCooperatively(planWorkloads(state, node, context.options.region));

  const ingresses = activeIngressNodes(state);
  const hasSpare = ingresses.some(
    (each) =>
      each.ID !== machine.NodeID && !isDrained(state, each) && !context.ingressNodes.get(each.ID)?.problem,
  );
  if (!hasSpare && ingresses.some(({ ID }) => ID === machine.NodeID))
    workloads.outages.set(ingressName, 'no other machine serves it');
  if (machine.ServerID && context.servers.members.length < 2)
    workloads.outages.set(
      "Serai's API",
      'there are fewer than three servers. Tasks on other machines keep running, but may lose their locks',
    );

  const draining = node?.DrainStrategy ? 'it is being drained: let that finish' : '';
  const blocking = workloads.blocking.join(', ');
  const needed =
    blocking && `too few instances of ${blocking} are healthy on other machines: fix or stop that service`;
  return { ...workloads, obstacle: machine.RebootObstacle || quorum || draining || needed };
}

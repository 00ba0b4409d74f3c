// SPDX-License-Identifier: MPL-2.0
// Machine.PlanRemoval: tells `serai machine remove` how far a machine's removal is, and whether it may go on.

import { Machine_PlanRemoval, type MachineRemovalPlan } from '@serai/api';
import { AppError } from '#base';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { quorumObstacle, rebootUnderWay } from '../cluster/sparing.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { ImageContext } from '../images/context.ts';
import { layerObstacle } from '../images/copies.ts';
import { contactId } from '../machines/contacts.ts';
import { listMachines, type Machine, machineId, matchingMachines } from '../machines/machine.ts';
import { effectsOf, effectsOnWork, isRunning, onlyCopies } from '../machines/removal.ts';
import type { RebootContext } from '../reboot/context.ts';

/** Maximum number of IDs that the error about an ambiguous name lists. */
const maxListedIds = 16;

type RetirementContext = RebootContext & ImageContext;

/** Returns the RPC endpoint that plans a machine's removal. */
export function retirementEndpoints(context: RetirementContext): readonly Endpoint[] {
  return [
    endpoint(Machine_PlanRemoval, async (args, { signal }) => ({
      Plan: await planRemoval(context, args.Machine, signal),
      ...queryMetaAt(context.store.index),
    })),
  ];
}

async function planRemoval(
  context: RetirementContext,
  input: string,
  signal: AbortSignal,
): Promise<MachineRemovalPlan> {
  const { machine, isMember } = findMachine(context, input);
  const runs = isMember && (await isRunning(context, machine, signal));
  const Obstacle = runs ? await obstacleOf(context, machine, signal) : '';

  const state = context.store.snapshot();
  const absence = isMember ? 'down' : 'removed';
  return {
    ID: machineId(machine),
    Name: machine.name,
    NodeID: machine.nodeId ?? '',
    ServerID: machine.serverId ?? '',
    Destination: state.get('machineContacts', contactId(machine))?.Destination ?? '',
    State: runs ? 'running' : absence,
    HasIngress: !ingressNodeDenial(state, state.node(machine.nodeId ?? '')),
    Obstacle,
    Effects: [
      ...(isMember ? effectsOf(context, machine) : []),
      ...(runs ? [] : effectsOnWork(state, machine)),
    ],
    OnlyCopies: onlyCopies(state, machine.nodeId),
  };
}

/** Finds a member, or else the machine that was removed last under that name, so that its disk can be cleared. */
function findMachine(
  context: RetirementContext,
  input: string,
): { readonly machine: Machine; readonly isMember: boolean } {
  const state = context.store.snapshot();
  const destinationOf = (machine: Machine): string | undefined =>
    state.get('machineContacts', contactId(machine))?.Destination;
  const matching = (machines: readonly Machine[]): Machine[] => {
    const named = matchingMachines(machines, input, context.options.region);
    if (named.length > 0) return named;
    return machines.filter((each) => input && destinationOf(each) === input);
  };
  const quoted = JSON.stringify(input.slice(0, 100));

  const all = listMachines(context);
  const memberIds = new Set(all.map(contactId));
  const members = matching(all);
  const former = [...state.list('machineContacts').filter(({ Destination }) => Destination !== '')]
    .sort((a, b) => b.ModifyIndex - a.ModifyIndex)
    .map(({ Name, NodeID, ServerID }) => ({
      name: Name,
      nodeId: NodeID || undefined,
      serverId: ServerID || undefined,
    }));
  const removed = matching(former).filter((each) => !memberIds.has(contactId(each)));

  const [member] = members;
  // A removal that is repeated must not retire the replacement, unless that has taken over the old machine's login.
  const namesakes = removed.filter((each) => member && destinationOf(each) !== destinationOf(member));
  if (members.length + namesakes.length > 1) {
    const ids = [...members.map(machineId), ...namesakes.map((each) => `${machineId(each)} (removed)`)];
    const listed = ids.slice(0, maxListedIds).join(', ');
    throw new AppError('invalid', `${quoted} matches several machines; use one of their IDs: ${listed}`);
  }
  if (member) return { machine: member, isMember: true };
  if (removed[0]) return { machine: removed[0], isMember: false };
  throw new AppError('not-found', `no machine matches ${quoted}: see "serai machine list"`);
}

async function obstacleOf(
  context: RetirementContext,
  { serverId = '' }: Machine,
  signal: AbortSignal,
): Promise<string> {
  if (serverId !== '' && context.servers.members.length === 0)
    return 'it is the only server. Add another first, or end the cluster with "serai reset" there';
  return (
    rebootUnderWay(context.store.snapshot()) ||
    (await quorumObstacle(context, serverId ? [serverId] : [], signal)) ||
    (serverId && (await layerObstacle(context, serverId, signal)))
  );
}

// SPDX-License-Identifier: MPL-2.0
// Overview.Impact: a dry run of a drain, stop or restart.

import {
  type Allocation,
  type Impact,
  type ImpactAllocation,
  Overview_Impact,
  type ServiceRegistration,
} from '@serai/api';
import { AppError, runCooperatively } from '#base';
import { findTaskGroup, isServing, isSystemLike, isTerminal, readinessOf } from '#model';
import { type Move, simulateMoves } from '#scheduler';
import type { StateSnapshot } from '#state';
import { describeRoute, routesClosedBy } from '../../admission/ingress-previews.ts';
import type { AccessGuard } from '../../authz/guard.ts';
import { serverIdOf } from '../../cluster/node-server.ts';
import { type Args, type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { drainObstacles, drainShortages, hasReplica } from '../../drain/drain-plan.ts';
import { isInterruptedByDrain } from '../../drain/start-first.ts';
import { activeIngressNodes } from '../../ingress/nodes.ts';
import type { OverviewContext } from '../context.ts';
import { explainPlacementFailure } from '../placement/messages.ts';

const actions = ['drain', 'stop', 'restart'] as const;
type ImpactAction = (typeof actions)[number];

interface ImpactQuery {
  readonly state: StateSnapshot;
  readonly action: ImpactAction;
  readonly allocs: readonly Allocation[];
  /** The IDs of the nodes being drained. */
  readonly leaving: ReadonlySet<string>;
  /** Whether a whole job is affected, so that nothing is rescheduled. */
  readonly isWhole: boolean;
}

/** Returns the Overview.Impact endpoint, which previews the effect of a drain, stop or restart. */
export function impactEndpoint(context: OverviewContext): Endpoint {
  return endpoint(Overview_Impact, async (args, { guard }) => {
    if (!guard.has('node:read') && !guard.has('read-job', '*')) guard.demand({ on: 'management' });
    const state = context.store.snapshot();
    // The drain monitor polls for what holds a drain up.
    const onlyWaits = args.Action === 'drain-waits';
    const question = parseImpactQuery(state, onlyWaits ? { ...args, Action: 'drain' } : args, guard);
    const seen = guard.filterByCapability(question.allocs, 'read-job');
    const Hidden = question.allocs.length - seen.length;
    const obstacles = drainObstacles(state, question.action === 'drain' ? seen : []);
    if (onlyWaits)
      return {
        Impact: { Allocations: waitingOf(state, seen, obstacles), Services: [], Hidden },
        ...queryMetaAt(state.index),
      };
    const showsNodes = guard.has('node:read');
    const deps = {
      random: context.random,
      nowNs: () => context.clock.nowNs(),
      region: context.options.region,
    };
    const moving = seen.filter((alloc) => needsRescheduling(question, alloc));
    const { leaving } = question;
    const moves = await runCooperatively(simulateMoves({ state, deps, allocs: moving, leaving }));
    const moveOf = new Map(moves.map((move) => [move.alloc.ID, move]));
    const job = question.isWhole && question.action === 'stop' && state.job(namespaceOf(args), args.JobID);
    const ClosedRoutes = (job ? routesClosedBy(state, { job: { ...job, Stop: true } }) : [])
      .filter(({ route: { Namespace } }) =>
        Namespace === '' ? guard.has('operator:read') : guard.has('read-job', Namespace),
      )
      .map(({ route }) => describeRoute(route));
    const Impact: Impact = {
      Allocations: seen.map((alloc) =>
        allocationOf(question, rowOf(alloc, obstacles), { move: moveOf.get(alloc.ID), showsNodes }),
      ),
      Services: servicesOf(state, seen),
      Hidden,
      ...(ClosedRoutes.length > 0 && { ClosedRoutes }),
      ...(question.action === 'drain' && soleRolesOf(context, state, args.NodeID)),
    };
    return { Impact, ...queryMetaAt(state.index) };
  });
}

/** Returns what the cluster loses while a node's machine is off, which no drain can move. */
function soleRolesOf(
  { servers, options }: OverviewContext,
  state: StateSnapshot,
  nodeId: string,
): Pick<Impact, 'OnlyServer' | 'OnlyIngress'> {
  const node = state.node(nodeId);
  const isOnlyServer = node && servers.members.length === 0 && serverIdOf(state, node) === options.serverId;
  const [ingress, other] = activeIngressNodes(state);
  return {
    ...(isOnlyServer && { OnlyServer: true }),
    ...(ingress?.ID === nodeId && !other && { OnlyIngress: true }),
  };
}

function parseImpactQuery(
  state: StateSnapshot,
  args: Args<typeof Overview_Impact>,
  guard: AccessGuard,
): ImpactQuery {
  const action = actions.find((each) => each === args.Action);
  if (!action) throw new AppError('invalid', `action must be one of ${actions.join(', ')}`);
  const named = [args.NodeID, args.JobID, args.AllocID].filter((id) => id !== '');
  if (named.length !== 1) throw new AppError('invalid', 'specify exactly one node, job or allocation');
  if (action === 'drain' && args.NodeID === '') throw new AppError('invalid', 'only a node can be drained');
  const live = (allocs: readonly Allocation[]): Allocation[] => allocs.filter((alloc) => !isTerminal(alloc));
  const none: ReadonlySet<string> = new Set();
  if (args.NodeID !== '') {
    guard.require('node:read');
    if (!state.node(args.NodeID)) throw new AppError('not-found', 'node not found');
    const leaving = action === 'restart' ? none : new Set([args.NodeID]);
    const allocs = live(state.allocsByNode(args.NodeID)).filter(
      ({ Job }) => !(args.IgnoreSystemJobs && isSystemLike(Job?.Type ?? '')),
    );
    return { state, action, allocs, leaving, isWhole: false };
  }
  if (args.JobID !== '') {
    const namespace = namespaceOf(args);
    guard.require('read-job', namespace);
    if (!state.job(namespace, args.JobID)) throw new AppError('not-found', 'job not found');
    return {
      state,
      action,
      allocs: live(state.activeAllocsIncludingPurged(namespace, args.JobID)),
      leaving: none,
      isWhole: true,
    };
  }
  const alloc = state.alloc(args.AllocID);
  guard.require('read-job', alloc?.Namespace ?? namespaceOf(args));
  if (!alloc) throw new AppError('not-found', 'alloc not found');
  return { state, action, allocs: live([alloc]), leaving: none, isWhole: false };
}

/** Whether the allocation would be rescheduled. */
function needsRescheduling({ action, isWhole }: ImpactQuery, { Job: job }: Allocation): boolean {
  return action !== 'restart' && !isWhole && !isSystemLike(job?.Type ?? '');
}

type ImpactRow = Omit<ImpactAllocation, 'Fate'>;

function rowOf(alloc: Allocation, obstacles: ReadonlyMap<string, number>): ImpactRow {
  const { ID, Namespace, JobID, TaskGroup: Group, NodeID, NodeName } = alloc;
  const isOneOfSeveral = hasReplica(alloc) && findTaskGroup(alloc.Job, Group)?.Count !== 1;
  const row = {
    ID,
    Namespace,
    JobID,
    Group,
    NodeID,
    NodeName,
    To: '',
    Why: '',
    ...(isOneOfSeveral && { Replicated: true }),
  };
  const WaitsForFailing = obstacles.get(ID);
  return WaitsForFailing ? { ...row, WaitsForFailing } : row;
}

function waitingOf(
  state: StateSnapshot,
  allocs: readonly Allocation[],
  obstacles: ReadonlyMap<string, number>,
): ImpactAllocation[] {
  const shortages = drainShortages(state, allocs);
  return allocs.flatMap((alloc): ImpactAllocation[] => {
    const row = { ...rowOf(alloc, obstacles), Fate: 'waits' };
    const room = shortages.get(alloc.ID);
    if (room) return [{ ...row, Why: explainPlacementFailure(room), WaitsForRoom: true }];
    return obstacles.has(alloc.ID) ? [{ ...row, Why: 'other instances are failing' }] : [];
  });
}

function allocationOf(
  question: ImpactQuery,
  base: ImpactRow,
  { move, showsNodes }: { readonly move: Move | undefined; readonly showsNodes: boolean },
): ImpactAllocation {
  if (question.action === 'restart') return { ...base, Fate: 'restarts' };
  if (!move) {
    const Why = question.isWhole ? '' : 'it runs on every node, so it is not rescheduled';
    return { ...base, Fate: 'ends', Why };
  }
  if (move.to) {
    const row = { ...base, Fate: 'moves', To: showsNodes ? move.to.Name : '' };
    const stopsFirst = question.action === 'drain' && isInterruptedByDrain(question.state, move.alloc);
    return stopsFirst ? { ...row, StopsFirst: true } : row;
  }
  return {
    ...base,
    Fate: 'waits',
    Why: move.room ? explainPlacementFailure(move.room) : 'its job no longer exists',
  };
}

/** Returns the services that would lose instances. Those left with none come first. */
function servicesOf(state: StateSnapshot, allocs: readonly Allocation[]): Impact['Services'] {
  const hit = new Map<string, { readonly of: ServiceRegistration; readonly ids: Set<string> }>();
  for (const { ID } of allocs)
    for (const of of state.servicesByAlloc(ID)) {
      const key = JSON.stringify([of.Namespace, of.ServiceName]);
      const known = hit.get(key) ?? { of, ids: new Set() };
      hit.set(key, known);
      known.ids.add(of.ID);
    }
  return [...hit.values()]
    .map(({ of: { Namespace, ServiceName: Name }, ids }) => {
      const all = state.servicesByName(Namespace, Name);
      const left = all.filter((each) => {
        const Checks = state.get('serviceChecks', each.ID)?.Checks ?? [];
        return !ids.has(each.ID) && isServing(readinessOf({ ...each, Checks }));
      });
      return { Namespace, Name, Instances: all.length, Left: left.length };
    })
    .sort((a, b) => a.Left - b.Left || (a.Name < b.Name ? -1 : 1));
}

// SPDX-License-Identifier: MPL-2.0
// Decides which names of the cluster network lead to an allocation. Pure.

import type { Allocation, NetworkEndpoint } from '@serai/api';
import {
  checkReadiness,
  containerChecksOf,
  hasRoleCheck,
  isAgentSilent,
  isAllocRestarting,
  isServing,
  readinessOf,
} from '#model';
import { isAddressInUse, type NetworkAddressRow, type StateReader } from '#state';
import {
  type Candidate,
  candidateOf,
  chooseBackends,
  lostCandidates,
  mayOutliveAgent,
} from '../services/backends.ts';

/** What an allocation could serve, regardless of the other instances. */
interface Offer {
  readonly row: NetworkAddressRow;
  readonly isLost: boolean;
  readonly candidates: readonly Candidate[];
  /** The names that it could serve, and whether only by a stale result. */
  readonly names: ReadonlyMap<string, { readonly isStale: boolean }>;
}

const named = (candidates: readonly Candidate[], name: string): Candidate[] =>
  candidates.filter(({ service }) => service.ServiceName.toLowerCase() === name);

/** Whether an allocation's tasks are running, or were when its node was lost. */
function isRunning(alloc: Allocation, row: NetworkAddressRow): boolean {
  // Without a service, only the allocation shows that it is restarting or was replaced.
  if (row.Services.length === 0 && (isAllocRestarting(alloc) || alloc.NextAllocation !== '')) return false;
  return (
    alloc.ClientStatus === 'running' ||
    (alloc.ClientStatus !== 'pending' &&
      Object.values(alloc.TaskStates ?? {}).some(({ State }) => State === 'running'))
  );
}

function offerOf(state: StateReader, row: NetworkAddressRow): Offer {
  const alloc = state.alloc(row.AllocID);
  const isLost = alloc?.ClientStatus === 'lost';
  const names = new Map<string, { isStale: boolean }>();
  const isWanted =
    alloc &&
    alloc.ClientStatus !== 'failed' &&
    isAddressInUse(state, row) &&
    (isLost ? mayOutliveAgent(state, alloc) : alloc.DesiredStatus === 'run');
  // An unpromoted canary gets no traffic.
  if (!isWanted || alloc.DeploymentStatus?.Canary || alloc.DesiredTransition.AwaitsDump)
    return { row, isLost, candidates: [], names };
  const candidates = [
    ...state.servicesByAlloc(row.AllocID).map((service) => candidateOf(state, service)),
    ...lostCandidates(state, { only: ['alloc', row.AllocID] }),
  ];
  for (const name of row.Services) {
    const [chosen] = chooseBackends(named(candidates, name));
    if (chosen) names.set(name, chosen);
  }
  const isChecked = row.Services.length > 0 || isServing(readinessOf({ Checks: containerChecksOf(alloc) }));
  const hasHooksLeft = Object.values(alloc.TaskStates ?? {}).some(
    ({ State, PendingPostStarts }) => State === 'running' && PendingPostStarts,
  );
  if (row.Services.every((name) => names.has(name)) && isChecked && !hasHooksLeft && isRunning(alloc, row)) {
    const isStale = isAgentSilent(state.node(row.NodeID)) || names.values().some((each) => each.isStale);
    for (const alias of row.Aliases) names.set(alias, { isStale });
  }
  return { row, isLost, candidates, names };
}

/** The offers of each snapshot, by namespace and name. */
const derived = new WeakMap<StateReader, Map<string, (name: string) => readonly Offer[]>>();

function offersIn(state: StateReader, namespace: string): (name: string) => readonly Offer[] {
  const rows = new Map<string, NetworkAddressRow[]>();
  for (const row of state.byIndex('networkAddresses', 'namespace', namespace))
    for (const name of namesOf(row)) rows.get(name)?.push(row) ?? rows.set(name, [row]);
  const known = new Map<string, readonly Offer[]>();
  const ofRow = new Map<NetworkAddressRow, Offer>();
  const offer = (row: NetworkAddressRow): Offer => {
    const found = ofRow.get(row) ?? offerOf(state, row);
    ofRow.set(row, found);
    return found;
  };
  return (name) => {
    const offers =
      known.get(name) ?? (rows.get(name) ?? []).map(offer).filter(({ names }) => names.has(name));
    known.set(name, offers);
    return offers;
  };
}

/** Returns the allocations of a snapshot that could serve a name. */
export function offersFor(snapshot: StateReader, namespace: string, name: string): readonly Offer[] {
  const namespaces = derived.get(snapshot) ?? new Map<string, (name: string) => readonly Offer[]>();
  const find = namespaces.get(namespace) ?? offersIn(snapshot, namespace);
  derived.set(snapshot, namespaces.set(namespace, find));
  return find(name);
}

/** Returns an allocation's service names and aliases. */
export const namesOf = ({ Services, Aliases }: NetworkAddressRow): string[] => [
  ...new Set([...Services, ...Aliases]),
];

/** Whether the other instances of a name decide if this one gets or keeps connections. */
const isContested = ({ isLost, names, candidates }: Offer, name: string): boolean =>
  isLost || (names.get(name)?.isStale ?? candidates.some(({ checks }) => hasRoleCheck(checks)));

/** Whether a change of another allocation with one of its names can change an allocation's endpoint. */
export function dependsOnOthers(state: StateReader, row: NetworkAddressRow): boolean {
  const offer = offerOf(state, row);
  return (
    offer.candidates.some(({ checks }) => hasRoleCheck(checks)) ||
    namesOf(row).some((name) => isContested(offer, name))
  );
}

/** Whether an instance gives up the connections of a name that others serve: it was replaced, or lacks the role. */
function isSuperseded(own: Offer, name: string): boolean {
  if (own.isLost) return !own.names.has(name);
  return named(own.candidates, name).some(({ checks }) =>
    checks.some((check) => check.Role && checkReadiness(check) === 'standby'),
  );
}

/** Returns the names that lead to an allocation, and those that have moved on from it. */
export function servedNames(
  snapshot: StateReader,
  row: NetworkAddressRow,
): Pick<NetworkEndpoint, 'Ready' | 'Stale' | 'Superseded'> {
  const own = offerOf(snapshot, row);
  const Ready: string[] = [];
  const Superseded: string[] = [];
  for (const name of namesOf(row)) {
    const fresh = isContested(own, name)
      ? offersFor(snapshot, row.Namespace, name).filter(
          (other) =>
            !other.names.get(name)?.isStale &&
            row.Networks.every((each) => other.row.Networks.includes(each)),
        )
      : [];
    if (fresh.length === 0 && own.names.has(name)) Ready.push(name);
    // Services come first. An alias needs them all, so it follows any of them.
    const followsService = !row.Services.includes(name) && Superseded.length > 0;
    if (fresh.length > 0 && (followsService || isSuperseded(own, name))) Superseded.push(name);
  }
  return {
    Ready,
    ...(isAgentSilent(snapshot.node(row.NodeID)) && { Stale: true }),
    ...(Superseded.length > 0 && { Superseded }),
  };
}

// SPDX-License-Identifier: MPL-2.0
// Finds connections that an intention denies but nothing blocks, as the cluster network filters whole groups. Pure.

import type { Job, MeshIntention, TaskGroup } from '@serai/api';
import {
  byPrecedence,
  coveringKeys,
  decideConnection,
  intentionDestination,
  intentionSource,
  type MeshIdentity,
  meshKey,
} from '#mesh';
import { clusterNamesOf, namedNetworksOf, usesClusterNetwork } from '#model';
import type { StateReader } from '#state';

/** Maximum number of groups on each side that are examined for a denial with a wildcard destination. */
const maxExaminedGroups = 100;
/** Maximum number of connections that are described for one denial. */
const maxDenialProblems = 5;

interface Group {
  readonly namespace: string;
  readonly spec: TaskGroup;
  /** A group without services has the one identity `*`. */
  readonly identities: readonly MeshIdentity[];
}

/** Returns the groups that one side of an intention covers, if a `planned` job replaced the stored one. */
function groupsOf(state: StateReader, side: MeshIdentity, planned: Job | undefined): Group[] {
  const stored = [...state.jobs(side.namespace === '*' ? {} : { namespace: side.namespace })];
  const jobs =
    planned?.Namespace === side.namespace
      ? [...stored.filter(({ ID }) => ID !== planned.ID), planned]
      : stored;
  return jobs
    .filter(({ Stop, ParentID }) => !Stop && ParentID === '')
    .flatMap(({ Namespace: namespace, TaskGroups }) =>
      (TaskGroups ?? []).map((spec) => {
        const { services } = clusterNamesOf(spec);
        const names = services.length > 0 ? services : ['*'];
        return {
          namespace,
          spec,
          identities: names.map((name) => ({ namespace, name: name.toLowerCase() })),
        };
      }),
    )
    .filter(({ identities }) => side.name === '*' || identities.some(({ name }) => name === side.name));
}

const isInMesh = ({ spec }: Group): boolean => spec.Services?.some(({ Connect }) => Connect) ?? false;

/** Returns why groups of one namespace reach each other. A service in the mesh is left out: its sidecar enforces the denial. */
function reasonWithinNamespace(from: Group, to: Group): string | undefined {
  if (from.spec === to.spec || isInMesh(to)) return undefined;
  if (!usesClusterNetwork(from.spec))
    return 'a group outside cluster mode reaches all groups of its namespace. Run both in cluster mode, with different networks';
  const shared = namedNetworksOf(from.spec).find((name) => namedNetworksOf(to.spec).includes(name));
  return shared && `both are in the network "${shared}" of one namespace. Give them different networks`;
}

const hiddenProblem =
  'a group that this token may not read still connects in the cluster network. A management token sees which';

/** Describes the connections that a stored denial covers, but that nothing blocks. It names only what the caller may read. */
export function unenforcedDenials(
  state: StateReader,
  denial: MeshIntention,
  mayRead: (of: MeshIdentity) => boolean,
  planned?: Job,
): string[] {
  const destination = intentionDestination(denial);
  const isNamed = destination.name !== '*';
  const groups = groupsOf(state, destination, planned);
  const callees = groups.filter(({ spec }) => usesClusterNetwork(spec));
  if (callees.length === 0)
    return isNamed && groups.length > 0 && !groups.some(isInMesh)
      ? [
          `${meshKey(destination)} has no sidecar and is not in cluster mode, so nothing guards it. Give it one of them first`,
        ]
      : [];

  const limit = isNamed ? undefined : maxExaminedGroups;
  const callers = groupsOf(state, intentionSource(denial), planned).slice(0, limit);
  const problems = new Set<string>();
  for (const to of callees.slice(0, limit)) {
    const rules = to.identities.map((callee) => ({
      callee,
      intentions: byPrecedence(
        coveringKeys(callee).flatMap((key) => state.byIndex('meshIntentions', 'destination', key)),
      ),
    }));
    for (const from of callers) {
      const pairs = rules.flatMap(({ callee, intentions }) =>
        from.identities.map((caller) => ({
          caller: meshKey(caller),
          callee: meshKey(callee),
          ...decideConnection(intentions, caller, false),
        })),
      );
      const denied = pairs.find(({ intention }) => intention?.ID === denial.ID);
      if (!denied) continue;
      const other = pairs.find(({ allowed }) => allowed);
      const reason =
        from.namespace === to.namespace
          ? reasonWithinNamespace(from, to)
          : other &&
            `it admits whole groups, and ${other.caller} => ${other.callee} is allowed. Remove or narrow the intention that allows it, or move the services into separate groups`;
      if (!reason) continue;
      problems.add(
        [...from.identities, ...to.identities].every(mayRead)
          ? `${denied.caller} still reaches ${denied.callee} in the cluster network: ${reason}`
          : hiddenProblem,
      );
      if (problems.size === maxDenialProblems) return [...problems];
    }
  }
  return [...problems];
}

/** Returns the stored denials from one named service to another that are enforced, which no later change may undo. */
export const enforcedDenials = (
  state: StateReader,
  concerns: (side: MeshIdentity) => boolean,
): MeshIntention[] =>
  state
    .list('meshIntentions')
    .filter((each) => {
      const sides = [intentionSource(each), intentionDestination(each)];
      const isNamed = each.Action === 'deny' && sides.every(({ name }) => name !== '*');
      return isNamed && sides.some(concerns) && unenforcedDenials(state, each, () => true).length === 0;
    })
    .toArray();

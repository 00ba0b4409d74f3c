// SPDX-License-Identifier: MPL-2.0
// Finds the intentions and instances of mesh services in the cluster state.

import type { MeshEndpoint, MeshIntention, Service, ServiceRegistration } from '@serai/api';
import {
  byPrecedence,
  coveringKeys,
  decideConnection,
  type MeshDecision,
  type MeshIdentity,
  meshKey,
} from '#mesh';
import { readinessOf } from '#model';
import type { StateReader, WatchSet } from '#state';
import { instancesInMesh } from '../consul/instances.ts';
import { type Candidate, candidateOf, chooseBackends, lostCandidates } from '../services/backends.ts';
import {
  declaredCallers,
  declaredIntentions,
  type MeshServiceVersion,
  meshVersionsInEffect,
  meshVersionsOfAlloc,
} from './versions.ts';

/** Returns the intentions that cover a mesh service, by precedence: the stored ones, and those that `version` declares. */
export function intentionsFor(
  state: StateReader,
  destination: MeshIdentity,
  { watch, version }: { readonly watch?: WatchSet; readonly version: MeshServiceVersion | undefined },
): MeshIntention[] {
  const keys = coveringKeys(destination);
  for (const key of keys) watch?.index('meshIntentions', 'destination', key);
  return byPrecedence([
    ...keys.flatMap((key) => state.byIndex('meshIntentions', 'destination', key)),
    ...(version ? declaredIntentions(state, version, watch) : []),
  ]);
}

/** The intentions that protect the instances of one version of a mesh service. A service outside jobs has no version. */
export interface MeshRuleSet {
  readonly version: MeshServiceVersion | undefined;
  readonly intentions: readonly MeshIntention[];
}

/** Returns the intentions of each version of a mesh service that is in effect. There is at least one entry. */
export function meshRuleSets(
  state: StateReader,
  destination: MeshIdentity,
  versions: readonly MeshServiceVersion[] = meshVersionsInEffect(state, destination),
): MeshRuleSet[] {
  return (versions.length > 0 ? versions : [undefined]).map((version) => ({
    version,
    intentions: intentionsFor(state, destination, { version }),
  }));
}

/** Decides a mesh connection over all versions of its destination: it is allowed if `some` of them, or `every` one, allows it. */
export function decideForVersions(
  ruleSets: readonly MeshRuleSet[],
  source: MeshIdentity,
  { defaultAllow, needs }: { readonly defaultAllow: boolean; readonly needs: 'some' | 'every' },
): MeshDecision {
  const decisions = ruleSets.map(({ intentions }) => decideConnection(intentions, source, defaultAllow));
  const decisive = decisions.find(({ allowed }) => allowed === (needs === 'some'));
  return decisive ?? decisions[0] ?? { allowed: false, intention: undefined };
}

type MeshCandidate = Omit<MeshEndpoint, 'Weight'> &
  Pick<ServiceRegistration, 'Weights'> &
  Pick<Candidate, 'readiness' | 'isStale'>;

/**
 * Returns where a mesh service's instances accept connections, and how many there are including unhealthy ones. Services
 * that are registered outside jobs belong to `default`, and count only if no job there has an instance.
 */
export function meshInstances(
  state: StateReader,
  identity: MeshIdentity,
  watch?: WatchSet,
): { readonly healthy: MeshEndpoint[]; readonly total: number } {
  const key = meshKey(identity);
  watch?.index('services', 'mesh', key);
  const ofJobs = [
    ...state.byIndex('services', 'mesh', key).map((service) => candidateOf(state, service, watch)),
    ...lostCandidates(state, { only: ['mesh', key], watch }),
  ];
  const ruleSetOf = ruleSetNumbers(state, identity.name, watch);
  const all: readonly MeshCandidate[] =
    ofJobs.length > 0 || identity.namespace !== 'default'
      ? ofJobs.map(({ service, readiness, isStale }) => ({
          ...service,
          readiness,
          isStale,
          Confirms: service.Mesh?.Native === false,
          RuleSet: ruleSetOf(service.AllocID),
        }))
      : outsideInstances(state, identity.name, watch);
  const healthy = chooseBackends(all).flatMap(
    ({ Address, Port, Confirms, RuleSet = 0, Weights, readiness }) => {
      const Weight = (readiness === 'ready' ? Weights?.Passing : Weights?.Warning) ?? 1;
      return Weight > 0 ? [{ Address, Port, Weight, Confirms, ...(RuleSet > 0 && { RuleSet }) }] : [];
    },
  );
  // The instance of a disconnected node is both registered and remembered.
  return { healthy, total: new Set(ofJobs.map(({ service }) => service.AllocID)).size || all.length };
}

/** Returns a function that gives the instances of a service equal numbers if their job versions allow the same callers. */
function ruleSetNumbers(
  state: StateReader,
  name: string,
  watch: WatchSet | undefined,
): (allocId: string) => number {
  const byCallers = new Map<string, number>();
  const byService = new Map<Service | undefined, number>();
  return (allocId) => {
    watch?.row('allocs', allocId);
    const version = meshVersionsOfAlloc(state.alloc(allocId)).find(({ service }) => service.Name === name);
    const known = byService.get(version?.service);
    if (known !== undefined) return known;
    const callers = version ? declaredCallers(state, version, watch).map(meshKey).join() : '';
    const number = byCallers.get(callers) ?? byCallers.size;
    byCallers.set(callers, number);
    byService.set(version?.service, number);
    return number;
  };
}

function outsideInstances(state: StateReader, name: string, watch: WatchSet | undefined): MeshCandidate[] {
  watch?.index('catalogServices', 'mesh', name);
  const rows = state.byIndex('catalogServices', 'mesh', name).filter(({ Own }) => !Own);
  for (const { Service } of rows) watch?.row('serviceIndexes', Service.Service.toLowerCase());
  return instancesInMesh(state, name, { tags: [], passing: false })
    .filter(({ Service }) => rows.some((row) => row.Service === Service))
    .map(({ Node, Service, Checks }) => ({
      Address: Service.Address || Node.Address,
      Port: Service.Port,
      Weights: Service.Weights,
      Confirms: false,
      readiness: readinessOf({ Checks: (Checks ?? []).map((check) => ({ ...check, ID: check.CheckID })) }),
      isStale: false,
    }));
}

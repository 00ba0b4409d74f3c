// SPDX-License-Identifier: MPL-2.0
// Builds the graph of who calls whom in the mesh, from jobs, intentions and the nodes' reports, and explains one edge.

import { MeshEdge, type MeshExplanation, type MeshService, type MeshTraffic, make } from '@serai/api';
import { shellQuote } from '#base';
import {
  decideConnection,
  describeDecision,
  intentionDestination,
  intentionSource,
  type MeshIdentity,
  meshKey,
  splitMeshKey,
  transparentProxyOf,
  upstreamIdentity,
  upstreamsOf,
} from '#mesh';
import type { StateReader } from '#state';
import { decideForVersions, type MeshRuleSet, meshInstances, meshRuleSets } from './lookups.ts';
import { submittedMeshVersions, virtualServiceNames } from './versions.ts';

/**
 * The cluster state, observed traffic, default intention and caller's visible namespaces from which a server builds the
 * graph of which mesh services call which.
 */
export interface MeshGraphInput {
  readonly state: StateReader;
  readonly traffic: readonly MeshTraffic[];
  readonly defaultAllow: boolean;
  /** Whether the caller may see a namespace's services. */
  readonly sees: (namespace: string) => boolean;
}

function* declaredServices(state: StateReader) {
  for (const { Name: namespace } of state.namespaces())
    for (const version of submittedMeshVersions(state, namespace)) yield { namespace, ...version };
}

/** Lists the mesh services of the jobs that the caller may see. */
export function meshServices({ state, sees }: MeshGraphInput): MeshService[] {
  const found = new Map<string, MeshService>();
  for (const { namespace, job, service } of declaredServices(state)) {
    const identity = { namespace, name: service.Name };
    if (!sees(namespace) || found.has(meshKey(identity))) continue;
    const { healthy, total } = meshInstances(state, identity);
    const Native = service.Connect?.Native === true;
    found.set(meshKey(identity), {
      Namespace: namespace,
      Name: service.Name,
      JobID: job.ID,
      Native,
      Instances: total,
      Healthy: healthy.length,
    });
  }
  return [...found.values()];
}

/** Lists the declared and observed pairs of mesh services of which the caller may see either end. */
export function meshEdges({ state, traffic, defaultAllow, sees }: MeshGraphInput): MeshEdge[] {
  const pairs = Map.groupBy(traffic, ({ Source, Destination }) => `${Source} ${Destination}`);
  const declared = new Set<string>();
  for (const { namespace, service } of declaredServices(state))
    for (const upstream of upstreamsOf(service))
      declared.add(
        `${meshKey({ namespace, name: service.Name })} ${meshKey(upstreamIdentity(upstream, namespace))}`,
      );
  const ruleSets = new Map<string, MeshRuleSet[]>();
  return [...new Set([...declared, ...pairs.keys()])].sort().flatMap((key) => {
    const [Source = '', Destination = ''] = key.split(' ');
    const source = splitMeshKey(Source);
    const destination = splitMeshKey(Destination);
    if (!sees(destination.namespace) && !(Source !== '' && sees(source.namespace))) return [];
    const covering = ruleSets.get(Destination) ?? meshRuleSets(state, destination);
    ruleSets.set(Destination, covering);
    const Allowed =
      Source !== '' && decideForVersions(covering, source, { defaultAllow, needs: 'some' }).allowed;
    return [{ ...totalsOf(pairs.get(key) ?? []), Source, Destination, Declared: declared.has(key), Allowed }];
  });
}

/** Both proxies count a connection, and a native service has none, so the larger of the two sums is used. */
function totalsOf(traffic: readonly MeshTraffic[]): MeshEdge {
  const sides = ['inbound', 'outbound'].map((side) => traffic.filter(({ Direction }) => Direction === side));
  const fields = ['Connections', 'Open', 'Denied', 'Failed', 'BytesSent', 'BytesReceived'] as const;
  const totals = fields.map((field) => [
    field,
    Math.max(...sides.map((side) => side.reduce((sum, each) => sum + each[field], 0))),
  ]);
  const [last] = traffic
    .filter(({ LastError }) => LastError !== '')
    .sort((a, b) => b.LastErrorMs - a.LastErrorMs);
  const time = new Date(last?.LastErrorMs ?? Number.NaN).toJSON();
  return make(MeshEdge, {
    ...Object.fromEntries(totals),
    LastError: last?.LastError ?? '',
    LastErrorTime: time,
  });
}

/** Explains whether one mesh service can reach another. It reveals only what the caller may see of each namespace. */
export function explainMeshEdge(
  input: MeshGraphInput,
  source: MeshIdentity,
  destination: MeshIdentity,
): MeshExplanation {
  const { state, defaultAllow, sees } = input;
  const Source = meshKey(source);
  const Destination = meshKey(destination);
  const ruleSets = meshRuleSets(state, destination);
  const decision = decideForVersions(ruleSets, source, { defaultAllow, needs: 'some' });
  const traffic = input.traffic.filter((each) => each.Source === Source && each.Destination === Destination);
  const callers = [...declaredServices(state)].filter(
    ({ namespace, service }) => namespace === source.namespace && service.Name === source.name,
  );
  const Declared = callers.some(({ service }) =>
    upstreamsOf(service).some((each) => meshKey(upstreamIdentity(each, source.namespace)) === Destination),
  );
  const isTransparent = callers.some(({ service }) => transparentProxyOf(service));
  const needsUpstream =
    !callers.some(({ service }) => service.Connect?.Native) &&
    !(isTransparent && source.namespace === destination.namespace && isVirtual(state, destination));
  const Problems: { Problem: string; Fix: string }[] = [];
  if (!decision.allowed)
    Problems.push({
      Problem: `The intentions deny it.${nativeCaveat(input, destination)}`,
      Fix: `serai mesh allow ${shellQuote(Source)} ${shellQuote(Destination)}`,
    });
  else Problems.push(...versionProblems(input, ruleSets, { source, destination }));
  if (sees(source.namespace) && callers.length === 0 && !runsOutsideJobs(state, source, traffic))
    Problems.push({
      Problem: `No running job has the mesh service ${Source}.`,
      Fix: 'Check the name and namespace, unless it runs outside jobs.',
    });
  else if (sees(source.namespace) && callers.length > 0 && !Declared && needsUpstream) {
    const namespace =
      source.namespace === destination.namespace
        ? ''
        : `, destination_namespace = "${destination.namespace}"`;
    Problems.push({
      Problem: `${Source} has no upstream for ${Destination}.`,
      Fix: `Add an upstreams block with destination_name = "${destination.name}"${namespace}${isTransparent ? '' : ' and a local_bind_port'} to its sidecar's proxy.`,
    });
  }
  if (sees(destination.namespace) || decision.allowed) Problems.push(...instanceProblems(state, destination));
  const { intention } = decision;
  const isVisible =
    intention &&
    (sees(intentionDestination(intention).namespace) || sees(intentionSource(intention).namespace));
  return {
    Edge: {
      ...totalsOf(traffic),
      Source,
      Destination,
      Declared: Declared && sees(source.namespace),
      Allowed: decision.allowed,
    },
    Reason:
      isVisible || sees(destination.namespace)
        ? describeDecision(decision)
        : `the intentions of namespace "${destination.namespace}" decide`,
    Problems,
  };
}

/** Whether a caller that no job declares is registered in the catalog, or has connected without a sidecar. */
function runsOutsideJobs(state: StateReader, source: MeshIdentity, traffic: readonly MeshTraffic[]): boolean {
  if (meshInstances(state, source).total > 0) return true;
  return traffic.length > 0 && traffic.every(({ Direction }) => Direction === 'inbound');
}

/** Whether the transparent proxies of a service's namespace reach it without an upstream, or will once its job runs. */
function isVirtual(state: StateReader, service: MeshIdentity): boolean {
  if (virtualServiceNames(state, service.namespace).includes(service.name)) return true;
  return meshInstances(state, service).total === 0;
}

/** Returns a warning that no proxy enforces a native destination's intentions, or ''. */
function nativeCaveat({ state, sees }: MeshGraphInput, destination: MeshIdentity): string {
  const isNative = [...declaredServices(state)].some(
    ({ namespace, service }) =>
      namespace === destination.namespace && service.Name === destination.name && service.Connect?.Native,
  );
  return isNative && sees(destination.namespace)
    ? ` ${meshKey(destination)} is a native service: calls still succeed unless it checks /v1/agent/connect/authorize.`
    : '';
}

/** Reports the versions of an allowed destination whose instances deny the caller. */
function versionProblems(
  { defaultAllow, sees }: MeshGraphInput,
  ruleSets: readonly MeshRuleSet[],
  { source, destination }: { readonly source: MeshIdentity; readonly destination: MeshIdentity },
): { Problem: string; Fix: string }[] {
  const denying = ruleSets.flatMap(({ version, intentions }) =>
    version && !decideConnection(intentions, source, defaultAllow).allowed
      ? [`version ${version.job.Version} of job ${JSON.stringify(version.job.ID)}`]
      : [],
  );
  if (denying.length === 0) return [];
  const which = sees(destination.namespace) ? ` (${[...new Set(denying)].slice(0, 10).join(', ')})` : '';
  return [
    {
      Problem: `Some instances deny it, because their mesh_allow does not list it${which}. A sidecar connects to the others instead; a native caller's connections to these fail.`,
      Fix: `serai mesh allow ${shellQuote(meshKey(source))} ${shellQuote(meshKey(destination))}`,
    },
  ];
}

function instanceProblems(state: StateReader, destination: MeshIdentity): { Problem: string; Fix: string }[] {
  const { healthy, total } = meshInstances(state, destination);
  const { namespace, name } = destination;
  if (healthy.length > 0) return [];
  if (total > 0)
    return [
      {
        Problem: `No instance of ${meshKey(destination)} is healthy.`,
        Fix: `serai service info -namespace ${namespace} ${name}`,
      },
    ];
  return [
    {
      Problem: `${meshKey(destination)} has no instance in the mesh.`,
      Fix: 'Run a job whose service has that name, a port and a connect block. If there is one, `serai job status` shows whether its allocations are lost or unplaced.',
    },
  ];
}

// SPDX-License-Identifier: MPL-2.0
// Completes a submitted job's `connect` blocks: Nomad's ports are added, but no sidecar task. Pure and idempotent.

import { createHash } from 'node:crypto';
import { type Constraint, type Job, make, Port, type Service, type TaskGroup } from '@serai/api';
import { meshServicesOf, sidecarPortLabel, upstreamsOf } from './services.ts';

/** The node attribute of clients that can run mesh services. */
export const meshAttribute = 'mesh.builtin';
const meshConstraint: Constraint = { LTarget: `\${attr.${meshAttribute}}`, RTarget: 'true', Operand: '=' };

/** Returns a canonical job with the ports and constraint that its mesh services need, and without Envoy's sidecar tasks. */
export function withMeshDefaults(job: Job): Job {
  const groups = job.TaskGroups ?? [];
  const changed = groups.map((group) =>
    meshServicesOf(group).length > 0 ? completeGroup(job, group) : group,
  );
  return changed.every((group, i) => group === groups[i]) ? job : { ...job, TaskGroups: changed };
}

function completeGroup(job: Job, group: TaskGroup): TaskGroup {
  const resolve = nameResolver(job, group);
  const complete = (services: readonly Service[] | null): Service[] | null =>
    services?.map((service) => (service.Connect ? withCheckPorts(withNames(service, resolve)) : service)) ??
    null;
  const Services = complete(group.Services);
  const constraints = group.Constraints ?? [];
  const hasConstraint = constraints.some(({ LTarget }) => LTarget === meshConstraint.LTarget);
  return {
    ...group,
    Services,
    Tasks: (group.Tasks ?? [])
      .filter(({ Kind }) => !Kind.startsWith('connect-proxy:'))
      .map((task) => ({ ...task, Services: complete(task.Services) })),
    Networks: withPorts(group, (Services ?? []).flatMap(neededPorts)),
    Constraints: hasConstraint ? constraints : [...constraints, meshConstraint],
  };
}

/** The servers certify names, so only variables that they know can be part of one. Others stay, and are rejected. */
function nameResolver(job: Job, group: TaskGroup): (text: string) => string {
  // Names are resolved at submission, so a dispatch could not change them. The group's meta overrides the dispatch's.
  const { MetaOptional, MetaRequired } = (job.Dispatched ? null : job.ParameterizedJob) ?? {};
  const parameters = new Set([...(MetaOptional ?? []), ...(MetaRequired ?? [])]);
  const meta = Object.entries({ ...job.Meta, ...group.Meta }).filter(
    ([key]) => !parameters.has(key) || group.Meta?.[key] !== undefined,
  );
  const known = new Map([
    ...meta.flatMap(([key, value]) =>
      [key, key.toUpperCase()].map((name) => [`NOMAD_META_${name}`, value] as const),
    ),
    ['NOMAD_JOB_ID', job.ID],
    ['NOMAD_JOB_NAME', job.Name],
    ['NOMAD_GROUP_NAME', group.Name],
    ['NOMAD_NAMESPACE', job.Namespace],
  ]);
  return (text) =>
    text.replace(/\$\{([\w-]+)\}/g, (whole, name: string) => known.get(name)?.slice(0, 200) ?? whole);
}

function withNames(service: Service, resolve: (text: string) => string): Service {
  const named = { ...service, Name: resolve(service.Name) };
  const sidecar = service.Connect?.SidecarService;
  if (!service.Connect || !sidecar?.Proxy?.Upstreams) return named;
  const Upstreams = upstreamsOf(service).map((upstream) => ({
    ...upstream,
    DestinationName: resolve(upstream.DestinationName),
    DestinationNamespace: resolve(upstream.DestinationNamespace),
  }));
  return {
    ...named,
    Connect: { ...service.Connect, SidecarService: { ...sidecar, Proxy: { ...sidecar.Proxy, Upstreams } } },
  };
}

const checkPortPrefix = (service: Service): string => `svc_${service.Name}_ck_`;

/** Gives each exposed check without a port its own. The label depends only on the check, so a resubmission changes nothing. */
function withCheckPorts(service: Service): Service {
  if (!service.Connect?.SidecarService || !service.Checks) return service;
  const Checks = service.Checks.map((check) => {
    if (!check.Expose || check.PortLabel !== '') return check;
    const suffix = createHash('sha256')
      .update(`${check.Name} ${check.Type} ${check.Path}`)
      .digest('hex')
      .slice(0, 6);
    return { ...check, PortLabel: checkPortPrefix(service) + suffix };
  });
  return { ...service, Checks };
}

function neededPorts(service: Service): string[] {
  const sidecar = service.Connect?.SidecarService;
  if (!sidecar) return [];
  const ofChecks = (service.Checks ?? [])
    .map(({ PortLabel }) => PortLabel)
    .filter((label) => label.startsWith(checkPortPrefix(service)));
  return [sidecarPortLabel(service), ...ofChecks];
}

function withPorts({ Networks }: TaskGroup, labels: readonly string[]): TaskGroup['Networks'] {
  const [network, ...others] = Networks ?? [];
  if (!network) return Networks;
  const dynamic = network.DynamicPorts ?? [];
  const known = new Set([...dynamic, ...(network.ReservedPorts ?? [])].map(({ Label }) => Label));
  const added = [...new Set(labels)]
    .filter((label) => !known.has(label))
    .map((Label) => make(Port, { Label, To: -1, HostNetwork: 'default' }));
  return added.length === 0 ? Networks : [{ ...network, DynamicPorts: [...dynamic, ...added] }, ...others];
}

// SPDX-License-Identifier: MPL-2.0
// How each service of a job is published: by its `ingress.*` tags or, if the settings allow it, by its Traefik tags. Pure.

import type { Allocation, IngressSettings, Job, Service, ServiceRegistration, TaskGroup } from '@serai/api';
import { restartsGroupAtOnce } from '#model';
import { type JobService, jobServices } from './job-services.ts';
import { type TraefikLabels, traefikLabelsOfTags } from './labels.ts';
import { closingMiddleware } from './middlewares.ts';
import { isHostTemplate } from './node-hosts.ts';
import { projectPublication } from './project-tags.ts';
import { type IngressPublication, isIngressOption, maxRequestTimeoutMs, parseIngressTags } from './tags.ts';
import { guardedIngressPublication } from './traefik/guards.ts';
import type { TraefikSource } from './traefik/routers.ts';
import { type TraefikRouter, translateTraefikLabels } from './traefik/translate.ts';

/** A service of a job with the ways in which it is published. */
export interface PublishedService extends JobService {
  /** Whether it has `ingress.*` tags. Then its Traefik routers are not served. */
  readonly isNative: boolean;
  readonly regular: readonly IngressPublication[];
  /** Those of its `canary_tags`. */
  readonly canary: readonly IngressPublication[];
  readonly routers: readonly TraefikRouter<TraefikSource>[];
}

/** Whether a service has an option of the ingress. Without one, any `ingress.*` tags are for another program. */
export const hasIngressOptions = ({ Tags, CanaryTags }: Service): boolean =>
  [...(Tags ?? []), ...(CanaryTags ?? [])].some(isIngressOption);

/** Traefik would connect to any port of the service's address, but only the service's own is known to be the job's. */
function portProblem({ group, task, service }: JobService, backend: TraefikLabels): string | undefined {
  const port = backend.get('loadbalancer.server.port');
  const label = service.PortLabel;
  const own = [...(group.Networks ?? []), ...(task?.Resources?.Networks ?? [])]
    .flatMap(({ DynamicPorts, ReservedPorts }) => [...(DynamicPorts ?? []), ...(ReservedPorts ?? [])])
    .find(({ Label }) => Label === label);
  const names = [
    label,
    `${own?.Value}`,
    `${own?.To}`,
    `\${NOMAD_PORT_${label}}`,
    `\${NOMAD_HOST_PORT_${label}}`,
  ];
  return port === undefined || names.includes(port)
    ? undefined
    : `its backend's port ${port} is not the service's port, the only one that the ingress connects to`;
}

/** Returns the publications of a Traefik router. Those of one with a problem deny all requests. */
export function publicationsOfRouter({
  name,
  routes,
  priority,
  problem,
}: TraefikRouter<unknown>): IngressPublication[] {
  const reason = `the Traefik router ${name} can't be honored: ${problem}`.slice(0, 500);
  return routes.flatMap((tags) => {
    const hostOf = (tag: string): string => /^ingress\.host=(.*)/.exec(tag)?.[1] ?? '';
    const hosts = tags.map(hostOf).filter(Boolean);
    const hostTemplates = hosts.filter(isHostTemplate);
    // Tags can't have templates, so any valid host stands in for them.
    const { publication } = parseIngressTags(
      tags.map((tag) => (isHostTemplate(hostOf(tag)) ? 'ingress.host=a' : tag)),
    );
    if (!publication) return [];
    // Traefik waits for a response without a limit.
    const policy = { ...publication.policy, TimeoutMs: maxRequestTimeoutMs };
    return {
      ...publication,
      ...(hostTemplates.length > 0 && {
        hostTemplates,
        hosts: hosts.filter((host) => !isHostTemplate(host)),
      }),
      priority,
      policy: problem ? { ...policy, Middlewares: [closingMiddleware(reason)] } : policy,
    };
  });
}

function publish(job: Job, settings: IngressSettings): PublishedService[] {
  const services = jobServices(job);
  const candidates = settings.TraefikTags
    ? services.filter(({ service }) => !hasIngressOptions(service))
    : [];
  const routersOf = (field: 'Tags' | 'CanaryTags') => {
    const sources = candidates
      .map((owner) => ({
        owner,
        name: owner.service.Name,
        labels: traefikLabelsOfTags(owner.service[field]),
        backendProblem: (backend: TraefikLabels) => portProblem(owner, backend),
      }))
      .filter(({ labels }) => labels.size > 0);
    const context = {
      defaultRule: settings.TraefikDefaultRule,
      entrypoints: settings.TraefikEntrypoints,
      hasNodes: true,
    };
    return Map.groupBy(translateTraefikLabels(sources, context), ({ source }) => source.owner);
  };
  const regular = routersOf('Tags');
  const canary = routersOf('CanaryTags');
  return services.map((each) => {
    const own = regular.get(each) ?? [];
    const ofCanary = canary.get(each) ?? [];
    const native = (tags: readonly string[] | null) =>
      [guardedIngressPublication(tags) ?? []].flat().map((one) => projectPublication(one, tags, [job]));
    return {
      ...each,
      isNative: hasIngressOptions(each.service),
      regular: [...native(each.service.Tags), ...own.flatMap(publicationsOfRouter)],
      canary: [...native(each.service.CanaryTags), ...ofCanary.flatMap(publicationsOfRouter)],
      routers: [...own, ...ofCanary],
    };
  });
}

const known = new WeakMap<Job, { readonly key: string; readonly services: readonly PublishedService[] }>();

/** Returns all services of a job with their publications. The list is the same object while the settings for tags are. */
export function publishedServices(job: Job, settings: IngressSettings): readonly PublishedService[] {
  const { TraefikTags, TraefikDefaultRule, TraefikEntrypoints } = settings;
  const key = TraefikTags ? JSON.stringify([TraefikDefaultRule, TraefikEntrypoints]) : '';
  const before = known.get(job);
  if (before?.key === key) return before.services;
  const services = publish(job, settings);
  known.set(job, { key, services });
  return services;
}

/** Whether a template could take all instances of a published group out of the ingress at once, so that they take turns. */
export const restartsPublishedGroup = (job: Job, group: TaskGroup, settings: IngressSettings): boolean =>
  restartsGroupAtOnce(job, group) &&
  publishedServices(job, settings).some(
    (each) => each.group.Name === group.Name && (each.isNative || each.regular.length > 0),
  );

/**
 * Returns the publications of a registered instance. Its `ingress.*` tags are complete, except for the middlewares of its
 * Compose project. Traefik's depend on the job's other services, so they are taken from the version that the instance runs.
 */
export function instancePublications(
  { ID, ServiceName, Tags }: ServiceRegistration,
  { alloc, job }: { readonly alloc: Allocation | undefined; readonly job: Job | undefined },
  settings: IngressSettings,
): readonly IngressPublication[] {
  const native = guardedIngressPublication(Tags);
  if (native) return [projectPublication(native, Tags, [job ?? [], alloc?.Job ?? []].flat())];
  if (!alloc?.Job) return [];
  const found = publishedServices(alloc.Job, settings).find(
    ({ group, task, service: { Name, PortLabel } }) =>
      group.Name === alloc.TaskGroup &&
      (Name === ServiceName || Name.includes('${')) &&
      ID.endsWith(`-${task?.Name ?? `group-${group.Name}`}-${ServiceName}-${PortLabel}`),
  );
  if (!found) return [];
  return alloc.DeploymentStatus?.Canary && found.service.CanaryTags?.length ? found.canary : found.regular;
}

// SPDX-License-Identifier: MPL-2.0
// The tags through which the services of a Compose project share middlewares and compete for requests. Each service is
// converted on its own, so that releasing one of them gives the same routes as releasing all. Pure.

import type { IngressMiddleware, Job } from '@serai/api';
import { isMiddlewareService, isProjectJob, isSecretMiddlewareOption, middlewareTagPrefix } from '#model';
import { type JobService, jobServices } from './job-services.ts';
import type { TraefikLabels } from './labels.ts';
import { dispensableMiddlewares } from './middleware-kinds.ts';
import {
  closingReason,
  expandMiddlewares,
  type MiddlewareDefinition,
  middlewareDefinitions,
  middlewareTags,
  readMiddleware,
} from './middlewares.ts';
import { impliedRoutePriority } from './paths.ts';
import { type IngressPublication, type ProjectRank, parseIngressTags } from './tags.ts';
import type { TraefikSource } from './traefik/routers.ts';
import type { TraefikRouter } from './traefik/translate.ts';

/** These don't start with `ingress.`, since an agent that doesn't know such a tag takes its service for unpublished. */
const priorityPrefix = 'compose.priority.';
const ruleLengthPrefix = 'compose.rule_length.';

const valuesOf = (tags: readonly string[] | null, prefix: string): string[] =>
  (tags ?? []).flatMap((tag) => (tag.startsWith(prefix) ? tag.slice(prefix.length) : []));

/** Returns a tag with the priority of each host of a router's route, unless the host and path imply it. */
export function priorityTags(
  { source, name, priority }: TraefikRouter<TraefikSource>,
  route: readonly string[],
): string[] {
  const hasLabel = Boolean(Number(source.labels.get(`http.routers.${name}.priority`)));
  const [Path = '/'] = valuesOf(route, 'ingress.path=');
  return valuesOf(route, 'ingress.host=')
    .filter((Host) => hasLabel || impliedRoutePriority({ Host, Path }) !== priority)
    .map((host) => `${hasLabel ? priorityPrefix : ruleLengthPrefix}${host}=${priority}`);
}

function rankOf(host: string, tags: readonly string[] | null): ProjectRank {
  const [set] = valuesOf(tags, `${priorityPrefix}${host}=`);
  const [length] = valuesOf(tags, `${ruleLengthPrefix}${host}=`);
  return { priority: Number(set ?? length) || undefined, isSet: set !== undefined };
}

/** Returns the tags that offer a service's middlewares to its project. One that can't be applied may hold any secret, and gets none. */
export function sharedMiddlewareTags(
  labels: TraefikLabels,
  problemOf: (middleware: IngressMiddleware) => string | undefined,
): string[] {
  return [...middlewareDefinitions([labels]).values()].flatMap((definition) => {
    const { chain } = readMiddleware(definition);
    const kind = definition.options?.keys().next().value?.split('.')[0] ?? '';
    if (closingReason(chain) || chain.some(problemOf)) return [];
    if (dispensableMiddlewares.has(kind)) return [`${middlewareTagPrefix}${definition.name}.${kind}=true`];
    const tags = middlewareTags(chain);
    // The host is a placeholder for validation. The first tag would apply the middlewares, and the others define them.
    return parseIngressTags(['ingress.host=a', ...tags]).errors.length > 0 ? [] : tags.slice(1);
  });
}

const known = new WeakMap<Job, ReadonlyMap<string, MiddlewareDefinition>>();

/** Returns the middlewares that a Compose project's services define in their tags, by name. Cached per job. */
function sharedMiddlewares(job: Job): ReadonlyMap<string, MiddlewareDefinition> {
  const before = known.get(job);
  if (before) return before;
  // Each service refers to its own copy of a secret. The copies were already compared, so the first stands for all.
  const secrets = new Map<string, string>();
  const optionOf = (text: string): [string, string] => {
    const key = text.slice(0, text.indexOf('='));
    const value = secrets.get(key) ?? text.slice(key.length + 1);
    if (isSecretMiddlewareOption(key)) secrets.set(key, value);
    return [key, value];
  };
  const sets = jobServices(job)
    .filter(({ service }) => isMiddlewareService(service))
    .map(({ service }) => new Map(valuesOf(service.Tags, middlewareTagPrefix).map(optionOf)));
  const definitions = middlewareDefinitions(sets, '');
  known.set(job, definitions);
  return definitions;
}

/** What the routes of a group have. */
interface GroupRoutes {
  readonly isRanked: boolean;
  readonly hasPath: boolean;
  /** Their hosts, paths and priorities, for comparison. */
  readonly claims: string;
}

/** Returns the groups of a project that have a route. */
export function routedGroups(job: Job): ReadonlyMap<string, GroupRoutes> {
  const claimed = ['ingress.host=', 'ingress.path=', priorityPrefix, ruleLengthPrefix];
  const has = (services: readonly JobService[], ...prefixes: string[]): boolean =>
    services.some(({ service }) => prefixes.some((prefix) => valuesOf(service.Tags, prefix).length > 0));
  const routed = jobServices(job).filter((each) => has([each], 'ingress.host='));
  return new Map(
    [...Map.groupBy(routed, ({ group }) => group.Name)].map(([name, own]) => [
      name,
      {
        isRanked: has(own, priorityPrefix, ruleLengthPrefix),
        hasPath: has(own, 'ingress.path='),
        claims: JSON.stringify(
          own.map(({ service }) => claimed.map((prefix) => valuesOf(service.Tags, prefix))),
        ),
      },
    ]),
  );
}

/** Returns the middlewares that a project's routes name and none of its services defines, each with a group that uses it. */
export function undefinedMiddlewares(job: Job): ReadonlyMap<string, string> {
  return new Map(
    jobServices(job).flatMap(({ group, service: { Tags } }) => {
      const { publication } = parseIngressTags(Tags);
      const chain = publication && projectPublication(publication, Tags, [job]).policy.Middlewares;
      return (chain ?? []).flatMap(({ Kind, Name }) =>
        Kind === 'reference' ? [[Name, group.Name] as const] : [],
      );
    }),
  );
}

/**
 * Returns a publication with its ranks and its project's middlewares, if its job is a Compose project.
 * @param versions the job's versions, in the order in which their definitions count
 */
export function projectPublication(
  publication: IngressPublication,
  tags: readonly string[] | null,
  versions: readonly Job[],
): IngressPublication {
  if (!isProjectJob(versions[0])) return publication;
  const { policy } = publication;
  const find = (name: string) => versions.map((job) => sharedMiddlewares(job).get(name)).find(Boolean);
  // A route for HTTPS has the ingress's own redirect.
  const isNeeded = ({ Kind, Options }: IngressMiddleware): boolean =>
    policy.TLS === 'off' || Kind !== 'redirectscheme' || Options?.['scheme'] !== 'https';
  const Middlewares = policy.Middlewares?.flatMap((each) =>
    each.Kind === 'reference' && !each.Options?.['guardsonly']
      ? expandMiddlewares([each.Name], find).chain.filter(isNeeded)
      : each,
  );
  return {
    ...publication,
    ranks: new Map(publication.hosts.map((host) => [host, rankOf(host, tags)])),
    policy: Middlewares ? { ...policy, Middlewares } : policy,
  };
}

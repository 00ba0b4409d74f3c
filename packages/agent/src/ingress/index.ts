// SPDX-License-Identifier: MPL-2.0
// The built-in ingress: `ingress.*` and Traefik tags, middlewares, host name ownership, the reverse proxy process, and its
// certificates from the local CA or an ACME CA. Must not know about the cluster state, RPC or HTTP routes. See
// docs/adr/0018-ingress.md and 0026-ingress-middlewares.md.

export * from './certificates/acme-client.ts';
export * from './certificates/challenges.ts';
export * from './certificates/dns-hook.ts';
export * from './certificates/issue.ts';
export { isLegoInstalled } from './certificates/lego/program.ts';
export { type DnsProvider, parseDnsCredentials } from './certificates/lego/provider.ts';
export * from './certificates/lego/solver.ts';
export * from './certificates/schedule.ts';
export type * from './proxy/config.ts';
export { IngressScaler } from './proxy/scaler.ts';
export * from './routes/backends.ts';
export {
  ingressDefinitionProblems,
  ingressDefinitions,
  operatorHostProblem,
  parseIngressDefinitions,
  redactedIngressSettings,
} from './routes/definitions.ts';
export * from './routes/hosts.ts';
export { hasItemOptions, isValidSecretOption, withItemOwner, withItemValues } from './routes/item-options.ts';
export * from './routes/job-routes.ts';
export { jobServices } from './routes/job-services.ts';
export { type TraefikLabels, traefikLabelsOfTags } from './routes/labels.ts';
export { isPasswordEntry, maxBasicAuthUsers } from './routes/middleware-kinds.ts';
export {
  closingReason,
  expandMiddlewares,
  guardMiddlewaresOf,
  isGuardedIngressPolicy,
  middlewareDefinitions,
} from './routes/middlewares.ts';
export { fillHostTemplate, isHostTemplate } from './routes/node-hosts.ts';
export { openIngressPaths } from './routes/open-paths.ts';
export { ingressPathIncludes, ingressPathRank } from './routes/paths.ts';
export * from './routes/project-priorities.ts';
export {
  priorityTags,
  routedGroups,
  sharedMiddlewareTags,
  undefinedMiddlewares,
} from './routes/project-tags.ts';
export { instancePublications, publishedServices, restartsPublishedGroup } from './routes/publications.ts';
export * from './routes/resolve.ts';
export * from './routes/review.ts';
export * from './routes/tags.ts';
export { traefikPriorityCheck } from './routes/traefik/priorities.ts';
export { entrypointKind, ruleOfTemplate, type TraefikSource } from './routes/traefik/routers.ts';
export { parseTraefikRule } from './routes/traefik/rule.ts';
export * from './routes/traefik/translate.ts';
export * from './routes/view.ts';
export * from './routes/web-ui.ts';

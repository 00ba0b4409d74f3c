// SPDX-License-Identifier: MPL-2.0
// The name and kind of each operation in the audit log. An RPC method and all routes that it serves share one name, which
// comes from their declarations.

import { type AuditKind, allRoutes, type Route, type RpcMethod, type StreamMethod } from '@serai/api';

/** An action as the audit log knows it, on whichever path it arrives. */
export interface AuditedOperation {
  /** `job.register` */
  readonly operation: string;
  readonly kind: AuditKind;
}

type Method = Pick<RpcMethod | StreamMethod, 'name' | 'access'>;
type Fields = Readonly<Record<string, unknown>>;

const nouns: Readonly<Record<string, string>> = {
  jobs: 'job',
  nodes: 'node',
  allocations: 'alloc',
  allocation: 'alloc',
  evaluations: 'eval',
  deployments: 'deployment',
  namespaces: 'namespace',
  'node-pools': 'node-pool',
  services: 'service',
  variables: 'variable',
  images: 'image',
  'acl-tokens': 'token',
  'acl-policies': 'policy',
  'acl-roles': 'role',
  'acl-auth-methods': 'auth-method',
  'acl-binding-rules': 'binding-rule',
  'service-registration': 'service',
  'client-allocations': 'alloc',
  'file-system': 'fs',
};

/** The routes that are logged under another name than their own. */
const renamedRoutes: Readonly<Record<string, string>> = {
  'token.put': 'token.update',
  'token.delete-of-user': 'token.delete',
  'client.alloc-exec': 'alloc.exec',
  'client.alloc-container': 'alloc.exec',
  'client.alloc-port-forward': 'alloc.port-forward',
  'client.alloc-restart': 'alloc.restart',
  'client.alloc-signal': 'alloc.signal',
  'client.alloc-stats': 'alloc.stats',
  'consul.kv.key': 'kv.get',
  'consul.kv.key.none': 'kv.get',
  'consul.kv.key.put': 'kv.put',
  'consul.kv.key.delete': 'kv.delete',
  'consul.kv.key.delete.none': 'kv.delete',
};

const deletes = (op: unknown): boolean => String(op).startsWith('delete');

/** The methods that serve several operations, each with the function that names the one in a request. */
const methodsWithVariants: Readonly<Record<string, (args: Fields) => string>> = {
  'Allocations.Exec': ({ Action, Port }) => {
    if (Action) return 'job.action';
    return Port ? 'alloc.port-forward' : 'alloc.exec';
  },
  'ACL.UpsertTokens': ({ Tokens }) =>
    Array.isArray(Tokens) && Tokens[0]?.AccessorID ? 'token.update' : 'token.create',
  'Job.TagVersion': ({ Tag }) => (Tag ? 'job.tag' : 'job.untag'),
  'KVS.Apply': ({ Op }) => (deletes(Op) ? 'kv.delete' : 'kv.put'),
  'Mesh.WriteIntentions': ({ Mode }) => (deletes(Mode) ? 'mesh.delete-intention' : 'mesh.put-intention'),
  'Variables.Apply': ({ Op }) => (deletes(Op) ? 'variable.delete' : 'variable.put'),
};

/** The writes that are not plain changes. The first match applies. */
const kindsOfWrites: readonly (readonly [AuditKind, RegExp])[] = [
  // These only keep something alive, or prepare a later call.
  ['read', /^(variable\.renew-lock|session\.renew|coordinate\.update|mesh\.initialize-ca)$/],
  ['read', /^(login\.oidc-auth-url|join\.(check|dial-back|turn)|server-join\.(state|hosts))$/],
  ['read', /^consul\.(session\.renew|coordinate|agent\.check\.(pass|warn|fail|update)|agent\.connect)\./],
  // Agents repeat here what their own API has recorded, and what their checks find.
  ['read', /^catalog\.(register|deregister)$/],
  ['secret', /^(backup\.download|agent\.keyring-list|agent\.profile)$/],
  ['login', /^(login\.|acl-sessions\.|token\.exchange$|(consul\.acl|catalog-acl)\.log(in|out))/],
  ['access', /^(token|policy|role|auth-method|binding-rule|consul\.acl|catalog-acl)\./],
  ['access', /^(pki\.(cli|revoke|revoke-stolen|(create|delete)-join-token)|node\.introduce|join\.claim)$/],
];

function kindOfWrite(operation: string): AuditKind {
  return kindsOfWrites.find(([, pattern]) => pattern.test(operation))?.[0] ?? 'change';
}

function kindOfMethod(operation: string, { access }: Method, args: Fields): AuditKind {
  if (access.session) return 'shell';
  if (returnsSecretFor({ access }, args)) return 'secret';
  // `rescue` marks calls that must work while the audit log fails. It covers both reads and writes, so the rate class decides.
  const writes = access.audit === 'write' || (access.audit === 'rescue' && access.rate === 'write');
  return writes ? kindOfWrite(operation) : 'read';
}

/** Whether a call can give its caller a secret. */
export function returnsSecretFor({ access: { secret } }: Pick<Method, 'access'>, args: unknown): boolean {
  return typeof secret === 'string' ? Boolean((args as Fields)[secret]) : secret === true;
}

/** Turns `jobs.register` or `Job.Register` into `job.register`. */
function plainName(name: string): string {
  const [service = '', ...rest] = name
    .replace(/([a-z0-9])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .split('.');
  const plain = [nouns[service] ?? service, ...rest].join('.');
  return renamedRoutes[plain] ?? plain;
}

const methodNames = new Map<string, string>();

/** Names a method like its route. Of several, it takes the one that is named like the method, or else the shortest. */
function nameOfMethod({ name }: Method): string {
  const known = methodNames.get(name);
  if (known !== undefined) return known;
  const own = plainName(name);
  const ofRoutes = allRoutes.filter(({ by }) => by?.name === name).map((route) => plainName(route.name));
  const [shortest = own] = ofRoutes.toSorted((a, b) => a.length - b.length);
  const chosen = ofRoutes.includes(own) ? own : shortest;
  methodNames.set(name, chosen);
  return chosen;
}

/**
 * Returns the operation of an RPC. The methods of the catalog serve many routes of Consul's API, so such a call takes the
 * name `route` of its request.
 */
export function operationOfCall(method: Method, args: unknown, route = ''): AuditedOperation {
  const fields = args as Fields;
  const isConsul = /^(consul|kv)\./.test(route) && method.access.callers.includes('anyone');
  const operation = methodsWithVariants[method.name]?.(fields) ?? (isConsul ? route : nameOfMethod(method));
  const isDryRun = fields['DryRun'] === true || (fields['Apply'] as Fields | undefined)?.['DryRun'] === true;
  return { operation, kind: isDryRun ? 'read' : kindOfMethod(operation, method, fields) };
}

const routeOperations = new WeakMap<Route, AuditedOperation>();

/** Returns the audit log's name and kind for an HTTP route. `by` is the RPC method that serves the route, if any. */
export function operationOfRoute(route: Route): AuditedOperation {
  const known = routeOperations.get(route);
  if (known) return known;
  const { by, name, security } = route;
  const operation = by && !methodsWithVariants[by.name] ? nameOfMethod(by) : plainName(name);
  const writes = security.audit === 'write' || security.audit === 'critical';
  const ownKind = writes ? kindOfWrite(operation) : 'read';
  const found = { operation, kind: by ? kindOfMethod(operation, by, {}) : ownKind };
  routeOperations.set(route, found);
  return found;
}

/** The operations that change a job under another name, each with the `job.*` name that searches also find it by. */
const jobEffects: ReadonlyMap<string, string> = new Map([
  ['project.release', 'job.register'],
  ['project.control', 'job.register'],
  ['project.env', 'job.register'],
  ['project.environment', 'job.register'],
  ['project.rollback', 'job.revert'],
  ['project.scale', 'job.scale'],
  ['project.run', 'job.run-task'],
  ['project.down', 'job.deregister'],
  ['scaling.scale-job', 'job.scale'],
  ...['fail', 'pause', 'promote', 'unblock', 'set-health', 'set-alloc-health'].map(
    (action) => [`deployment.${action}`, 'job.update-deployment'] as const,
  ),
]);

/** Returns what an audited operation does to a job, such as `job.register`, if its own name doesn't say so. */
export const jobEffectOf = (operation: string): string | undefined => jobEffects.get(operation);

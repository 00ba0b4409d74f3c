// SPDX-License-Identifier: MPL-2.0
// Operation names in the audit log. An HTTP route (`jobs.register`) and its RPC method (`Job.Register`) share one name.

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

/** Aliases for operations whose route and RPC method have different names. */
const aliases: Readonly<Record<string, string>> = {
  'job.update': 'job.register',
  'token.put': 'token.update',
  'acl.bootstrap': 'token.bootstrap',
  // One method for both, and only its handler finds out which it is.
  'acl.upsert-tokens': 'token.create-or-update',
  'acl.rotate-token': 'token.rotate',
  'acl.finish-token-rotation': 'token.finish-rotation',
  'acl.delete-tokens': 'token.delete',
  'acl.upsert-policies': 'policy.put',
  'acl.delete-policies': 'policy.delete',
  'acl.upsert-roles': 'role.put',
  'acl.delete-roles-by-id': 'role.delete',
  'acl.upsert-auth-methods': 'auth-method.put',
  'acl.delete-auth-methods': 'auth-method.delete',
  'acl.upsert-binding-rules': 'binding-rule.put',
  'acl.delete-binding-rules': 'binding-rule.delete',
  'variable.apply': 'variable.put',
  'backup.get-operation': 'backup.operation',
  'backup.restore-volume': 'backup.restore',
  'backup.move-volume': 'backup.move',
  'client.alloc-exec': 'alloc.exec',
  'client.alloc-restart': 'alloc.restart',
  'client.alloc-signal': 'alloc.signal',
  'client.alloc-stats': 'alloc.stats',
};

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

/** Returns the names by which a search finds an audited operation. */
export function searchNamesOf(operation: string): readonly string[] {
  const effect = jobEffectOf(operation);
  return effect ? [operation, effect] : [operation];
}

const known = new Map<string, string>();

/**
 * Returns the audit log's operation name for a route or RPC method. Results are cached, so `name` must come from a
 * declaration, never from a request.
 */
export function operationName(name: string): string {
  const found = known.get(name);
  if (found !== undefined) return found;
  const [service = '', ...rest] = name
    .replace(/([a-z0-9])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .split('.');
  const plain = [nouns[service] ?? service, ...rest].join('.');
  const made = aliases[plain] ?? plain;
  known.set(name, made);
  return made;
}

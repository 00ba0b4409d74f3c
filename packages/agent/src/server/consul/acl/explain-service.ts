// SPDX-License-Identifier: MPL-2.0
// Explains access to services. For region tokens and tasks, namespaces decide about jobs' services, not Consul's rules.

import { outsideJobs, type StateReader } from '#state';
import { CatalogAccess } from '../catalog-access.ts';
import { parseServiceName } from '../service-owners.ts';
import type { CatalogPermissions } from './token-resolver.ts';

/** How access to a service in the Consul-compatible catalog is decided, for `consul acl explain`. */
interface ServiceExplanation {
  /** The name that Consul's `service` rules are matched against. */
  readonly name: string;
  /** The fields of the explanation that replace those derived from the rules. */
  readonly fields: {
    readonly Allowed?: boolean;
    readonly Level?: string;
    readonly Rule?: string;
    readonly Policy?: string;
    readonly Line?: number;
    readonly Remedy?: string;
    readonly Note?: string;
  };
}

const outsideNote =
  'This decision covers only a service that is registered outside jobs. For the service of a job, this token needs "read-job" in the job\'s namespace: ask for "<name>?ns=<namespace>".';

const writeNote =
  'This decision covers only registering a service outside jobs. Maintenance mode for the service of a job needs "submit-job" in the job\'s namespace instead.';

/** Explains a token's access to a catalog service named `web`, `web?ns=prod` or `web_ns_prod`. */
export function explainService(
  state: StateReader,
  permissions: CatalogPermissions,
  { Name: text, Access: access }: { readonly Name: string; readonly Access: string },
): ServiceExplanation {
  const [plain = '', asked] = text.split('?ns=');
  const { name, namespace: named } =
    asked === undefined ? parseServiceName(state, plain) : { name: plain, namespace: asked };
  if (!permissions.byNamespace || permissions.management) return { name, fields: {} };
  if (access === 'write') return { name, fields: { Note: writeNote } };
  const namespace = new CatalogAccess(state, { permissions, namespace: named }).namespaceOf(name);
  if (namespace === undefined || namespace === outsideJobs) return { name, fields: { Note: outsideNote } };
  const { principal } = permissions;
  const isOwn = principal.namespace === namespace;
  const Allowed = isOwn || principal.acl.allows({ on: 'namespace', namespace, capability: 'read-job' });
  const quoted = JSON.stringify(namespace);
  const fields = {
    Allowed,
    Level: Allowed ? 'read' : 'deny',
    Rule: isOwn
      ? `a task reads the services of its namespace ${quoted}`
      : `"read-job" in namespace ${quoted}`,
    Policy: '',
    Line: 0,
    Remedy: Allowed
      ? ''
      : `namespace ${quoted} { capabilities = ["read-job"] } # with "serai acl policy apply"`,
  };
  return { name, fields };
}

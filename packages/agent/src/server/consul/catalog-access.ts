// SPDX-License-Identifier: MPL-2.0
// Decides what a principal reads in the catalog, and which namespace's service a name stands for. For a task's templates
// and DNS queries, a result that would be empty only for lack of permission is a denial. See
// docs/adr/0015-task-catalog-access.md and docs/adr/0016-service-names.md.

import {
  type CatalogCheck,
  type CatalogInstance,
  type CatalogNode,
  type CatalogService,
  type KvPair,
  qualifiedServiceName,
} from '@serai/api';
import { AppError, shellQuote } from '#base';
import { hasPermission, requirePermission } from '#consul';
import { catalogNodeKey, jobKeyPrefix, namespacesUsing, outsideJobs, type StateReader } from '#state';
import type { Principal } from '../authz/principal.ts';
import { taskPolicyName } from './acl/attached-rules.ts';
import { policyByName } from './acl/built-in.ts';
import type { CatalogPermissions } from './acl/token-resolver.ts';
import { instanceNamespace, instancesByNamespace } from './service-owners.ts';

/**
 * The caller of a read of the Consul-compatible catalog: its ACL permissions, the namespace that it asks for, and the
 * task on whose behalf an agent reads, if any.
 */
export interface CatalogReader {
  readonly permissions: CatalogPermissions;
  /** The namespace that the request names, or ''. */
  readonly namespace: string;
  /** Set for the lookups that an agent makes for a task. */
  readonly task?: {
    readonly namespace: string;
    /** The permissions of the agent's default token, which add to those of a verified task. */
    readonly agent: CatalogPermissions | undefined;
  };
}

type Instances = readonly CatalogInstance[];
const noInstances: Instances = Object.freeze([]);

/** Filters the results of one read of the Consul-compatible catalog, and denies reads that its principal may not make. */
export class CatalogAccess {
  readonly #state: StateReader;
  readonly #reader: CatalogReader;
  readonly #grants: readonly CatalogPermissions[];
  /** The namespace that the request names, spelled as it is stored, or ''. */
  readonly #named: string;
  /** The namespace of a task, whose services come first. */
  readonly #home: string | undefined;
  /** The results of `listedName` by namespace and name, since lists ask for every instance. */
  readonly #listed = new Map<string, Map<string, string | undefined>>();

  constructor(state: StateReader, reader: CatalogReader) {
    const { permissions, task, namespace } = reader;
    this.#state = state;
    this.#reader = reader;
    this.#grants = task?.agent ? [permissions, task.agent] : [permissions];
    this.#named = storedName(state, namespace);
    this.#home = task?.namespace ?? permissions.principal.namespace;
  }

  /** Returns the same principal's access to a namespace that a service's name selects. */
  within(namespace: string): CatalogAccess {
    return namespace === '' ? this : new CatalogAccess(this.#state, { ...this.#reader, namespace });
  }

  /**
   * Returns the name under which a service instance is listed, or undefined if it is not part of the results. Where
   * namespaces share a name, all but one get a qualified name.
   */
  listedName(
    node: string,
    { ID, Service: name }: Pick<CatalogService, 'ID' | 'Service'>,
  ): string | undefined {
    const namespace = instanceNamespace(this.#state, node, ID);
    if (namespace === undefined) return undefined;
    const names = this.#listed.get(namespace) ?? new Map<string, string | undefined>();
    this.#listed.set(namespace, names);
    if (!names.has(name)) names.set(name, this.#nameIn(namespace, name));
    return names.get(name);
  }

  #nameIn(namespace: string, name: string): string | undefined {
    if (!this.#reads(namespace, name)) return undefined;
    if (namespace === this.#resolve(name)) return name;
    return this.#reader.task || this.#named !== '' || namespace === outsideJobs
      ? undefined
      : qualifiedServiceName(name, namespace);
  }

  /** Requires permission to list services. A default token for only some names lists those. @throws AppError */
  requireList(): void {
    if (this.#reader.task && !this.#reads(this.#named || this.#reader.task.namespace, ''))
      for (const { Node, Service } of this.#state.tables.catalogServices.rows.values())
        if (this.listedName(Node, Service) !== undefined) return;
    this.#requireService('');
  }

  /** Selects the instances that a name stands for. They all belong to one namespace. @throws AppError */
  instances(name: string, all: Instances): Instances {
    this.#requireService(name);
    const groups = instancesByNamespace(this.#state, all);
    // A proxy can be registered for a name that no service has.
    const namespace = this.#resolve(name) ?? this.#resolve(name, [...groups.keys()]);
    const own = (namespace !== undefined && groups.get(namespace)) || noInstances;
    const seen = this.#filter(own, ({ Node, Service }) =>
      this.#reads(namespace ?? outsideJobs, Service.Service, Node.Node),
    );
    if (seen.length > 0 || !this.#reader.task) return seen;
    const isWithheld = namespace === undefined && this.#isCandidate(outsideJobs) && groups.has(outsideJobs);
    if (own.length > 0 || isWithheld) throw this.#denial('service', name);
    return seen;
  }

  /** Returns the namespace whose service a name stands for, or else the one that the request names, if any. */
  namespaceOf(name: string): string | undefined {
    return this.#resolve(name) ?? (this.#named || undefined);
  }

  /** Filters health checks. With `name`, only those of the service that it stands for remain. */
  checks(all: readonly CatalogCheck[], name = ''): readonly CatalogCheck[] {
    this.#requireService(name);
    return visible(all, ({ Node, ServiceID: ID, ServiceName: Service }) => {
      if (Service === '') return this.#mayRead('node', Node);
      const listed = this.listedName(Node, { ID, Service });
      if (listed === undefined || (name !== '' && listed !== Service)) return false;
      return this.#reads(instanceNamespace(this.#state, Node, ID) ?? outsideJobs, Service, Node);
    });
  }

  /** Filters the list of nodes. @throws AppError `denied` if a task's missing permissions would leave none */
  nodes(all: readonly CatalogNode[]): readonly CatalogNode[] {
    const seen = this.#filter(all, ({ Node }) => this.#mayRead('node', Node));
    if (this.#reader.task && seen.length === 0 && all.length > 0) throw this.#denial('node', '');
    return seen;
  }

  /** Whether a node is part of the results. @throws AppError `denied` for a task that may not read it */
  seesNode(name: string): boolean {
    if (this.#mayRead('node', name)) return true;
    const { task } = this.#reader;
    if (!task) return false;
    // The SRV records of a task's services point to their nodes.
    const services = this.#state.byIndex('catalogServices', 'node', catalogNodeKey(name));
    if (services.some(({ Node, Service }) => this.listedName(Node, Service) !== undefined)) return true;
    throw this.#denial('node', name);
  }

  /** Requires permission to read one key. @throws AppError `denied` */
  requireKey(key: string): void {
    if (this.#mayRead('key', key)) return;
    if (this.#reader.task) throw this.#denial('key', key);
    requirePermission(this.#reader.permissions.authorizer, 'key:read', key);
  }

  /** Filters the keys under a prefix. @throws AppError `denied` if none is left and a task may not read all of it */
  pairs(prefix: string, all: readonly KvPair[]): readonly KvPair[] {
    const seen = visible(all, ({ Key }) => this.#mayRead('key', Key));
    if (seen.length > 0 || !this.#reader.task) return seen;
    // Templates write `ls "app"` for the keys under `app/`.
    const directory = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
    if (this.#mayRead('key', directory) && !all.some(({ Key }) => Key.startsWith(directory))) return seen;
    throw this.#denial('key', directory, true);
  }

  /** Checks a lookup of a name, or of all names for '', whether or not such a service exists. */
  #requireService(name: string): void {
    const { task, permissions } = this.#reader;
    const namespace = this.#named || task?.namespace;
    if (namespace === undefined) return;
    if (this.#reads(namespace, name)) {
      if (this.#named === '' || this.#named === 'default' || this.#state.get('namespaces', namespace)) return;
      throw new AppError(
        'invalid',
        `Bad request: Invalid query parameter: "ns" - namespace ${JSON.stringify(namespace)} does not exist`,
      );
    }
    if (this.#isCandidate(outsideJobs) && this.#resolve(name) === outsideJobs) return;
    if (permissions.byNamespace) throw namespaceDenial(permissions.principal, namespace);
    if (task) throw this.#denial('service', name);
  }

  /** Returns the namespace whose service a name stands for, among those that use it. */
  #resolve(name: string, users = namespacesUsing(this.#state, name)): string | undefined {
    const first = this.#named === '' || this.#named === this.#home ? this.#home : undefined;
    if (first !== undefined && users.includes(first)) return first;
    return users.find((namespace) => this.#isCandidate(namespace) && this.#reads(namespace, name));
  }

  /** As in Consul Enterprise, services that are registered outside jobs count as part of `default`. */
  #isCandidate(namespace: string): boolean {
    const named = this.#named;
    if (namespace === outsideJobs) return named === '' || named === 'default';
    return named === '' ? !this.#reader.task || namespace === this.#home : namespace === named;
  }

  /** Consul's rules name no namespace, so they give region tokens and tasks only the services outside jobs. */
  #reads(namespace: string, name: string, node?: string): boolean {
    return this.#grants.some(({ byNamespace, principal, authorizer }) => {
      if (byNamespace && namespace !== outsideJobs)
        return (
          principal.namespace === namespace ||
          principal.acl.allows({ on: 'namespace', namespace, capability: 'read-job' })
        );
      if (!hasPermission(authorizer, 'service:read', name)) return false;
      return byNamespace || node === undefined || hasPermission(authorizer, 'node:read', node);
    });
  }

  #mayRead(resource: 'node' | 'key', name: string): boolean {
    return this.#grants.some(({ authorizer }) => hasPermission(authorizer, `${resource}:read`, name));
  }

  /** Filters a shared list. The result is cached with a token's permissions, so that its encoding can be cached too. */
  #filter<T>(items: readonly T[], maySee: (item: T) => boolean): readonly T[] {
    const { permissions, task } = this.#reader;
    if (task || permissions.byNamespace) return visible(items, maySee);
    const lists = filtered.get(permissions.authorizer) ?? new WeakMap();
    filtered.set(permissions.authorizer, lists);
    const found = (lists.get(items) as readonly T[] | undefined) ?? visible(items, maySee);
    lists.set(items, found);
    return found;
  }

  #denial(resource: DeniedResource, name: string, isPrefix = name === ''): AppError {
    return ruleDenial(this.#state, this.#reader.permissions.principal, { resource, name, isPrefix });
  }
}

/** Filtered lists by authorizer and source list. Both are immutable, so entries never go stale. */
const filtered = new WeakMap<object, WeakMap<object, readonly unknown[]>>();

/** DNS names have no case, but the names of namespaces do. */
function storedName(state: StateReader, namespace: string): string {
  if (namespace === '' || namespace === '*') return '';
  if (state.get('namespaces', namespace)) return namespace;
  const same = [...state.list('namespaces')].filter(({ Name }) => Name.toLowerCase() === namespace);
  return (same.length === 1 && same[0]?.Name) || namespace;
}

/**
 * Filters the results of a Consul-compatible read to the items that the caller may see. Returns the same array if that
 * is all of them.
 */
export function visible<T>(items: readonly T[], maySee: (item: T) => boolean): readonly T[] {
  return items.every(maySee) ? items : items.filter(maySee);
}

// The errors for denied catalog lookups of tasks and region tokens. Each names the missing permission and how to grant it.

/**
 * The kind of Consul resource (service, node or KV key) that a task was not allowed to read, for the "Permission
 * denied" message.
 */
type DeniedResource = 'service' | 'node' | 'key';

/**
 * Creates the "Permission denied" error for a token or task that looks up a namespace's services in the Consul catalog
 * without `read-job` there. For a task, it says how to grant the permission.
 */
function namespaceDenial({ namespace, jobId }: Principal, wanted: string): AppError {
  const missing = `lacks 'read-job' in namespace ${JSON.stringify(wanted)}`;
  if (namespace === undefined || jobId === undefined)
    return new AppError('denied', `Permission denied: the token ${missing}`);
  const rule = shellQuote(`namespace ${JSON.stringify(wanted)} { capabilities = ["read-job"] }`);
  const policy = shellQuote(`${namespace}-${jobId}-reads-${wanted}`.replace(/[^\w-]|_/g, '-').slice(0, 128));
  return new AppError(
    'denied',
    `Permission denied: the task ${missing}. To grant it: echo ${rule} | serai acl policy apply -namespace ${namespace} -job ${shellQuote(jobId)} ${policy} -`,
  );
}

/**
 * Creates the "Permission denied" error for a task that lacks the Consul ACL rule to read a service, node or KV key. If
 * the task has no verified workload identity, the agent's default token needs the rule.
 */
function ruleDenial(
  state: StateReader,
  { namespace, jobId }: Principal,
  denied: { readonly resource: DeniedResource; readonly name: string; readonly isPrefix: boolean },
): AppError {
  const { resource, name, isPrefix } = denied;
  const missing = `Permission denied: the task lacks '${resource}:read' on ${JSON.stringify(name)}`;
  // A name may come from a secret, which the client would not recognize and redact once its quotes are escaped for a shell.
  const label = JSON.stringify(name.includes("'") ? '<name>' : name);
  const rule = `${resource}${isPrefix ? '_prefix' : ''} ${label} { policy = "read" }`;
  if (namespace === undefined || jobId === undefined) {
    const rules = resource === 'service' ? `${rule} node_prefix "" { policy = "read" }` : rule;
    return new AppError(
      'denied',
      `${missing}. To grant it, create a token with the rules ${shellQuote(rules)} and run on the task's node: serai consul acl set-agent-token default <SecretID>`,
    );
  }
  const own =
    resource === 'key' ? ` (its job's keys are under ${JSON.stringify(jobKeyPrefix(namespace, jobId))})` : '';
  const policy = taskPolicyName(namespace);
  const fix = policyByName(state, policy)
    ? `add ${shellQuote(rule)} to the policy's current rules: serai consul acl policy update -name ${policy} -rules @<file>`
    : `run: serai consul acl policy create -name ${policy} -rules ${shellQuote(rule)}`;
  return new AppError('denied', `${missing}${own}. To grant it to the namespace's tasks, ${fix}`);
}

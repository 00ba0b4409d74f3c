// SPDX-License-Identifier: MPL-2.0
// Decides what a task may read in the catalog: the job services of one namespace, its job's keys, and whatever Consul-style
// rules add. A result that would be empty only for lack of permission is a denial. See docs/adr/0015-task-catalog-access.md.

import type { CatalogInstance, CatalogNode, CatalogService, CatalogTask, KvPair } from '@serai/api';
import { AppError, shellQuote } from '#base';
import { type Authorizer, hasPermission } from '#consul';
import { catalogKey, isReservedService, type StateReader } from '#state';
import type { Caller } from '../authz/caller.ts';

/** Returns the name of the Consul ACL policy that applies to all tasks of a Nomad namespace. */
export const taskPolicyName = (namespace: string): string => `serai-tasks-${namespace}`;

/** A task that has proved its workload identity to this region. */
export interface VerifiedTask extends Required<Pick<Caller, 'namespace' | 'jobId' | 'acl'>> {
  /** The rules of its namespace's catalog policy, if that exists. */
  readonly policy: Authorizer | undefined;
}

/** The workload identity and fallback token permissions with which a task reads the Consul-compatible catalog. */
export interface TaskCredentials {
  readonly request: CatalogTask;
  /** Undefined if the region has no ACLs, or the request has no identity, as from another region. */
  readonly task: VerifiedTask | undefined;
  /** The permissions of the default token of the task's agent, or of the anonymous token. */
  readonly agent: Authorizer;
}

type Resource = 'service' | 'node' | 'key';

/**
 * Applies a task's permissions to its reads of the Consul-compatible catalog: filters the results, and denies reads
 * that it may not make.
 */
export class TaskAccess {
  readonly #state: StateReader;
  readonly #task: VerifiedTask | undefined;
  readonly #agent: Authorizer;
  /** The namespace whose job services are returned. */
  readonly #namespace: string;
  /** Whether the lookup names its namespace, which leaves out services that are registered outside jobs. */
  readonly #isExplicit: boolean;
  /** Whether the task's identity is enough to read the job services of that namespace. */
  readonly #readsNamespace: boolean;

  constructor(state: StateReader, { request, task, agent }: TaskCredentials) {
    const namespace = request.ServiceNamespace || (task?.namespace ?? request.Namespace);
    this.#state = state;
    this.#task = task;
    this.#agent = agent;
    this.#namespace = namespace;
    this.#isExplicit = request.ServiceNamespace !== '';
    this.#readsNamespace =
      task !== undefined &&
      (task.namespace === namespace ||
        task.acl.allows({ on: 'namespace', namespace, capability: 'read-job' }));
  }

  /** Whether a service instance on a node is part of the task's results. */
  seesService(node: string, service: CatalogService): boolean {
    return this.#visibility(node, service) === 'visible';
  }

  /** Requires permission to list services. A default token for only some names lists those. @throws AppError `denied` */
  requireList(): void {
    if (this.#readsNamespace) return;
    for (const { Node, Service } of this.#state.tables.catalogServices.rows.values())
      if (this.seesService(Node, Service)) return;
    this.#requireService('');
  }

  /** Requires permission to look up a name, or all names for '', whether or not such a service exists. */
  #requireService(name: string): void {
    if (this.#readsNamespace || hasPermission(this.#agent, 'service:read', name)) return;
    if (!this.#task) throw this.#denial('service', name);
    const { namespace, jobId } = this.#task;
    const rule = shellQuote(`namespace ${JSON.stringify(this.#namespace)} { capabilities = ["read-job"] }`);
    const policy = shellQuote(
      `${namespace}-${jobId}-reads-${this.#namespace}`.replace(/[^\w-]|_/g, '-').slice(0, 128),
    );
    throw new AppError(
      'denied',
      `Permission denied: the task lacks 'read-job' in namespace ${JSON.stringify(this.#namespace)}. To grant it: echo ${rule} | serai acl policy apply -namespace ${namespace} -job ${shellQuote(jobId)} ${policy} -`,
    );
  }

  /** Filters a service's instances. @throws AppError `denied` if missing permissions would leave none */
  instances(name: string, all: readonly CatalogInstance[]): readonly CatalogInstance[] {
    this.#requireService(name);
    const seen = all.filter(({ Node, Service }) => this.seesService(Node.Node, Service));
    if (seen.length > 0) return seen;
    const denied = all.find(({ Node, Service }) => this.#visibility(Node.Node, Service) === 'denied');
    if (denied) throw this.#denial('service', denied.Service.Service);
    return seen;
  }

  /** Filters the list of nodes. @throws AppError `denied` if missing permissions would leave none */
  nodes(all: readonly CatalogNode[]): readonly CatalogNode[] {
    const seen = all.filter(({ Node }) => this.#mayRead('node', Node));
    if (seen.length === 0 && all.length > 0) throw this.#denial('node', '');
    return seen;
  }

  /** Requires permission to read one node or key. @throws AppError `denied` */
  require(resource: 'node' | 'key', name: string): void {
    if (!this.#mayRead(resource, name)) throw this.#denial(resource, name);
  }

  /** Filters the keys under a prefix. @throws AppError `denied` if none is left and the task may not read all of it */
  pairs(prefix: string, all: readonly KvPair[]): readonly KvPair[] {
    const seen = all.filter(({ Key }) => this.#mayRead('key', Key));
    if (seen.length > 0) return seen;
    // Templates write `ls "app"` for the keys under `app/`.
    const directory = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
    if (this.#mayRead('key', directory) && !all.some(({ Key }) => Key.startsWith(directory))) return seen;
    throw this.#denial('key', directory, { isPrefix: true });
  }

  /** An `unrelated` instance is not what the lookup asks for, and must not influence its outcome. */
  #visibility(node: string, { ID, Service: name }: CatalogService): 'visible' | 'denied' | 'unrelated' {
    const isOfJob = this.#state.get('catalogServices', catalogKey(node, ID))?.Own && !isReservedService(name);
    // A registration is deleted shortly before its catalog entry, which then belongs to no namespace.
    const isWanted = isOfJob
      ? this.#state.serviceRegistration(ID)?.Namespace === this.#namespace
      : !this.#isExplicit;
    if (!isWanted) return 'unrelated';
    const policy = this.#task?.policy;
    const isGranted = isOfJob ? this.#readsNamespace : policy && hasPermission(policy, 'service:read', name);
    const agentReads = (): boolean =>
      hasPermission(this.#agent, 'service:read', name) && hasPermission(this.#agent, 'node:read', node);
    return isGranted || agentReads() ? 'visible' : 'denied';
  }

  #mayRead(resource: 'node' | 'key', name: string): boolean {
    const task = this.#task;
    if (task && resource === 'key' && name.startsWith(jobKeyPrefix(task))) return true;
    if (task?.policy && hasPermission(task.policy, `${resource}:read`, name)) return true;
    return hasPermission(this.#agent, `${resource}:read`, name);
  }

  #denial(resource: Resource, name: string, { isPrefix = name === '' } = {}): AppError {
    const task = this.#task;
    const missing = `Permission denied: the task lacks '${resource}:read' on ${JSON.stringify(name)}`;
    // A name may come from a secret, which the client would not recognize and redact once its quotes are escaped for a shell.
    const label = JSON.stringify(name.includes("'") ? '<name>' : name);
    const rule = `${resource}${isPrefix ? '_prefix' : ''} ${label} { policy = "read" }`;
    if (!task || (resource === 'service' && this.#isExplicit)) {
      const rules = resource === 'service' ? `${rule} node_prefix "" { policy = "read" }` : rule;
      return new AppError(
        'denied',
        `${missing}. To grant it, create a token with the rules ${shellQuote(rules)} and run on the task's node: serai consul acl set-agent-token default <SecretID>`,
      );
    }
    const own = resource === 'key' ? ` (its job's keys are under ${JSON.stringify(jobKeyPrefix(task))})` : '';
    const policy = taskPolicyName(task.namespace);
    const fix = task.policy
      ? `add ${shellQuote(rule)} to the policy's current rules: serai consul acl policy update -name ${policy} -rules @<file>`
      : `run: serai consul acl policy create -name ${policy} -rules ${shellQuote(rule)}`;
    return new AppError('denied', `${missing}${own}. To grant it to the namespace's tasks, ${fix}`);
  }
}

/** Returns the KV prefix that a job's tasks may read. A namespace's name has no slash, so namespaces can't overlap. */
const jobKeyPrefix = ({ namespace, jobId }: VerifiedTask): string => `serai/jobs/${namespace}/${jobId}/`;

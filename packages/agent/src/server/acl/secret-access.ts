// SPDX-License-Identifier: MPL-2.0
// Works out who can read a variable, directly or through tasks. `acl who` and off-boarding both use it. It counts what
// a permission can reach, whether or not a task holds the variable at the moment.

import type { JobACL } from '@serai/api';
import type { Acl, Action } from '#acl';
import { type StateReader, type TaskAccess, taskAccessOf } from '#state';
import { AclCache } from '../authz/acl-cache.ts';
import { nodeControllingAccess } from './raw-exec.ts';

type Reader = Pick<Acl, 'allows' | 'namespacesWith'>;

/** A variable, which need not exist. As in an `Action`, `*` stands for any namespace or any path. */
interface Variable {
  readonly namespace: string;
  readonly path: string;
}

/** One way to read a variable: directly, through a task or through a node, with the permission that opens it. */
type SecretRoute =
  | { readonly via: 'direct' }
  | { readonly via: 'task' | 'node'; readonly action: TaskAccess };

/** What access to the tasks of one namespace leads to. */
interface Reach {
  /** That namespace, and those whose tasks its workload identities can reach in turn. */
  readonly namespaces: ReadonlySet<string>;
  /** The ACLs of the identities in those namespaces that have attached policies. */
  readonly identities: readonly Acl[];
  readonly controlsNode: boolean;
}

const reading = (variable: Variable): Action => ({ on: 'variable', ...variable, capability: 'read' });

/** Whether some task of a namespace may read a path without a policy, given a suitable name. */
const isJobPath = (path: string): boolean => path === '*' || `${path}/`.startsWith('nomad/jobs/');

/** Answers who can read which variable in one snapshot of the state. */
export class SecretAccess {
  readonly #state: StateReader;
  /** The permissions that give control of a node, by namespace. */
  readonly #nodeControl: ReadonlyMap<string, readonly TaskAccess[]>;
  /** What the policies are attached to, by namespace. */
  readonly #attachments: ReadonlyMap<string, readonly JobACL[]>;
  readonly #acls = new AclCache();
  readonly #taskAccess = new WeakMap<Reader, readonly TaskAccess[]>();
  readonly #reach = new Map<string, Reach>();

  constructor(state: StateReader) {
    this.#state = state;
    this.#nodeControl = Map.groupBy(nodeControllingAccess(state), ({ namespace }) => namespace);
    const attachments = state.list('aclPolicies').flatMap(({ JobACL }) => (JobACL ? [JobACL] : []));
    this.#attachments = Map.groupBy(attachments, ({ Namespace }) => Namespace);
  }

  /** Yields each way in which an ACL can read a variable, the direct one first. */
  *routes(acl: Reader, variable: Variable): Generator<SecretRoute> {
    if (acl.allows(reading(variable))) yield { via: 'direct' };
    for (const action of this.#taskAccessOf(acl))
      if (this.isOpenToTasks(action.namespace, variable)) yield { via: 'task', action };
    // Its processes can read the tasks of every namespace there, and on a server's machine the keys of all variables.
    const control = this.nodeControlOf(acl);
    if (control) yield { via: 'node', action: control };
  }

  /** Whether whoever can run or enter the tasks of a namespace can get a variable. */
  isOpenToTasks(namespace: string, variable: Variable): boolean {
    const { namespaces, identities, controlsNode } = this.#reachOf(namespace);
    const isOwn = variable.namespace === '*' || namespaces.has(variable.namespace);
    if (controlsNode || (isOwn && isJobPath(variable.path))) return true;
    return identities.some((acl) => acl.allows(reading(variable)));
  }

  /** Returns a permission with which an ACL controls a node. */
  nodeControlOf(acl: Reader): TaskAccess | undefined {
    return this.#taskAccessOf(acl).find(({ namespace, capability }) =>
      this.#nodeControl.get(namespace)?.some((each) => each.capability === capability),
    );
  }

  /** Returns the namespaces whose tasks' credentials are open to these ACLs, or to the tasks of the namespaces `from`. */
  reachedNamespaces(acls: readonly Reader[], from: readonly string[]): ReadonlySet<string> {
    const entered = acls.flatMap((acl) => this.#taskAccessOf(acl).map(({ namespace }) => namespace));
    const reaches = Array.from(new Set([...from, ...entered]), (namespace) => this.#reachOf(namespace));
    const controlsNode =
      reaches.some((each) => each.controlsNode) || acls.some((acl) => this.nodeControlOf(acl));
    return new Set([
      ...reaches.flatMap(({ namespaces }) => [...namespaces]),
      ...(controlsNode ? this.#state.list('namespaces').map(({ Name }) => Name) : []),
    ]);
  }

  #taskAccessOf(acl: Reader): readonly TaskAccess[] {
    const access = this.#taskAccess.get(acl) ?? taskAccessOf(this.#state, acl);
    this.#taskAccess.set(acl, access);
    return access;
  }

  #reachOf(start: string): Reach {
    const known = this.#reach.get(start);
    if (known) return known;
    const namespaces = new Set([start]);
    const identities: Acl[] = [];
    // The loop also visits the namespaces that it adds.
    for (const namespace of namespaces)
      for (const acl of this.#attachedIdentities(namespace)) {
        identities.push(acl);
        for (const next of this.#taskAccessOf(acl)) namespaces.add(next.namespace);
      }
    const reach = { namespaces, identities, controlsNode: identities.some((acl) => this.nodeControlOf(acl)) };
    this.#reach.set(start, reach);
    return reach;
  }

  /** Returns the ACL of a task for each attached policy. Its job need not exist, since a submitter chooses the names. */
  #attachedIdentities(namespace: string): Acl[] {
    return (this.#attachments.get(namespace) ?? []).map(({ JobID: jobId, Group: group, Task: task }) =>
      this.#acls.ofWorkload(this.#state, { namespace, jobId, group, task }),
    );
  }
}

// SPDX-License-Identifier: MPL-2.0
// Per-call authorization. A method's declared requirements are checked before its handler runs, and the handler checks
// those that depend on the object. If it fails to, the response is withheld.

import type { Requirement, RpcMethod } from '@serai/api';
import { type Action, describeAction, type NamespaceCapability } from '#acl';
import { AppError, type Logger } from '#base';
import type { RpcContext } from '#rpc';
import type { RegionAuthorizer } from './authorizer.ts';
import { type DenialLog, permissionDenied } from './denials.ts';
import type { Principal } from './principal.ts';
import { isCheckedByHandler, missingPermission, permissionsUsed } from './requirement.ts';

/** The call that an `AccessGuard` authorizes. */
interface GuardedCall {
  readonly method: Pick<RpcMethod, 'name' | 'access'>;
  /** The request's token, or ''. */
  readonly token: string;
  /** The request's namespace; `*` means all. */
  readonly namespace: string;
  readonly rpc: Pick<RpcContext, 'remoteAddress' | 'origin' | 'onPermission'>;
  /** Whether the peer authenticated as a server. */
  readonly fromServer: boolean;
}

/** The services that a server needs to check an RPC's ACL permissions and record denials. */
export interface GuardDependencies {
  readonly authorizer: RegionAuthorizer;
  /** Finds the principal of a Consul-style token, which only methods that are open to anyone accept. */
  readonly catalogTokenResolver?: { principalOf(token: string): Principal | undefined };
  readonly denials: DenialLog;
  readonly log: Logger;
}

/** Maximum number of permission checks remembered for reauthorizing a long-running call, and for the audit log. */
const maxRemembered = 16;

/** Checks the ACL permissions of one RPC call and records denials. */
export class AccessGuard {
  /** The permissions that the call has used, for the audit log. */
  readonly rights = new Set<string>();
  readonly #call: GuardedCall;
  readonly #deps: GuardDependencies;
  /** The handler's checks, repeated on reauthorization. */
  readonly #checks: (() => void)[] = [];
  #caller: Principal | undefined;
  #version = -1;
  #checked = false;

  constructor(call: GuardedCall, dependencies: GuardDependencies) {
    this.#call = call;
    this.#deps = dependencies;
  }

  /** The caller, resolved again if tokens or policies changed since the call began. */
  get caller(): Principal {
    const { authorizer, catalogTokenResolver } = this.#deps;
    if (!this.#caller || this.#version !== authorizer.version) {
      const { token, method } = this.#call;
      const isOpen = method.access.callers.includes('anyone');
      this.#caller = (isOpen && catalogTokenResolver?.principalOf(token)) || authorizer.resolve(token);
      this.#version = authorizer.version;
    }
    return this.#caller;
  }

  /** The caller, or undefined if the token is unknown and the method is open to anyone, like those of the catalog. */
  get knownCaller(): Principal | undefined {
    try {
      return this.caller;
    } catch (error) {
      if (this.#call.method.access.callers.includes('anyone')) return undefined;
      throw error;
    }
  }

  /** Requires a valid token for as long as the call is open, even if its method is open to anyone. @throws AppError `denied` */
  authenticate(): Principal {
    const { caller } = this;
    this.#remember(() => this.authenticate());
    return caller;
  }

  /** Repeats a handler's own check, which throws a denial, whenever the open call is authorized again. */
  repeatWhileOpen(check: () => unknown): void {
    this.#remember(() => {
      check();
      this.repeatWhileOpen(check);
    });
  }

  /** Checks the requirements that don't depend on the object. @throws AppError `denied` */
  enter(): void {
    const {
      namespace,
      method: { access },
    } = this.#call;
    this.#check();
    if (access.callers.includes('user') && access.namespace !== 'object')
      this.#note(access.capability, namespace);
  }

  #check(): void {
    const {
      namespace,
      rpc,
      fromServer,
      method: { access },
    } = this.#call;
    if (!this.#deps.authorizer.enabled || access.callers.includes('anyone')) return;
    if (!access.callers.includes('user')) {
      // Node secrets were checked earlier. A server without a certificate is anonymous: it may query which nodes are
      // connected where, and needs a token for anything else.
      const isOpen = access.callers.includes('client') || this.#call.method.name.startsWith('Status.');
      if (!isOpen && rpc.origin === 'network' && !fromServer) this.demand({ on: 'management' });
      return;
    }
    const { acl, kind, namespace: own } = this.#deps.denials.countingFailure(() => this.caller);
    if (access.tasks && own === namespace) return;
    if (kind === 'node' && access.ownNode) return;
    if (kind === 'node' && !access.callers.includes('client')) throw this.#deny({ on: 'management' });
    if (access.namespace === 'object' || acl.management) return;
    // A handler that doesn't support `*` would return unfiltered results.
    if (namespace === '*' && access.namespace === 'request' && !access.wildcard)
      throw this.#deny({ on: 'management' });
    const refused = missingPermission(acl, access.capability, namespace);
    if (refused) throw this.#deny(refused);
  }

  /** Repeats all checks for a call that is still open. @throws AppError `denied` */
  recheck(): void {
    this.#caller = undefined;
    this.enter();
    for (const ask of this.#checks.splice(0)) ask();
  }

  /** Runs before the response is sent. @throws AppError if the handler skipped a required permission check */
  leave(): void {
    const {
      namespace,
      method: { name, access },
    } = this.#call;
    const mustAsk =
      access.callers.includes('user') &&
      (access.namespace === 'object' ||
        isCheckedByHandler(access.capability) ||
        (access.wildcard === true && namespace === '*'));
    if (!mustAsk || this.#checked || !this.#deps.authorizer.enabled) return;
    this.#deps.log.error('an RPC method responded without checking permissions', { method: name });
    throw new AppError('internal', `${name} did not check the permissions of its caller: this is a bug`);
  }

  /** Requires one ACL action. @throws AppError `denied` */
  demand(action: Action): void {
    if (!this.allows(action)) throw this.#deny(action);
    this.#use(action);
    this.#remember(() => this.demand(action));
  }

  /** Requires declared permissions in a namespace, by default the request's. @throws AppError `denied` */
  require(requirement: Requirement, namespace = this.#call.namespace): void {
    this.#checked = true;
    const refused = missingPermission(this.caller.acl, requirement, namespace);
    if (refused) throw this.#deny(refused);
    this.#note(requirement, namespace);
    this.#remember(() => this.require(requirement, namespace));
  }

  has(requirement: Requirement, namespace = this.#call.namespace): boolean {
    this.#checked = true;
    return missingPermission(this.caller.acl, requirement, namespace) === undefined;
  }

  allows(action: Action): boolean {
    this.#checked = true;
    return this.caller.acl.allows(action);
  }

  /**
   * Returns the object if the caller has the method's capability in its namespace. Otherwise a caller with that capability
   * in the request's namespace gets undefined and any other is denied, so neither learns whether the object exists.
   */
  ifVisible<T extends { readonly Namespace: string }>(object: T | undefined): T | undefined {
    this.#checked = true;
    const { capability } = this.#call.method.access;
    const { acl, kind, id } = this.caller;
    // A node has full access to its own objects.
    if (kind === 'node')
      return object && (nodeOf(object) === id || this.has(capability, object.Namespace)) ? object : undefined;
    const refused = object && missingPermission(acl, capability, object.Namespace);
    if (object && !refused) {
      const { Namespace: namespace } = object;
      this.#note(capability, namespace);
      this.#remember(() => this.require(capability, namespace));
      return object;
    }
    if (missingPermission(acl, capability, this.#call.namespace))
      throw this.#deny(refused ?? this.#missingHere());
    return undefined;
  }

  /** Returns a list filter that accepts objects in the request's namespace that the caller may see. */
  listFilter(
    requirement: Requirement = this.#call.method.access.capability,
  ): (object: { readonly Namespace: string }) => boolean {
    this.#checked = true;
    const { namespace } = this.#call;
    if (namespace !== '*') return (object) => object.Namespace === namespace;
    const known = new Map<string, boolean>();
    let of = this.caller;
    return ({ Namespace: name }) => {
      const { caller } = this;
      if (caller.acl.management) return true;
      if (caller !== of) known.clear();
      of = caller;
      let visible = known.get(name);
      if (visible === undefined) {
        visible = missingPermission(caller.acl, requirement, name) === undefined;
        known.set(name, visible);
      }
      return visible;
    };
  }

  /** A cache key that is equal for calls whose list filters accept the same objects. */
  get cacheKey(): string {
    const { namespace } = this.#call;
    const { acl, kind, id } = this.caller;
    return namespace !== '*' || acl.management ? namespace : `*/${kind}/${id}/${this.#version}`;
  }

  /** Keeps the objects in whose namespace the caller has the capability. */
  filterByCapability<T extends { readonly Namespace: string }>(
    objects: readonly T[],
    capability: NamespaceCapability,
  ): readonly T[] {
    this.#checked = true;
    const { acl } = this.caller;
    if (acl.management) return objects;
    return objects.filter(({ Namespace }) =>
      acl.allows({ on: 'namespace', namespace: Namespace, capability }),
    );
  }

  #note(requirement: Requirement, namespace: string): void {
    for (const action of permissionsUsed(this.caller.acl, requirement, namespace)) this.#use(action);
  }

  #use(action: Action): void {
    const right = describeAction(action);
    if (this.rights.size < maxRemembered) this.rights.add(right);
    this.#call.rpc.onPermission?.(right);
  }

  #remember(ask: () => void): void {
    if (this.#checks.length < maxRemembered) this.#checks.push(ask);
  }

  #missingHere(): Action {
    const {
      namespace,
      method: { access },
    } = this.#call;
    return missingPermission(this.caller.acl, access.capability, namespace) ?? { on: 'management' };
  }

  #deny(action: Action): AppError {
    const {
      method: { name: method },
      rpc,
    } = this.#call;
    const { kind, id, name, acl } = this.caller;
    const decision = acl.explain(action);
    const denial = this.#deps.denials.add({
      method,
      caller: { kind, id, name },
      remoteAddress: rpc.remoteAddress,
      action,
      decision,
    });
    // The listener logs the denial itself. This adds the missing permission.
    this.#deps.log.debug('not allowed', {
      request_id: denial.id,
      method,
      accessor_id: id,
      needed: decision.needed,
      remote: rpc.remoteAddress,
    });
    return permissionDenied(denial);
  }
}

function nodeOf(object: object): unknown {
  return (object as { readonly NodeID?: string }).NodeID;
}

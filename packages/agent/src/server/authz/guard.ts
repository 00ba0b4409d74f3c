// SPDX-License-Identifier: MPL-2.0
// One call and its caller: what the table of endpoints asks for is checked before the handler; what depends on the object,
// the handler asks here. A handler that has to ask and does not is a bug, and its answer is held back.

import type { Requirement, RpcMethod } from '@serai/api';
import { type Action, describeAction, type NamespaceCapability } from '#acl';
import { AppError, type Logger } from '#base';
import type { RpcContext } from '#rpc';
import type { Authority } from './authorizer.ts';
import type { Caller } from './caller.ts';
import { permissionDenied, type Refusals } from './refusals.ts';
import { missing, needsHandler, rightsUsed } from './requirement.ts';

export interface GuardedCall {
  readonly method: Pick<RpcMethod, 'name' | 'access'>;
  /** of the request; '' for none */
  readonly token: string;
  /** of the request; `*` for all */
  readonly namespace: string;
  readonly rpc: Pick<RpcContext, 'remoteAddress' | 'origin' | 'onRight'>;
  /** the other end has proven to be a server */
  readonly fromServer: boolean;
}

export interface GuardDependencies {
  readonly authority: Authority;
  readonly refusals: Refusals;
  readonly log: Logger;
}

/** Questions that are kept for a call that stays open; its handler asks few. */
const maxRemembered = 16;

export class Guard {
  readonly #call: GuardedCall;
  readonly #deps: GuardDependencies;
  /** asks once more what the handler has asked */
  readonly #asks: (() => void)[] = [];
  #caller: Caller | undefined;
  #version = -1;
  #asked = false;

  constructor(call: GuardedCall, dependencies: GuardDependencies) {
    this.#call = call;
    this.#deps = dependencies;
  }

  /** As of now: tokens and policies may have changed since the call began. */
  get caller(): Caller {
    const { authority } = this.#deps;
    if (!this.#caller || this.#version !== authority.version) {
      this.#caller = authority.resolve(this.#call.token);
      this.#version = authority.version;
    }
    return this.#caller;
  }

  /**
   * The caller, or undefined if the region does not know the token and the method is open to anyone. The catalog's methods
   * are of that kind: they authorize their own tokens.
   */
  get knownCaller(): Caller | undefined {
    try {
      return this.caller;
    } catch (error) {
      if (this.#call.method.access.callers.includes('anyone')) return undefined;
      throw error;
    }
  }

  /** What can be said before the object is known. @throws AppError `denied` */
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
    if (!this.#deps.authority.enabled || access.callers.includes('anyone')) return;
    if (!access.callers.includes('user')) {
      // Clients were asked for the secret of their node before. A server without a certificate is nobody in particular: it
      // learns who is connected where, and needs a token for more.
      const isOpen = access.callers.includes('client') || access.audit === 'none';
      if (!isOpen && rpc.origin === 'network' && !fromServer) this.demand({ on: 'management' });
      return;
    }
    const { acl, kind, namespace: own } = this.caller;
    if (access.tasks && own === namespace) return;
    if (kind === 'node' && access.ownNode) return;
    if (kind === 'node' && !access.callers.includes('client')) throw this.#refuse({ on: 'management' });
    if (access.namespace === 'object' || acl.management) return;
    // Who does not know that `*` stands for all would let it through unfiltered.
    if (namespace === '*' && access.namespace === 'request' && !access.wildcard)
      throw this.#refuse({ on: 'management' });
    const refused = missing(acl, access.capability, namespace);
    if (refused) throw this.#refuse(refused);
  }

  /** Asks everything once more, for a call that is still open. @throws AppError `denied` */
  again(): void {
    this.#caller = undefined;
    this.enter();
    for (const ask of this.#asks.splice(0)) ask();
  }

  /** Called with the answer at hand. @throws AppError when nobody asked whether the caller may have it */
  leave(): void {
    const {
      namespace,
      method: { name, access },
    } = this.#call;
    const mustAsk =
      access.callers.includes('user') &&
      (access.namespace === 'object' ||
        needsHandler(access.capability) ||
        (access.wildcard === true && namespace === '*'));
    if (!mustAsk || this.#asked || !this.#deps.authority.enabled) return;
    this.#deps.log.error('a method answered without asking what its caller may do', { method: name });
    throw new AppError('internal', `${name} did not check the rights of its caller: this is a bug`);
  }

  /** For what is no matter of a namespace, or needs more than the table says. @throws AppError `denied` */
  demand(action: Action): void {
    if (!this.allows(action)) throw this.#refuse(action);
    this.#call.rpc.onRight?.(describeAction(action));
    this.#remember(() => this.demand(action));
  }

  /** The same for rights of a table, in the namespace of the request or in this one. */
  require(requirement: Requirement, namespace = this.#call.namespace): void {
    this.#asked = true;
    const refused = missing(this.caller.acl, requirement, namespace);
    if (refused) throw this.#refuse(refused);
    this.#note(requirement, namespace);
    this.#remember(() => this.require(requirement, namespace));
  }

  has(requirement: Requirement, namespace = this.#call.namespace): boolean {
    this.#asked = true;
    return missing(this.caller.acl, requirement, namespace) === undefined;
  }

  allows(action: Action): boolean {
    this.#asked = true;
    return this.caller.acl.allows(action);
  }

  /**
   * The object, when the caller may do with it what this method does. Otherwise it is as if it were not there: who has
   * the right in the namespace of the request learns no more, and everybody else is refused, there or not.
   */
  own<T extends { readonly Namespace: string }>(object: T | undefined): T | undefined {
    this.#asked = true;
    const { capability } = this.#call.method.access;
    const { acl, kind, id } = this.caller;
    // A node does as it likes with what is its own, and learns nothing of the rest.
    if (kind === 'node')
      return object && (nodeOf(object) === id || this.has(capability, object.Namespace)) ? object : undefined;
    const refused = object && missing(acl, capability, object.Namespace);
    if (object && !refused) {
      const { Namespace: namespace } = object;
      this.#note(capability, namespace);
      this.#remember(() => this.require(capability, namespace));
      return object;
    }
    if (missing(acl, capability, this.#call.namespace)) throw this.#refuse(refused ?? this.#missingHere());
    return undefined;
  }

  /** Whether an object of a list is of the request's namespace, and the caller may see it: by this right there. */
  listed(
    requirement: Requirement = this.#call.method.access.capability,
  ): (object: { readonly Namespace: string }) => boolean {
    this.#asked = true;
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
        visible = missing(caller.acl, requirement, name) === undefined;
        known.set(name, visible);
      }
      return visible;
    };
  }

  /** Which objects such a list is of: the same text, the same objects. */
  get view(): string {
    const { namespace } = this.#call;
    const { acl, kind, id } = this.caller;
    return namespace !== '*' || acl.management ? namespace : `*/${kind}/${id}/${this.#version}`;
  }

  /** Those in whose namespace the caller has the capability; the same array when that is all of them. */
  only<T extends { readonly Namespace: string }>(
    objects: readonly T[],
    capability: NamespaceCapability,
  ): readonly T[] {
    this.#asked = true;
    const { acl } = this.caller;
    if (acl.management) return objects;
    return objects.filter(({ Namespace }) =>
      acl.allows({ on: 'namespace', namespace: Namespace, capability }),
    );
  }

  /** Tells whoever wants to know which rights counted. */
  #note(requirement: Requirement, namespace: string): void {
    const { onRight } = this.#call.rpc;
    if (!onRight) return;
    for (const action of rightsUsed(this.caller.acl, requirement, namespace)) onRight(describeAction(action));
  }

  #remember(ask: () => void): void {
    if (this.#asks.length < maxRemembered) this.#asks.push(ask);
  }

  #missingHere(): Action {
    const {
      namespace,
      method: { access },
    } = this.#call;
    return missing(this.caller.acl, access.capability, namespace) ?? { on: 'management' };
  }

  #refuse(action: Action): AppError {
    const {
      method: { name: method },
      rpc,
    } = this.#call;
    const { kind, id, name, acl } = this.caller;
    const decision = acl.explain(action);
    const refusal = this.#deps.refusals.add({
      method,
      caller: { kind, id, name },
      remoteAddress: rpc.remoteAddress,
      action,
      decision,
    });
    // The door that it came in by logs that it was refused; this says what was missing.
    this.#deps.log.debug('not allowed', {
      request_id: refusal.id,
      method,
      accessor_id: id,
      needed: decision.needed,
      remote: rpc.remoteAddress,
    });
    return permissionDenied(refusal.id);
  }
}

function nodeOf(object: object): unknown {
  return (object as { readonly NodeID?: string }).NodeID;
}

// SPDX-License-Identifier: MPL-2.0
// Decides who may act as a mesh service, and who may read and change intentions. Region tokens and tasks are authorized
// by namespace. Consul's rules name no namespace, so they apply to `default` alone.

import { AppError } from '#base';
import { type AccessLevel, allows } from '#consul';
import { type MeshIdentity, meshKey, meshServicesOf } from '#mesh';
import { findTaskGroup, isClientTerminal } from '#model';
import type { CatalogPermissions } from '../consul/acl/token-resolver.ts';
import type { MeshContext } from './context.ts';

/** Whether mesh connections that no intention matches are allowed: only if no ACL system denies by default. */
export function meshAllowsByDefault({ authorizer, catalogTokenResolver: { options } }: MeshContext): boolean {
  return !authorizer.enabled && (!options.enabled || options.allowByDefault);
}

/** What the caller of one RPC may do in the service mesh. */
export class MeshPermissions {
  /** The calling task's namespace, or `default` for any other caller. */
  readonly defaultNamespace: string;
  /** The namespace of bare service names: the request's, or else `defaultNamespace`. */
  readonly home: string;
  readonly #context: MeshContext;
  /** Undefined if there are no ACLs. */
  readonly #of: CatalogPermissions | undefined;

  /** @throws AppError `denied` for an unknown token */
  constructor(context: MeshContext, args: { readonly AuthToken: string; readonly Namespace: string }) {
    const { authorizer, catalogTokenResolver: resolver } = context;
    this.#context = context;
    this.#of = authorizer.enabled || resolver.options.enabled ? resolver.resolve(args.AuthToken) : undefined;
    this.defaultNamespace = this.#of?.principal.namespace ?? 'default';
    this.home = (args.Namespace !== '*' && args.Namespace) || this.defaultNamespace;
  }

  /** Whether there are ACLs and the caller has no token. */
  get isAnonymous(): boolean {
    return this.#of?.principal.kind === 'anonymous' && !meshAllowsByDefault(this.#context);
  }

  /** The allocation of the calling task, or undefined for any other caller. */
  get allocId(): string | undefined {
    return this.#of?.principal.kind === 'workload' ? this.#of.principal.id : undefined;
  }

  /** Requires permission to hold a service's certificate. @throws AppError `denied` */
  requireIdentity(identity: MeshIdentity): void {
    const principal = this.#of?.principal;
    if (principal?.kind === 'workload') {
      if (this.#isOwnService(principal.id, identity)) return;
      throw denied(`the task's group has no service ${meshKey(identity)} with a connect block`);
    }
    const mayAct = this.#decide(identity, 'submit-job', ({ authorizer }) =>
      allows(authorizer.service(identity.name), 'write'),
    );
    if (!mayAct) throw this.#denial(`act as ${meshKey(identity)}`, identity, "'service:write'");
  }

  /** Requires permission to change the intentions that protect a service. @throws AppError `denied` */
  requireWrite(destination: MeshIdentity): void {
    if (
      !this.#decide(destination, 'submit-job', (of) => allows(intentionLevel(of, destination.name), 'write'))
    )
      throw this.#denial(
        `change the intentions of ${meshKey(destination)}`,
        destination,
        'intentions = "write"',
      );
  }

  /** Whether the caller may read the intentions from or to a service. */
  mayRead(identity: MeshIdentity): boolean {
    if (this.#of?.principal.namespace === identity.namespace) return true;
    return this.#decide(identity, 'read-job', (of) => allows(intentionLevel(of, identity.name), 'read'));
  }

  #decide(
    { namespace }: MeshIdentity,
    capability: 'read-job' | 'submit-job',
    byRules: (of: CatalogPermissions) => boolean,
  ): boolean {
    const of = this.#of;
    if (!of || of.management) return true;
    const { kind, acl } = of.principal;
    // A node's rules cover every service name, but only `Mesh.SignAlloc` checks that it runs the service.
    if (kind === 'node') return false;
    const hasRegionAcls = this.#context.authorizer.enabled;
    if (hasRegionAcls && namespace !== '*' && acl.allows({ on: 'namespace', namespace, capability }))
      return true;
    const hasRules = kind === 'catalog-token' || (kind === 'anonymous' && !hasRegionAcls);
    return hasRules && namespace === 'default' && byRules(of);
  }

  #isOwnService(allocId: string, { namespace, name }: MeshIdentity): boolean {
    const alloc = this.#context.store.snapshot().alloc(allocId);
    if (!alloc || isClientTerminal(alloc) || alloc.Namespace !== namespace) return false;
    return meshServicesOf(findTaskGroup(alloc.Job, alloc.TaskGroup)).some(({ Name }) => Name === name);
  }

  #denial(action: string, { namespace }: MeshIdentity, rule: string): AppError {
    if (namespace === '*') return denied(`only a management token may ${action}`);
    const ofConsul = namespace === 'default' ? `, or a Consul token with ${rule} on the service` : '';
    return denied(`to ${action}, use a token with 'submit-job' in namespace "${namespace}"${ofConsul}`);
  }
}

const denied = (why: string): AppError => new AppError('denied', `Permission denied: ${why}`);

/** As in Consul, access to a service implies reading its intentions, and a wildcard needs access to every service. */
function intentionLevel({ authorizer, ruleSets }: CatalogPermissions, name: string): AccessLevel {
  const levelOf = (service: string): AccessLevel => {
    const { rule, level } = authorizer.decide('service', service);
    return rule ? (rule.intentions ?? (level === 'deny' ? 'deny' : 'read')) : level;
  };
  if (name !== '*') return levelOf(name);
  const named = ruleSets.flatMap(({ rules }) => rules).filter(({ on }) => on === 'service');
  const levels = ['*', ...named.map((rule) => rule.name)].map(levelOf);
  if (levels.every((level) => level === 'write')) return 'write';
  return levels.some((level) => level !== 'deny') ? 'read' : 'deny';
}

// SPDX-License-Identifier: MPL-2.0
// Resolves credentials of every kind to their permissions in the catalog. Results are cached until any token or policy changes, so
// a change takes effect with its commit.

import type { CatalogPolicy, CatalogRole } from '@serai/api';
import { consulAnonymousTokenId } from '@serai/api';
import { denyAll as noRegionAccess } from '#acl';
import { AppError, boundedCache, type Clock, type Secret } from '#base';
import {
  type Authorizer,
  allowAll,
  type CompiledAuthorizer,
  type ConsulRuleSet,
  compileAuthorizer,
  denyAll,
  nodeIdentity,
  parseRules,
  serviceIdentity,
} from '#consul';
import type { Sealer } from '#secrets';
import {
  type CatalogTokenRow,
  catalogGrant,
  catalogTokenByHash,
  isCatalogTokenExpired,
  type StateReader,
  type StateStore,
  secretHash,
} from '#state';
import type { RegionAuthorizer } from '../../authz/authorizer.ts';
import { anonymousCaller, type Principal } from '../../authz/principal.ts';
import {
  attachedPolicyNames,
  impliedRules,
  ownKeyRules,
  withJobKeys,
  writablePrefixOf,
} from './attached-rules.ts';
import { anonymousSecret, managementPolicyId, policyById, policyByName, tokenById } from './built-in.ts';

/** Maximum number of Consul tokens whose compiled permissions a server caches. The least recently used is evicted. */
export const maxCachedCatalogCallers = 10_000;

/** A server's settings for Consul-compatible ACLs. */
export interface CatalogAclOptions {
  readonly enabled: boolean;
  /** Whether actions that no rule matches are allowed, except for managing ACLs. */
  readonly allowByDefault: boolean;
  readonly datacenter: string;
  /** The secret of the management token that is created at the first start. */
  readonly initialManagement: Secret | null;
  /** The file in which an operator writes the reset index to bootstrap again. */
  readonly resetFile: string;
}

/**
 * Returns the default settings for Consul-compatible ACLs: enabled if the region's Nomad ACLs are, and denying by
 * default.
 */
export const catalogAclDefaults = (of: {
  readonly acl: { readonly enabled: boolean };
  readonly datacenter: string;
}): CatalogAclOptions => ({
  enabled: of.acl.enabled,
  allowByDefault: false,
  datacenter: of.datacenter,
  initialManagement: null,
  resetFile: '',
});

/**
 * The compiled Consul ACL permissions of an authenticated caller, which decide what it may do in the Consul-compatible
 * catalog.
 */
export interface CatalogPermissions {
  readonly principal: Principal;
  /** '' for a principal without a catalog token. */
  readonly accessorId: string;
  readonly management: boolean;
  /** Whether the region's policies decide which job services it reads, as for region tokens and tasks. */
  readonly byNamespace: boolean;
  readonly ruleSets: readonly ConsulRuleSet[];
  readonly authorizer: CompiledAuthorizer;
  readonly token: CatalogTokenRow | undefined;
  /** Whether it is a task with a `consul` block, which has its job's own keys and sessions. */
  readonly actsForJob?: boolean;
  /** The prefix of those keys if the job's limits apply, which they do unless an operator has granted it too. */
  readonly limitedPrefix?: string | undefined;
}

/** The encryption purpose of the token that identifies a server's own agent. Only servers have the root keys. */
const agentPurpose = 'agent of a server';

/** The services that a server needs to resolve the ACL tokens of the Consul-compatible API to their permissions. */
export interface CatalogTokenResolverDependencies {
  readonly store: StateStore;
  readonly clock: Clock;
  /** Resolves the region's own tokens, some of which are valid in the catalog too. */
  readonly authorizer: RegionAuthorizer;
  readonly keyring: Pick<Sealer, 'seal' | 'open'>;
}

/** An agent may sync any service, since it authorized the registration itself, but may change only its own node. */
function agentPermissions(node: string): ConsulRuleSet {
  const { name, rules } = nodeIdentity(node);
  const services = {
    on: 'service',
    name: '',
    isPrefix: true,
    level: 'write',
    block: 'service_prefix ""',
    line: 0,
  } as const;
  return { name, rules: [...rules.filter(({ on }) => on === 'node'), services] };
}

/** Encrypted tokens are longer than this many characters. */
const shortestSeal = 40;

const mayAllButAcl: Authorizer = { ...allowAll, acl: () => 'deny' };

const unrestricted: CatalogPermissions = {
  principal: anonymousCaller(noRegionAccess),
  accessorId: '',
  management: true,
  byNamespace: false,
  ruleSets: [],
  authorizer: compileAuthorizer([], allowAll),
  token: undefined,
};

/**
 * Resolves a request's credential (a Consul token, Nomad-style token or workload identity) to the caller and its ACL
 * permissions in the Consul-compatible catalog, with a cache.
 */
export class CatalogTokenResolver {
  readonly options: CatalogAclOptions;
  readonly #deps: CatalogTokenResolverDependencies;
  /** Keyed by the hash of a catalog token's secret, or by the kind and identity of another principal. */
  readonly #known = boundedCache<CatalogPermissions>(maxCachedCatalogCallers);
  readonly #parsed = new WeakMap<CatalogPolicy, ConsulRuleSet>();
  #index = -1;

  constructor(options: CatalogAclOptions, dependencies: CatalogTokenResolverDependencies) {
    this.options = options;
    this.#deps = dependencies;
  }

  /** Returns a token's authorizer. @throws AppError `denied` for an unknown or expired token */
  authorizer(token: string): Authorizer {
    const { management, authorizer } = this.permissions(token);
    return management ? allowAll : authorizer;
  }

  /** Like `resolve`, but every token may do everything if the catalog has no ACLs. */
  permissions(token: string): CatalogPermissions {
    return this.options.enabled ? this.resolve(token) : unrestricted;
  }

  /** Returns the principal of a valid Consul-style token, or undefined for any other credential. */
  principalOf(token: string): Principal | undefined {
    const found = token === '' ? undefined : this.#ofCatalogToken(this.#state(), token);
    return found && !this.#isExpired(found) ? found.principal : undefined;
  }

  /** Returns the permissions of a region token, a task or a node. */
  ofPrincipal(principal: Principal): CatalogPermissions {
    const state = this.#state();
    const prefix = writablePrefixOf(state, principal);
    const actsForJob = prefix !== undefined;
    const key = `${principal.kind}/${principal.id}/${actsForJob}/${principal.name}`;
    const known = this.#known.get(key);
    if (known) return known;
    const base = { principal, accessorId: '', management: false, byNamespace: false, token: undefined };
    if (principal.acl.management) return this.#keep(key, { ...unrestricted, principal });
    if (principal.kind === 'node') {
      const ruleSets = [agentPermissions(principal.name)];
      return this.#keep(key, { ...base, ruleSets, authorizer: this.#compile(ruleSets) });
    }
    const policies = (principal.policies ?? []).filter((name) => state.get('aclPolicies', name));
    const attached = attachedPolicyNames({ ...principal, policies })
      .flatMap((name) => policyByName(state, name) ?? [])
      .filter(({ Datacenters }) => this.#isHere(Datacenters));
    const ruleSets = [...attached.map((policy) => this.#read(policy)), ...impliedRules(principal)];
    const granted = prefix === undefined ? undefined : this.#compile(ruleSets).decide('key', prefix);
    const limitedPrefix = granted?.level === 'write' || granted?.rule?.level === 'deny' ? undefined : prefix;
    if (limitedPrefix) ruleSets.push(ownKeyRules(limitedPrefix));
    const authorizer = withJobKeys({ ...this.#compile(ruleSets), accessorId: principal.id }, principal);
    // Where everything is allowed by default, a token must not see less than a caller without one.
    const byNamespace = this.options.enabled && !this.options.allowByDefault;
    return this.#keep(key, { ...base, byNamespace, ruleSets, authorizer, actsForJob, limitedPrefix });
  }

  /**
   * Checks who may create the catalog's first token: a management token of the region, or anyone if the region has no ACLs.
   * @returns whether the caller was authenticated. @throws AppError `denied`
   */
  authorizeBootstrap(token: string): boolean {
    const { authorizer } = this.#deps;
    if (!authorizer.enabled) return false;
    if (managesRegion(authorizer, token)) return true;
    throw new AppError(
      'denied',
      'Permission denied: the region has ACLs enabled, so bootstrapping the catalog requires a management token of the region',
    );
  }

  /** Whether the token is a management token of the region. Without ACLs in the region, every caller counts as one. */
  managesRegion(token: string): boolean {
    const { authorizer } = this.#deps;
    return !authorizer.enabled || managesRegion(authorizer, token);
  }

  /** Creates the token of this server's own agent, which has no node secret. */
  agentToken(node: string): string {
    return this.#deps.keyring.seal(node, agentPurpose);
  }

  /** Returns the principal and permissions of any credential. @throws AppError `denied` if it is unknown or expired */
  resolve(token: string): CatalogPermissions {
    const state = this.#state();
    const found = this.#ofCatalogToken(state, token) ?? this.#ofRegion(state, token);
    if (!found || this.#isExpired(found)) throw this.#notFound(state);
    return found;
  }

  /** Returns the current state, and forgets permissions that it outdates. */
  #state(): StateReader {
    const state = this.#deps.store.snapshot();
    const index = state.tableIndex('catalogTokens', 'catalogGrants', 'aclTokens', 'aclRoles', 'aclPolicies');
    if (index !== this.#index) this.#known.clear();
    this.#index = index;
    return state;
  }

  #isExpired({ token }: CatalogPermissions): boolean {
    return token !== undefined && isCatalogTokenExpired(token, this.#deps.clock.nowMs());
  }

  #ofCatalogToken(state: StateReader, token: string): CatalogPermissions | undefined {
    const isAnonymous = token === '' || token === anonymousSecret;
    const hash = secretHash(isAnonymous ? anonymousSecret : token);
    const known = this.#known.get(hash);
    if (known) return known;
    const row = isAnonymous ? tokenById(state, consulAnonymousTokenId) : catalogTokenByHash(state, hash);
    return row && this.#keep(hash, this.ofToken(state, row));
  }

  ofToken(state: StateReader, token: CatalogTokenRow): CatalogPermissions {
    const roles = (token.Roles ?? []).flatMap(({ ID }) => catalogGrant(state, 'role', ID) ?? []);
    const grantees: readonly Pick<CatalogRole, 'Policies' | 'ServiceIdentities' | 'NodeIdentities'>[] = [
      token,
      ...roles,
    ];
    const policies = new Map<string, CatalogPolicy>();
    for (const { ID } of grantees.flatMap(({ Policies }) => Policies ?? [])) {
      const policy = policyById(state, ID);
      if (policy && this.#isHere(policy.Datacenters)) policies.set(ID, policy);
    }
    const identities = grantees.flatMap(({ ServiceIdentities, NodeIdentities }) => [
      ...(ServiceIdentities ?? []).flatMap((each) =>
        this.#isHere(each.Datacenters) ? [serviceIdentity(each.ServiceName)] : [],
      ),
      ...(NodeIdentities ?? []).flatMap((each) =>
        each.Datacenter === this.options.datacenter ? [nodeIdentity(each.NodeName)] : [],
      ),
    ]);
    const ruleSets = [...[...policies.values()].map((policy) => this.#read(policy)), ...identities];
    const { AccessorID: id, Description: name, ExpirationTime: expires } = token;
    const management = policies.has(managementPolicyId);
    const principal: Principal = {
      ...this.#deps.authorizer.resolve(''),
      kind: id === consulAnonymousTokenId ? 'anonymous' : 'catalog-token',
      id,
      name,
      managesCatalog: management,
      expiresMs: expires ? Date.parse(expires) : undefined,
    };
    const authorizer = management ? unrestricted.authorizer : { ...this.#compile(ruleSets), accessorId: id };
    return { principal, accessorId: id, management, byNamespace: false, ruleSets, authorizer, token };
  }

  /** Resolves a region token, a workload identity or an agent's own credential. */
  #ofRegion(state: StateReader, token: string): CatalogPermissions | undefined {
    const principal = regionPrincipal(this.#deps.authorizer, token);
    if (principal) return this.ofPrincipal(principal);
    const node = state.nodeBySecret(token);
    const name = node?.Name ?? this.#serverOf(token);
    if (name === undefined) return undefined;
    return this.ofPrincipal({ kind: 'node', id: node?.ID ?? name, name, acl: noRegionAccess });
  }

  #serverOf(token: string): string | undefined {
    // Nothing that is sealed is as short as a secret ID.
    if (token.length <= shortestSeal) return undefined;
    try {
      return this.#deps.keyring.open(token, agentPurpose);
    } catch {
      return undefined;
    }
  }

  #compile(ruleSets: readonly ConsulRuleSet[]): CompiledAuthorizer {
    return compileAuthorizer(ruleSets, this.options.allowByDefault ? mayAllButAcl : denyAll);
  }

  #isHere(datacenters: readonly string[] | null | undefined): boolean {
    return !datacenters || datacenters.length === 0 || datacenters.includes(this.options.datacenter);
  }

  #read(policy: CatalogPolicy): ConsulRuleSet {
    const known = this.#parsed.get(policy);
    if (known) return known;
    const { name, rules } = parseRules(policy.Rules, policy.Name);
    const ruleSets = { name, rules };
    this.#parsed.set(policy, ruleSets);
    return ruleSets;
  }

  /** The error for an unknown token. It suggests a bootstrap only where no token can exist yet. */
  #notFound(state: StateReader): AppError {
    const isReady = this.#deps.authorizer.enabled || catalogGrant(state, 'bootstrap', '') !== undefined;
    const first =
      'ACL system must be bootstrapped before making any requests that require authorization: ACL not found';
    return new AppError('denied', isReady ? 'ACL not found' : first);
  }

  #keep(key: string, permissions: CatalogPermissions): CatalogPermissions {
    this.#known.set(key, permissions);
    return permissions;
  }
}

/** Returns the principal of a valid credential of the region. Without ACLs in the region, none is valid. */
function regionPrincipal(authorizer: RegionAuthorizer, token: string): Principal | undefined {
  if (!authorizer.enabled || token === '') return undefined;
  try {
    return authorizer.resolve(token);
  } catch {
    return undefined;
  }
}

/** Whether a token is a management token of the region. */
function managesRegion(authorizer: RegionAuthorizer, token: string): boolean {
  return regionPrincipal(authorizer, token)?.acl.management ?? false;
}

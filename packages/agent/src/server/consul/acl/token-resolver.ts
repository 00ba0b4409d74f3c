// SPDX-License-Identifier: MPL-2.0
// Resolves Consul tokens to their permissions in the catalog. Results are cached until any token or policy changes, so
// a change takes effect with its commit.

import type { CatalogPolicy, CatalogRole } from '@serai/api';
import { AppError, type Clock, type Secret } from '#base';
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
import {
  anonymousId,
  anonymousSecret,
  managementPolicyId,
  policyById,
  policyByName,
  tokenById,
} from './built-in.ts';

/** Maximum number of Consul tokens whose compiled permissions a server caches. The oldest are evicted first. */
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

/** The identity and permissions that an ACL token resolves to in the Consul-compatible API. */
export interface CatalogCaller {
  /** '' for a caller without a catalog token, such as a node or a management token of the region. */
  readonly accessorId: string;
  readonly management: boolean;
  readonly ruleSets: readonly ConsulRuleSet[];
  readonly authorizer: CompiledAuthorizer;
  readonly token: CatalogTokenRow | undefined;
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

/** Resolves tokens to their permissions in the Consul-compatible catalog, with a cache. */
export class CatalogTokenResolver {
  readonly options: CatalogAclOptions;
  readonly #deps: CatalogTokenResolverDependencies;
  readonly #known = new Map<string, CatalogCaller>();
  readonly #parsed = new WeakMap<CatalogPolicy, ConsulRuleSet>();
  readonly #compiled = new WeakMap<CatalogPolicy, Authorizer>();
  #index = -1;

  constructor(options: CatalogAclOptions, dependencies: CatalogTokenResolverDependencies) {
    this.options = options;
    this.#deps = dependencies;
  }

  /** Returns a token's authorizer. @throws AppError `denied` for an unknown or expired token */
  authorizer(token: string): Authorizer {
    if (!this.options.enabled) return allowAll;
    const { management, authorizer } = this.resolve(token);
    return management ? allowAll : authorizer;
  }

  /** Returns the permissions of one policy, without the default policy. Undefined if no such policy is valid here. */
  policyAuthorizer(state: StateReader, name: string): Authorizer | undefined {
    const policy = policyByName(state, name);
    if (!policy || !this.#isHere(policy.Datacenters)) return undefined;
    const authorizer = this.#compiled.get(policy) ?? compileAuthorizer([this.#read(policy)]);
    this.#compiled.set(policy, authorizer);
    return authorizer;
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

  /** Returns a token's identity and permissions. @throws AppError `denied` for an unknown or expired token */
  resolve(token: string): CatalogCaller {
    const { store, clock } = this.#deps;
    const state = store.snapshot();
    const index = state.tableIndex('catalogTokens', 'catalogGrants');
    if (index !== this.#index) this.#known.clear();
    this.#index = index;
    const hash = secretHash(token === '' ? anonymousSecret : token);
    const known = this.#known.get(hash);
    const caller = known ?? this.#find(state, token, hash);
    if (caller.token && isCatalogTokenExpired(caller.token, clock.nowMs())) throw this.#notFound(state);
    // The region's own tokens are not cached here.
    if (!known && caller.token) this.#keep(hash, caller);
    return caller;
  }

  #find(state: StateReader, token: string, hash: string): CatalogCaller {
    const isAnonymous = token === '' || token === anonymousSecret;
    const row = isAnonymous ? tokenById(state, anonymousId) : catalogTokenByHash(state, hash);
    return row ? this.ofToken(state, row) : this.#ofRegion(state, token);
  }

  ofToken(state: StateReader, token: CatalogTokenRow): CatalogCaller {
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
    return {
      accessorId: token.AccessorID,
      management: policies.has(managementPolicyId),
      ruleSets,
      authorizer: { ...this.#compile(ruleSets), accessorId: token.AccessorID },
      token,
    };
  }

  /** Resolves a token of the region: a management token manages the catalog, and an agent may update its node. */
  #ofRegion(state: StateReader, token: string): CatalogCaller {
    const node = state.nodeBySecret(token)?.Name ?? this.#serverOf(token);
    if (node === undefined && !managesRegion(this.#deps.authorizer, token)) throw this.#notFound(state);
    const ruleSets = node === undefined ? [] : [agentPermissions(node)];
    const authorizer = this.#compile(ruleSets);
    return { accessorId: '', management: node === undefined, ruleSets, authorizer, token: undefined };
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

  #keep(hash: string, caller: CatalogCaller): void {
    this.#known.set(hash, caller);
    if (this.#known.size <= maxCachedCatalogCallers) return;
    const oldest = this.#known.keys().next().value;
    if (oldest !== undefined) this.#known.delete(oldest);
  }
}

/** Whether a token is a management token of the region. Without ACLs in the region, none is. */
function managesRegion(authorizer: RegionAuthorizer, token: string): boolean {
  if (!authorizer.enabled) return false;
  try {
    return authorizer.resolve(token).acl.management;
  } catch {
    return false;
  }
}

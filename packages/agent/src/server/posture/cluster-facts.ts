// SPDX-License-Identifier: MPL-2.0
// Collects the region's state for the security audit.

import { consulAnonymousTokenId, egressOf } from '@serai/api';
import { parsePolicy } from '#acl';
import { allows, privilegesOf } from '#consul';
import { meshBypasses } from '#mesh';
import {
  checkJobInNamespace,
  findTaskGroup,
  isClientTerminal,
  mayLinger,
  obeysEgress,
  whyUnenforced,
} from '#model';
import type { CatalogFacts, ClusterFacts, LingeringAlloc } from '#posture';
import {
  type CatalogTokenRow,
  catalogGrant,
  isCatalogTokenExpired,
  type StateReader,
  secretHash,
} from '#state';
import type { CatalogTokenResolver } from '../consul/acl/token-resolver.ts';
import { versionsInUse } from '../core/versions-in-use.ts';
import { invitedContexts } from '../pki/context-holder.ts';
import { keyTimes } from './credentials.ts';
import { exposedValues } from './exposed-values.ts';

type OfState = Omit<ClusterFacts, 'agents' | 'silent' | 'region' | 'nowMs'>;

/** Collects the tokens, policies, jobs, nodes and key ages that the security audit inspects. */
export function auditInputFromState(state: StateReader): OfState {
  return {
    // A machine token is on no disk, and rotates by itself.
    tokens: [...state.list('aclTokens').filter(({ ServerID }) => !ServerID)],
    serverIds: [...state.list('pkiHolders')]
      .filter(({ Role }) => Role === 'server')
      .map(({ Holder }) => Holder),
    invitedContexts: invitedContexts(state),
    policies: [...state.list('aclPolicies')].map((policy) => ({
      ...policy,
      parsed: rulesOf(policy.Name, policy.Rules),
    })),
    roles: [...state.list('aclRoles')],
    authMethods: [...state.list('aclAuthMethods')],
    bindingRules: [...state.list('aclBindingRules')],
    namespaces: [...state.list('namespaces')],
    quotas: [...state.list('quotaSpecs')],
    nodes: [...state.list('nodes')],
    jobs: [...state.list('jobs')],
    hostVolumes: [...state.list('hostVolumes')],
    meshBypasses: [...state.list('jobs')]
      .filter(({ Stop, ParentID }) => !Stop && ParentID === '')
      .flatMap((job) =>
        meshBypasses(job).map((found) => ({ ...found, job: job.ID, namespace: job.Namespace })),
      ),
    exposedValues: exposedValues(state),
    deniedJobs: deniedJobs(state),
    unenforcedEgress: unenforcedEgress(state),
    lingeringAllocs: lingeringAllocs(state),
    sentinelPolicies: [...state.list('sentinelPolicies')],
    cas: [...state.list('pkiAuthorities')].map(({ ID, NotAfter, State }) => ({
      name: ID,
      notAfterMs: Date.parse(NotAfter),
      isActive: State === 'active',
    })),
    joinTokens: [...state.list('joinTokens')].map(({ ID, Expires, UsesLeft, Grant }) => ({
      name: ID,
      expiresMs: Date.parse(Expires),
      usesLeft: UsesLeft,
      policies: Grant?.Policies ?? [],
    })),
    ...keyTimes(state),
  };
}

function deniedJobs(state: StateReader): NonNullable<ClusterFacts['deniedJobs']> {
  const namespaces = new Map([...state.list('namespaces')].map((namespace) => [namespace.Name, namespace]));
  return [...state.list('jobs')].flatMap((job) => {
    const namespace = namespaces.get(job.Namespace);
    if (!namespace?.Capabilities && !namespace?.NodePoolConfiguration && !namespace?.Egress) return [];
    const errors = versionsInUse(state, job).flatMap((version) =>
      checkJobInNamespace(version, namespace).map((error) =>
        version === job ? error : `version ${version.Version}, which is still in use: ${error}`,
      ),
    );
    const reason = errors.join('; ');
    return reason === '' ? [] : [{ job: job.ID, namespace: job.Namespace, reason }];
  });
}

function unenforcedEgress(state: StateReader): NonNullable<ClusterFacts['unenforcedEgress']> {
  return [...state.list('jobs')].flatMap(({ ID: job, Namespace: namespace }) => {
    const egress = egressOf(state.namespace(namespace) ?? { Name: namespace });
    for (const alloc of state.allocOutlinesIncludingPurged(namespace, job)) {
      const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
      const isConfined = Boolean(alloc.Job?.ConfinedAs);
      if (!group || isClientTerminal(alloc) || !obeysEgress(egress, isConfined)) continue;
      const reason = whyUnenforced(state.node(alloc.NodeID), group, isConfined);
      if (reason) return { job, namespace, node: alloc.NodeName, reason };
    }
    return [];
  });
}

/** These are found through their own index, because their job and even their namespace may be gone. */
function lingeringAllocs(state: StateReader): LingeringAlloc[] {
  const namespaces = new Map([...state.list('namespaces')].map((namespace) => [namespace.Name, namespace]));
  return [...state.allocOutlines.eachInIndex('stopping', 'yes')].flatMap((alloc) => {
    const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
    if (!alloc.Job || !group || !mayLinger(alloc)) return [];
    const namespace = namespaces.get(alloc.Namespace);
    const errors = namespace
      ? checkJobInNamespace({ ...alloc.Job, TaskGroups: [group] }, namespace)
      : ['the namespace was deleted'];
    const usesRawExec = (group.Tasks ?? []).some(({ Driver }) => Driver === 'raw_exec');
    const { ID: id, JobID: job } = alloc;
    return [{ id, job, namespace: alloc.Namespace, denial: errors.join('; '), usesRawExec }];
  });
}

/** A policy that doesn't parse grants nothing. */
function rulesOf(name: string, text: string): ClusterFacts['policies'][number]['parsed'] {
  try {
    return parsePolicy(text, { name }).rules;
  } catch {
    return [];
  }
}

/**
 * Collects the state of the Consul-compatible ACLs for the security audit: anonymous privileges, bootstrap and
 * privileged tokens.
 */
export function catalogFacts(
  state: StateReader,
  resolver: CatalogTokenResolver,
  nowMs: number,
): CatalogFacts {
  const { allowByDefault, initialManagement } = resolver.options;
  const tokens = [...state.list('catalogTokens')].filter((token) => !isCatalogTokenExpired(token, nowMs));
  const isPrivileged = (token: CatalogTokenRow): boolean => {
    const { authorizer } = resolver.ofToken(state, token);
    return allows(authorizer.acl(), 'write') || (!allowByDefault && allows(authorizer.keyring(), 'read'));
  };
  const bootstrap = catalogGrant(state, 'bootstrap', '');
  const first = tokens.find(
    ({ CreateIndex, AccessorID }) =>
      CreateIndex === bootstrap?.ResetIndex && AccessorID !== consulAnonymousTokenId,
  );
  // Older releases did not record who bootstrapped, but a token from the configuration is the operator's.
  const isConfigured =
    initialManagement !== null && first?.SecretHash === secretHash(initialManagement.reveal());
  const isOpen = bootstrap !== undefined && !bootstrap.Authorized && !isConfigured;
  const anonymous = tokens.find(({ AccessorID }) => AccessorID === consulAnonymousTokenId);
  return {
    anonymousPrivileges: anonymous ? privilegesOf(resolver.ofToken(state, anonymous).ruleSets) : [],
    openBootstrap: isOpen ? { accessorId: first?.AccessorID } : undefined,
    privilegedTokens: tokens
      .filter((token) => token !== anonymous && !(isOpen && token === first) && isPrivileged(token))
      .map(({ AccessorID, Description }) => ({ accessorId: AccessorID, description: Description })),
  };
}

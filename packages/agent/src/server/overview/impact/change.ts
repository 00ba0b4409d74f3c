// SPDX-License-Identifier: MPL-2.0
// Previews deletions and writes of namespaces, policies, tokens and the like.

import {
  ACLPolicy,
  type ChangeImpact,
  decode,
  Namespace,
  Overview_ChangeImpact,
  type ProposedChange,
  SentinelPolicy,
} from '@serai/api';
import { parsePolicy } from '#acl';
import { AppError } from '#base';
import { affectedBy, type Cascade, referencedKinds, type StateReader } from '#state';
import { jwtMounts } from '#vault';
import { attachedTo } from '../../acl/policy-endpoints.ts';
import { cascadeOf } from '../../core/cascade.ts';
import { describeAffected, leftovers } from '../../core/dependents.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { queryMetaAt } from '../../core/query.ts';
import type { VaultContext } from '../../vault/context.ts';

/** Returns the Overview.ChangeImpact endpoint. */
export function changeImpactEndpoint(context: VaultContext): Endpoint {
  return endpoint(Overview_ChangeImpact, (args, { guard }) => {
    const state = context.store.snapshot();
    const impact = changeImpact(state, args, cascadeOf(context, args, guard));
    const VaultMounts = args.Kind === 'namespace' && args.Spec === '' ? jwtMounts(context.vaults.all) : [];
    const Kept = [
      ...(impact.Kept ?? []),
      `in Vault: any secrets under ${args.Name}/, which you delete there`,
    ];
    return {
      Impact: VaultMounts.length > 0 ? { ...impact, Kept, VaultMounts } : impact,
      ...queryMetaAt(state.index),
    };
  });
}

/** Computes what a deletion or a write would remove, leave behind or weaken. */
function changeImpact(state: StateReader, change: ProposedChange, cascade?: Cascade): ChangeImpact {
  const { Kind, Name: name, Spec } = change;
  const kind = referencedKinds.find((each) => each === Kind);
  if (!kind && Kind !== 'sentinel')
    throw new AppError('invalid', `kind must be one of ${referencedKinds.join(', ')}, sentinel`);
  if (Spec !== '')
    return {
      Removed: null,
      InUse: null,
      Kept: kind ? leftovers(state, { kind, name }) : null,
      Weakened: weakened(state, change),
    };
  const all = kind ? affectedBy(state, { kind, name }, cascade) : [];
  // Evaluations are the scheduler's bookkeeping, so their removal is no loss to ask about.
  const affected = all.filter(({ what }) => what !== 'evaluation');
  const having = (wanted: string): string[] =>
    describeAffected(affected.filter(({ fate }) => fate === wanted));
  return { Removed: having('removed'), Kept: having('kept'), InUse: having('in use'), Weakened: null };
}

function weakened(state: StateReader, { Kind, Name, Spec }: ProposedChange): string[] {
  try {
    const given: unknown = JSON.parse(Spec);
    if (Kind === 'policy') return ofPolicy(state.get('aclPolicies', Name), decode(ACLPolicy, given));
    if (Kind === 'namespace') return ofNamespace(state.namespace(Name), decode(Namespace, given));
    return Kind === 'sentinel'
      ? ofSentinel(state.get('sentinelPolicies', Name), decode(SentinelPolicy, given))
      : [];
  } catch {
    // The write itself reports what is invalid.
    return [];
  }
}

function ofPolicy(before: ACLPolicy | undefined, after: ACLPolicy): string[] {
  if (!before) return [];
  const denials = ({ Rules, Name: name }: ACLPolicy): string[] =>
    parsePolicy(Rules, { name })
      .rules.filter(({ grants }) => grants.has('deny'))
      .map(({ on, name, path }) => [on, name, path].filter(Boolean).join(' '));
  const kept = denials(after);
  const isMoved = before.JobACL?.Namespace && attachedTo(before) !== attachedTo(after);
  return [
    ...(isMoved ? [`it no longer applies to ${attachedTo(before)}`] : []),
    ...denials(before)
      .filter((rule) => !kept.includes(rule))
      .map((rule) => `it no longer denies ${rule}`),
  ];
}

function ofSentinel(before: SentinelPolicy | undefined, after: SentinelPolicy): string[] {
  const rank = ({ EnforcementLevel }: SentinelPolicy): number =>
    ['advisory', 'soft-mandatory', 'hard-mandatory'].indexOf(EnforcementLevel);
  if (!before) return [];
  return [
    ...(rank(after) < rank(before)
      ? [`it becomes ${after.EnforcementLevel} instead of ${before.EnforcementLevel}`]
      : []),
    ...(after.Namespace && after.Namespace !== before.Namespace
      ? [`it applies only to namespace ${after.Namespace}`]
      : []),
  ];
}

type Names = readonly string[] | null | undefined;

function ofNamespace(before: Namespace | undefined, after: Namespace): string[] {
  if (!before) return [];
  const lists = ({
    Capabilities: can,
    NodePoolConfiguration: pools,
  }: Namespace): [string, Names, Names][] => [
    ['task drivers', can?.EnabledTaskDrivers, can?.DisabledTaskDrivers],
    ['network modes', can?.EnabledNetworkModes, can?.DisabledNetworkModes],
    ['node pools', pools?.Allowed, pools?.Denied],
  ];
  const lifted = lists(before).flatMap(([what, allowed, denied], at) => {
    const [, nowAllowed, nowDenied] = lists(after)[at] ?? [];
    const opened =
      denied?.filter(
        (name) => !nowDenied?.includes(name) && (!nowAllowed?.length || nowAllowed.includes(name)),
      ) ?? [];
    return [
      ...(allowed?.length && !nowAllowed?.length
        ? [`it is no longer limited to the ${what} ${allowed.join(', ')}`]
        : []),
      ...(opened.length > 0 ? [`it no longer denies the ${what} ${opened.join(', ')}`] : []),
    ];
  });
  return [...(before.Quota && !after.Quota ? [`it loses the quota ${before.Quota}`] : []), ...lifted];
}

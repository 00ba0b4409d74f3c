// SPDX-License-Identifier: MPL-2.0
// Previews deletions and writes of namespaces, policies, tokens and the like.

import {
  ACLPolicy,
  type ChangeImpact,
  decode,
  egressOf,
  formatEgressGrant,
  Namespace,
  needsConsent,
  Overview_ChangeImpact,
  type ProposedChange,
  SentinelPolicy,
} from '@serai/api';
import { parsePolicy } from '#acl';
import { AppError, Glob } from '#base';
import { grantsRawExec } from '#model';
import { sentinelWeakenings } from '#sentinel';
import {
  type Affected,
  affectedBy,
  type Cascade,
  defaultNamespace,
  isTokenExpired,
  latestOperation,
  referencedKinds,
  requireOtherTokens,
  type StateReader,
  wasDeleted,
} from '#state';
import { jwtAddress, jwtMounts } from '#vault';
import { exposureOfPerson, type OffBoardingContext, type Person } from '../../acl/person-exposure.ts';
import { attachedTo } from '../../acl/policy-endpoints.ts';
import { cascadeOf } from '../../core/cascade.ts';
import { describeAffected, leftovers } from '../../core/dependents.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { queryMetaAt } from '../../core/query.ts';
import type { KeyringContext } from '../../keyring/context.ts';
import {
  isWithdrawnSinceDeletion,
  needsWithdrawal,
  tasksRestartedByWithdrawal,
} from '../../keyring/withdrawal.ts';
import { cutOff } from './cut-off.ts';

type Context = KeyringContext & OffBoardingContext;

const withdrawal = 'workload identities: the signing key is replaced, and all other tasks get new ones';

/** The kinds whose references the CLI and the web UI always remove, so that a namesake inherits nothing. */
const deletedWithReferences = ['namespace', 'policy', 'role', 'auth-method'];

/** Returns the Overview.ChangeImpact endpoint. */
export function changeImpactEndpoint(context: Context): Endpoint {
  return endpoint(Overview_ChangeImpact, (args, { guard }) => {
    if (args.Kind !== 'sentinel') guard.require('management');
    const hasCascade = args.Cascade || deletedWithReferences.includes(args.Kind);
    const impact = impactOf(context, args, cascadeOf(context, { Cascade: hasCascade }, guard));
    const operation = args.Cascade && latestOperation(context.store.snapshot(), `${args.Kind}/${args.Name}`);
    return {
      Impact: operation ? { ...impact, OperationID: operation.ID } : impact,
      ...queryMetaAt(context.store.index),
    };
  });
}

function impactOf(context: Context, change: ProposedChange, cascade: Cascade | undefined): ChangeImpact {
  const { Kind, Name: name, Spec } = change;
  const impact = changeImpact(context.store.snapshot(), change, cascade);
  if (Spec !== '') return impact;
  if (Kind === 'namespace') return ofNamespaceDeletion(context, change, impact);
  if (Kind !== 'token' && Kind !== 'user') return impact;
  if (Kind === 'token') requireOtherTokens([name], cascade);
  const lost = lostManagement(context, { kind: Kind, name }, cascade);
  const ofTokens = {
    ...impact,
    Removed: [...(impact.Removed ?? []), ...lost],
    ...(lost.length > 0 && { RemovesOthers: true }),
  };
  return Kind === 'user' && cascade
    ? ofPersonCascade(context, { name, hadFullAccess: change.FullAccess, cascade }, ofTokens)
    : ofTokens;
}

/** Describes the loss if a deletion leaves no management token. */
function lostManagement(
  { store, clock }: Context,
  target: { readonly kind: 'token' | 'user'; readonly name: string },
  cascade: Cascade | undefined,
): string[] {
  const state = store.snapshot();
  const deleted = new Set(
    [target, ...affectedBy(state, target, cascade, 'removed').map(({ is }) => is)].flatMap((each) =>
      each?.kind === 'token' ? each.name : [],
    ),
  );
  const managers = [...state.list('aclTokens')].filter(
    (token) => token.Type === 'management' && !isTokenExpired(token, clock.nowMs()),
  );
  return managers.length > 0 && managers.every(({ AccessorID }) => deleted.has(AccessorID))
    ? ['the last management token: only a reset gives full access again, see "serai acl bootstrap -help"']
    : [];
}

/** Adds a withdrawal of all identities. The tasks of the namespace `ending` stop before it. */
function withWithdrawal({ store }: Context, impact: ChangeImpact, ending?: string): ChangeImpact {
  const Restarts = tasksRestartedByWithdrawal(store.snapshot(), ({ Namespace: of }) => of === ending);
  return { ...impact, Removed: [...(impact.Removed ?? []), withdrawal], ...(Restarts > 0 && { Restarts }) };
}

/** Adds the Vault in which the caller has to revoke tokens, if tasks log in to one. */
function withVault({ vaults }: Context, impact: ChangeImpact): ChangeImpact {
  const VaultMounts = jwtMounts(vaults.all);
  return VaultMounts.length === 0 ? impact : { ...impact, VaultMounts, VaultAddress: jwtAddress(vaults.all) };
}

/** Adds the credentials of tasks and the secrets that a person could copy. */
function ofPersonCascade(
  context: Context,
  { name, hadFullAccess, cascade }: Person & { readonly cascade: Cascade },
  ofTokens: ChangeImpact,
): ChangeImpact {
  const { namespaces, isCurrent, secrets, hasFormerTokens, missingHistory } = exposureOfPerson(
    context,
    { name, hadFullAccess },
    cascade,
  );
  const impact = {
    ...ofTokens,
    ...(hasFormerTokens &&
      !ofTokens.Removed?.length && { Removed: ['the record of their expired and deleted tokens'] }),
    ...(secrets.length > 0 && { Exposed: secrets }),
    ...(missingHistory && { MissingHistory: missingHistory }),
  };
  if (namespaces.length === 0) return impact;
  const isWithdrawn = !isCurrent && isWithdrawnSinceDeletion(context.store.snapshot(), 'user', name);
  const all = withVault(context, isWithdrawn ? impact : withWithdrawal(context, impact));
  const logins = all.VaultMounts ? [`Vault tokens of the tasks in namespace: ${namespaces.join(', ')}`] : [];
  return { ...all, Removed: [...(all.Removed ?? []), ...logins], ExposedNamespaces: namespaces };
}

/** Adds what a namespace's deletion means outside the cluster. One that can't be deleted affects nothing. */
function ofNamespaceDeletion(
  context: Context,
  { Name, Cascade: isCascade }: ProposedChange,
  ofState: ChangeImpact,
): ChangeImpact {
  const state = context.store.snapshot();
  const exists = Boolean(state.namespace(Name));
  if (Name === defaultNamespace.Name || (!exists && !wasDeleted(state, 'namespace', Name)))
    return { Removed: null, Kept: null, InUse: null, Weakened: null };
  const hasIdentities = needsWithdrawal(context, Name) && !isWithdrawnSinceDeletion(state, 'namespace', Name);
  const impact = withVault(
    context,
    isCascade && hasIdentities ? withWithdrawal(context, ofState, Name) : ofState,
  );
  const Kept = [
    ...(impact.Kept ?? []),
    ...(hasIdentities && !isCascade
      ? [
          "workload identities: copies of its tasks' identities, and the tokens obtained with them, until they expire",
        ]
      : []),
    ...(impact.VaultMounts ? [`in Vault: any secrets under ${Name}/, which you delete there`] : []),
  ];
  return { ...impact, Kept, ...(!exists && !impact.Removed?.length && { AlreadyDeleted: true }) };
}

/** Lists what a change loses or weakens if that needs a person's consent, and otherwise nothing. */
export function unnamedLosses(state: StateReader, change: ProposedChange, cascade?: Cascade): string[] {
  const impact = changeImpact(state, change, cascade);
  if (!needsConsent(impact, change)) return [];
  const isDeletion = change.Spec === '';
  if (isDeletion)
    return [...(impact.Weakened ?? []), ...(impact.Removed ?? []).map((line) => `it also deletes ${line}`)];
  return [
    ...(impact.Weakened ?? []),
    ...(impact.CutOff ?? []),
    ...(impact.Kept ?? []).map((line) => `it inherits ${line}`),
  ];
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
      ...(Kind === 'namespace' && cutOff(state, change)),
    };
  const plain = kind && !change.Cascade ? affectedBy(state, { kind, name }) : undefined;
  const isRejected = plain?.some(({ fate }) => fate === 'in use');
  const all = kind ? affectedBy(state, { kind, name }, isRejected ? undefined : cascade) : [];
  const losses = (list: readonly Affected[]): number =>
    list.filter(({ fate, isLink }) => fate === 'removed' && !isLink).length;
  // Evaluations are the scheduler's bookkeeping, so their removal is no loss to ask about.
  const affected = all.filter(({ what }) => what !== 'evaluation');
  const having = (wanted: string): string[] =>
    describeAffected(affected.filter(({ fate }) => fate === wanted));
  return {
    Removed: having('removed'),
    Kept: having('kept'),
    InUse: having('in use'),
    Weakened: kind === 'policy' && all.length > 0 ? deniedBy(state.get('aclPolicies', name)) : null,
    ...(plain && losses(all) > losses(plain) && { RemovesOthers: true }),
  };
}

function weakened(state: StateReader, { Kind, Name, Spec }: ProposedChange): string[] {
  try {
    const given: unknown = JSON.parse(Spec);
    if (Kind === 'namespace') return ofNamespace(state.namespace(Name), decode(Namespace, given));
    if (Kind === 'policy') return ofPolicy(state.get('aclPolicies', Name), decode(ACLPolicy, given));
    if (Kind === 'sentinel')
      return sentinelWeakenings(state.get('sentinelPolicies', Name), decode(SentinelPolicy, given));
  } catch {
    // The write itself reports what is invalid.
  }
  return [];
}

/** Lists the denials that the holders of a policy lose with it. */
function deniedBy(policy: ACLPolicy | undefined): string[] {
  return policy ? denials(policy).map((rule) => `it no longer denies ${rule}`) : [];
}

const denials = ({ Rules, Name: name }: ACLPolicy): string[] =>
  parsePolicy(Rules, { name })
    .rules.filter(({ grants }) => grants.has('deny'))
    .map(({ on, name, path }) => [on, name, path].filter(Boolean).join(' '));

function ofPolicy(before: ACLPolicy | undefined, after: ACLPolicy): string[] {
  if (!before) return [];
  const kept = deniedBy(after);
  const isMoved = before.JobACL?.Namespace && attachedTo(before) !== attachedTo(after);
  return [
    ...(isMoved ? [`it no longer applies to ${attachedTo(before)}`] : []),
    ...deniedBy(before).filter((line) => !kept.includes(line)),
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
    const isListed = (name: string): boolean =>
      allowed?.some((each) => new Glob(each).matches(name)) === true;
    const added = allowed?.length ? (nowAllowed ?? []).filter((name) => !isListed(name)) : [];
    return [
      ...(added.length > 0 ? [`it also allows the ${what} ${added.join(', ')}`] : []),
      ...(allowed?.length && !allowed.includes('*') && !nowAllowed?.length
        ? [`it is no longer limited to the ${what} ${allowed.join(', ')}`]
        : []),
      ...(opened.length > 0 ? [`it no longer denies the ${what} ${opened.join(', ')}`] : []),
    ];
  });
  if (grantsRawExec(before) && !after.Capabilities?.EnabledTaskDrivers?.length)
    lifted.push('it loses its grant of raw_exec, which enabled_task_drivers must name');
  if (!before.Capabilities?.EnabledTaskDrivers?.length && grantsRawExec(after))
    lifted.push('its tenants may run raw_exec');
  const users = after.Capabilities?.AllowedUsers?.filter(
    (name) => !before.Capabilities?.AllowedUsers?.includes(name),
  );
  if (users?.length) lifted.push(`its tenants may also run tasks as ${users.join(', ')}`);
  if (before.Quota && !after.Quota) lifted.unshift(`it loses the quota ${before.Quota}`);
  lifted.push(...ofEgress(before, after));
  return [...lifted, ...ofDefaultPool(before.NodePoolConfiguration, after.NodePoolConfiguration)];
}

/** Describes how a change to a namespace loosens its outbound rules. */
function ofEgress(before: Namespace, { Egress: now }: Namespace): string[] {
  if (!now) return [];
  const was = egressOf(before);
  const known = (was.Allow ?? []).map(formatEgressGrant);
  const added = (now.Allow ?? []).map(formatEgressGrant).filter((grant) => !known.includes(grant));
  if (was.Internet === false && now.Internet !== false) added.unshift('the internet');
  return [
    ...(added.length > 0 ? [`its tasks may also connect to ${added.join(', ')}`] : []),
    ...(now.ConfinedOnly && !was.ConfinedOnly ? ['only its confined jobs obey its outbound rules'] : []),
  ];
}

type Pools = Namespace['NodePoolConfiguration'];

function ofDefaultPool(before: Pools, after: Pools): string[] {
  const pool = before?.Default || 'default';
  // An empty list allows only the default pool.
  const wasLimited = before?.Allowed?.length === 0 && !before.Denied?.length;
  if (wasLimited && !after?.Allowed) return [`it is no longer limited to the node pool ${pool}`];
  return pool !== 'default' && !after?.Default ? [`its jobs no longer default to the node pool ${pool}`] : [];
}

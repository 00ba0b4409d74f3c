// SPDX-License-Identifier: MPL-2.0
// Works out what a person could copy or read, with the tokens that they have and with those that are gone.

import type { Allocation, Task } from '@serai/api';
import type { Acl } from '#acl';
import { findTaskGroup, isTerminal } from '#model';
import {
  aclOfPolicy,
  affectedBy,
  allUsersExposure,
  type Cascade,
  deletionOf,
  isExposureComplete,
  type StateReader,
} from '#state';
import { describeAffected } from '../core/dependents.ts';
import { publishesUnrecordedKey } from '../keyring/withdrawal.ts';
import type { AclContext } from './context.ts';
import { SecretAccess } from './secret-access.ts';

/** Maximum number of secrets of one kind that an off-boarding names. It counts the rest. */
const maxNamedSecrets = 1_000;

/** What an administrator could get besides the secrets of jobs. */
const managementSecrets = [
  'the gossip key: run "serai operator gossip keyring rotate"',
  "the servers' machine tokens, if they could log in there: remove their SSH keys, and delete those tokens",
  'the snapshots that they saved, with the jobs and policies of that time',
];

/** The services that off-boarding a person needs. */
export type OffBoardingContext = Pick<AclContext, 'authorizer' | 'store'>;

/** Someone to off-board. */
export interface Person {
  readonly name: string;
  /** Whether the operator says to assume that. */
  readonly hadFullAccess: boolean | undefined;
}

/** What a person could copy or read. */
interface PersonExposure {
  /** The namespaces with tasks that have credentials for other systems, including those of an unfinished off-boarding. */
  readonly namespaces: readonly string[];
  /** Whether one of them was exposed after the last off-boarding. */
  readonly isCurrent: boolean;
  /** The secrets that only the operator can replace, one line for each kind. */
  readonly secrets: readonly string[];
  /** Whether tokens of theirs have expired or were deleted since the last off-boarding. */
  readonly hasFormerTokens: boolean;
  /** What the servers don't know, or ''. */
  readonly missingHistory: string;
}

const tasksOf = ({ Job, TaskGroup }: Allocation): readonly Task[] =>
  findTaskGroup(Job, TaskGroup)?.Tasks ?? [];

/** The jobs with identities for other systems whose allocations were collected. */
const collectedJobs = (state: StateReader, namespace: string): readonly string[] =>
  state.get('exposures', `namespace/${namespace}`)?.Held.IdentityJobs ?? [];

function secretsOf(
  state: StateReader,
  access: SecretAccess,
  {
    acls,
    namespaces,
  }: { readonly acls: readonly Pick<Acl, 'allows'>[]; readonly namespaces: ReadonlySet<string> },
): string[] {
  const reached = [...state.list('allocs')].filter(({ Namespace }) => namespaces.has(Namespace));
  const stored = new Set(reached.map(({ Namespace, JobID }) => `${Namespace}/${JobID}`));
  const collected = [...namespaces]
    .flatMap((name) => collectedJobs(state, name))
    .filter((job) => !stored.has(job));
  const variables = [...state.list('variables')].filter(
    ({ Namespace: namespace, Path: path }) =>
      acls.some((acl) => access.routes(acl, { namespace, path }).some(() => true)) ||
      namespaces.values().some((former) => access.isOpenToTasks(former, { namespace, path })),
  );
  const jobs = (what: string, allocs: readonly Allocation[], has: (task: Task) => unknown) => {
    const names = allocs
      .filter((alloc) => tasksOf(alloc).some(has))
      .map((each) => `${each.Namespace}/${each.JobID}`);
    return Array.from(new Set(names), (label) => ({ what, label }));
  };
  return describeAffected(
    [
      ...variables.map(({ Namespace, Path }) => ({ what: 'variable', label: `${Path} in ${Namespace}` })),
      ...jobs('the Vault secrets of job', reached, ({ Vault }) => Vault),
      ...collected.map((label) => ({
        what: 'the secrets in Vault or other systems of the finished job',
        label,
      })),
      ...jobs('the secret blocks of job', reached, ({ Secrets }) => Secrets?.length),
      ...jobs(
        'NOMAD_TOKEN, which works in this cluster until "serai job restart -reschedule", of job',
        reached.filter((alloc) => !isTerminal(alloc)),
        ({ Identity }) => Identity?.Env || Identity?.File,
      ),
    ],
    maxNamedSecrets,
  );
}

/** Works out what a user's former tokens, and those that a cascade deletes, could copy or read. */
export function exposureOfPerson(
  { store, authorizer }: OffBoardingContext,
  { name, hadFullAccess }: Person,
  cascade: Cascade,
): PersonExposure {
  const state = store.snapshot();
  const removed = affectedBy(state, { kind: 'user', name }, cascade);
  const live = removed.flatMap(({ is, fate }) =>
    is?.kind === 'token' && fate === 'removed' ? (authorizer.byAccessor(is.name)?.acl ?? []) : [],
  );
  const record = state.get('exposures', `user/${name}`);
  const last = deletionOf(state, 'user', name);
  const earlier = last?.Exposed ?? [];
  const hasFormerTokens = Object.keys(record?.Held ?? {}).length > 0;
  const hasTrace = hasFormerTokens || live.length > 0;
  const { Policies = [], Namespaces = [], Access = [] } = record?.Held ?? {};
  // A name without any trace may be misspelled, so only the operator can say that it had access.
  const isKnown =
    !hadFullAccess && record?.IsComplete !== false && !(hasTrace && publishesUnrecordedKey(state));
  const everything = [{ allows: () => true }];
  const hadAll = !isKnown || Access.includes('management');
  const wasManager = Access.includes('management') || live.some((acl) => acl.allows({ on: 'management' }));
  const access = new SecretAccess(state);
  const former = Policies.map((policy) => aclOfPolicy(state, policy));
  const hadNode = former.some((acl) => access.nodeControlOf(acl));
  const open = access.reachedNamespaces(hadAll || hadNode ? everything : live, Namespaces);
  const withIdentities = new Set(
    state
      .list('allocs')
      .filter((alloc) => tasksOf(alloc).some((task) => task.Vault || task.Identities?.length))
      .map(({ Namespace }) => Namespace),
  );
  const current = [...open].filter(
    (namespace) =>
      !isKnown || withIdentities.has(namespace) || state.get('exposures', `namespace/${namespace}`),
  );
  // Nothing tells which variables a deleted or changed policy allowed.
  const readsAll =
    hadAll ||
    Policies.some(
      (policy) => (state.get('aclPolicies', policy)?.ModifyIndex ?? Infinity) >= (record?.CreateIndex ?? 0),
    );
  const acls = readsAll ? everything : [...live, ...former];
  return {
    namespaces: [...new Set([...earlier, ...current])].sort(),
    isCurrent: current.length > 0,
    secrets: (isKnown && !hasTrace && last?.Secrets) || [
      ...secretsOf(state, access, { acls, namespaces: new Set([...open, ...earlier]) }),
      ...(hadFullAccess || wasManager ? managementSecrets : []),
    ],
    hasFormerTokens,
    missingHistory:
      hadFullAccess || (!hasTrace && last?.Secrets) ? '' : historyGap(state, name, { isKnown, hadAll }),
  };
}

function historyGap(
  state: StateReader,
  name: string,
  { isKnown, hadAll }: Record<'isKnown' | 'hadAll', boolean>,
): string {
  const gap = `The servers have no complete record of ${JSON.stringify(name)}`;
  if (!isKnown) return `${gap}. They assume full access, and take every step.`;
  if (hadAll || isExposureComplete(state, allUsersExposure)) return '';
  return `${gap}. If they had tokens that expired before an upgrade or a restore, pass -full-access to take every step.`;
}

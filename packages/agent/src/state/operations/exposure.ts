// SPDX-License-Identifier: MPL-2.0
// Remembers what machines and people could read. A record grows in the commit that deletes the allocation or token, and
// only if that adds something, so no request pays for it.

import type { ACLPolicy, Allocation, Job, NamespaceCapability, TaskGroup } from '@serai/api';
import { type Acl, type Action, compileAcl, denyAll, parsePolicy } from '#acl';
import { findTaskGroup } from '#model';
import type { StateReader } from '../reader.ts';
import type { Exposure, ExposureRow } from '../tables/exposure-rows.ts';
import type { Tx } from '../tx.ts';
import { lastLeader } from './leader.ts';

/** Maximum size in characters of one exposure record. One that would be larger counts as incomplete. */
const maxExposureLength = 32_768;
/** Maximum number of exposure records. Then the oldest tenth is dropped, and the worst is assumed for those. */
const maxExposureRecords = 20_000;

/** The ID of the record that says that every person who had a token has a record. */
export const allUsersExposure = 'users';

/** Returns the union of exposures. */
export function mergeExposures(all: readonly Exposure[]): Exposure {
  const keys = new Set(all.flatMap((each) => Object.keys(each) as (keyof Exposure)[]));
  return Object.fromEntries(
    Array.from(keys, (key) => [key, [...new Set(all.flatMap((each): readonly string[] => each[key] ?? []))]]),
  );
}

function put(tx: Tx, row: Omit<ExposureRow, 'CreateIndex' | 'ModifyIndex'>): void {
  const old = tx.get('exposures', row.ID);
  if (!old && tx.count('exposures') >= maxExposureRecords) {
    const byAge = [...tx.list('exposures')].sort((a, b) => a.ModifyIndex - b.ModifyIndex);
    for (const { ID } of byAge.slice(0, maxExposureRecords / 10)) tx.delete('exposures', ID);
    tx.delete('exposures', allUsersExposure);
  }
  tx.put('exposures', { ...row, CreateIndex: old?.CreateIndex ?? tx.index, ModifyIndex: tx.index });
}

/** Records that a machine or person holds nothing, because it is new or all that it held is being replaced. */
export const resetExposure = (tx: Tx, ID: string): void => put(tx, { ID, Held: {}, IsComplete: true });

/** Adds to a record. `added` is undefined for something unknown. A client's record is complete only from its join on. */
export function recordExposure(tx: Tx, ID: string, added: Exposure | undefined): void {
  const isClient = ID.startsWith('client/');
  if (isClient && !tx.get('pkiHolders', ID)) return;
  const old = tx.get('exposures', ID);
  const before = old?.Held ?? {};
  const merged = mergeExposures([before, added ?? {}]);
  const fits = JSON.stringify(merged).length <= maxExposureLength;
  const Held = fits ? merged : before;
  const IsComplete = (old?.IsComplete ?? !isClient) && fits && added !== undefined;
  if (old?.IsComplete !== IsComplete || JSON.stringify(Held) !== JSON.stringify(before))
    put(tx, { ID, Held, IsComplete });
}

/** Whether a record exists, and has missed nothing since it began. */
export function isExposureComplete(state: StateReader, id: string): boolean {
  const row = state.get('exposures', id);
  return row?.IsComplete === true && row.CreateIndex >= (lastLeader(state)?.ExposureIndex ?? 0);
}

/** Marks a restored state as not knowing what ran on its clients, and who logged in, after it was saved. */
export function markExposureGap(tx: Tx): void {
  for (const row of [...tx.list('exposures', { prefix: 'client/' })]) put(tx, { ...row, IsComplete: false });
  put(tx, { ID: allUsersExposure, Held: {}, IsComplete: false });
}

/** Returns the index before which people may have had tokens that no record has, or 0. */
export function userHistoryStart(state: StateReader): number {
  if (isExposureComplete(state, allUsersExposure)) return 0;
  const upgraded = lastLeader(state)?.ExposureIndex ?? 0;
  return Math.max(upgraded, state.get('exposures', allUsersExposure)?.ModifyIndex ?? 0) || Infinity;
}

/** Returns what a node gets with an allocation of a task group. */
export function exposureOfGroup({ Namespace, ParentID, ID }: Job, group: TaskGroup): Exposure {
  const name = `${Namespace}/${ParentID || ID}`;
  const tasks = group.Tasks ?? [];
  return {
    Jobs: [name],
    IdentityJobs: tasks.some(({ Vault, Identities }) => Vault || Identities?.length) ? [name] : [],
    Secrets: tasks.flatMap(({ Templates, Vault, Secrets }) => [
      ...(Templates ?? [])
        .flatMap(({ EmbeddedTmpl }) => [...EmbeddedTmpl.matchAll(/\bnomadVar\s{1,8}"([^"]{1,200})"/g)])
        .map(([, path]) => `variable ${path} in namespace ${Namespace}`),
      ...(Vault ? [`Vault secrets of job ${name}`] : []),
      ...(Secrets ?? []).map(({ Provider, Path }) => `secret ${Path} of provider ${Provider}`),
    ]),
    Access: [group, ...tasks].some(({ Services }) => Services?.some(({ Connect }) => Connect))
      ? ['mesh']
      : [],
  };
}

/** Adds allocations that are being deleted to the records of their nodes and namespaces. */
export function recordAllocExposure(tx: Tx, allocs: readonly Allocation[]): void {
  const ofAlloc = ({ Job: job, TaskGroup: name }: Allocation): Exposure[] => {
    const group = findTaskGroup(job, name);
    return job && group ? [exposureOfGroup(job, group)] : [];
  };
  const all = allocs.map((alloc) => ({ alloc, held: ofAlloc(alloc) }));
  for (const [id, some] of Map.groupBy(all, ({ alloc }) => `client/${alloc.NodeID}`)) {
    recordExposure(tx, id, mergeExposures(some.flatMap(({ held }) => held)));
    if (some.some(({ held }) => held.length === 0)) recordExposure(tx, id, undefined);
  }
  for (const [name, some] of Map.groupBy(all, ({ alloc }) => alloc.Namespace)) {
    const IdentityJobs = some.flatMap(({ held }) => held[0]?.IdentityJobs ?? []);
    if (IdentityJobs.length > 0) recordExposure(tx, `namespace/${name}`, { IdentityJobs });
  }
}

/** The capabilities with which a token gets at the credentials of a namespace's tasks. */
const revealing: readonly NamespaceCapability[] = [
  'submit-job',
  'register-job',
  'alloc-exec',
  'alloc-node-exec',
  'read-fs',
];

/** A capability that gives access to the credentials of a namespace's tasks. */
export type TaskAccess = Extract<Action, { readonly on: 'namespace' }>;

/** Returns each capability with which an ACL gets at the credentials of tasks, in each namespace. */
export function taskAccessOf(state: StateReader, acl: Pick<Acl, 'allows' | 'namespacesWith'>): TaskAccess[] {
  const named = acl.namespacesWith?.(revealing)?.filter((name) => state.get('namespaces', name));
  return (named?.sort() ?? Array.from(state.list('namespaces'), ({ Name }) => Name))
    .flatMap((namespace) =>
      revealing.map((capability): TaskAccess => ({ on: 'namespace', namespace, capability })),
    )
    .filter((action) => acl.allows(action));
}

const compiled = new WeakMap<ACLPolicy, Acl>();

/** Returns what a policy allows by itself, which is nothing if it is missing or doesn't parse. */
export function aclOfPolicy(state: StateReader, name: string): Acl {
  const policy = state.get('aclPolicies', name);
  if (!policy) return denyAll;
  try {
    const acl = compiled.get(policy) ?? compileAcl([parsePolicy(policy.Rules, { name })]);
    compiled.set(policy, acl);
    return acl;
  } catch {
    return denyAll;
  }
}

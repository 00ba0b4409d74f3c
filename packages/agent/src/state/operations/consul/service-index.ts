// SPDX-License-Identifier: MPL-2.0
// Keeps a modify index per service name, so that a blocking query wakes only on that service's changes, and records which
// namespaces use the name, in order. See docs/adr/0016-service-names.md.

import type { Job } from '@serai/api';
import type { StateReader } from '../../reader.ts';
import type { CatalogServiceRow, ServiceNameClaim } from '../../tables/consul-rows.ts';
import { catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

/**
 * The placeholder namespace ('') of a Consul catalog service that no job registered, such as one added through the
 * Consul-compatible API.
 */
export const outsideJobs = '';
/**
 * Milliseconds for which a service keeps its name from other namespaces after its job was stopped or, outside jobs,
 * after its last instance is gone.
 */
const idleClaimTimeoutMs = 10 * 60_000;

/**
 * Returns the namespace of the job that registered a Consul catalog service instance, or '' (`outsideJobs`) if no job
 * did. It is undefined for the moment between the deletion of a job's registration and that of its catalog entry.
 */
export function serviceNamespace(
  state: StateReader,
  { Own, Service }: Pick<CatalogServiceRow, 'Own' | 'Service'>,
): string | undefined {
  if (!Own) return outsideJobs;
  const namespace = state.serviceRegistration(Service.ID)?.Namespace;
  return namespace ?? (Service.ID.startsWith('_nomad-task-') ? undefined : outsideJobs);
}

/** Keyed by the name's index row, which each change replaces. */
const ranks = new WeakMap<object, readonly string[]>();

/**
 * Lists the namespaces whose jobs use a service name in the Consul catalog, in the order that decides whose service the
 * plain name means: '' (`outsideJobs`) for instances that no job registered, then by first registration.
 */
export function namespacesUsing(state: StateReader, name: string): readonly string[] {
  const row = state.get('serviceIndexes', name.toLowerCase());
  if (!row) return [];
  const known = ranks.get(row);
  if (known) return known;
  const all = new Set(row.Claims?.map(({ Namespace }) => Namespace));
  const ranked = all.delete(outsideJobs) ? [outsideJobs, ...all] : [...all];
  ranks.set(row, ranked);
  return ranked;
}

/**
 * Records that a Consul catalog service instance's namespace uses the service's name, since the order of these claims
 * decides whose service a shared name means. Call it before advancing the service's index with `touchService`.
 */
export function claimServiceName(tx: Tx, row: CatalogServiceRow): void {
  const Name = row.Service.Service.toLowerCase();
  const claims = new Map(tx.get('serviceIndexes', Name)?.Claims?.map((claim) => [claim.Namespace, claim]));
  const Namespace = serviceNamespace(tx, row);
  if (Namespace !== undefined) {
    const JobID = Namespace === outsideJobs ? '' : (tx.serviceRegistration(row.Service.ID)?.JobID ?? '');
    claims.set(Namespace, { Namespace, JobID });
  }
  tx.put('serviceIndexes', { Name, ModifyIndex: tx.index, Claims: [...claims.values()] });
}

/**
 * Advances a Consul catalog service's modify index after a change that its readers can see, which wakes its blocking
 * queries.
 */
export function touchService(tx: Tx, name: string): void {
  const Name = name.toLowerCase();
  const claims = tx.get('serviceIndexes', Name)?.Claims;
  putIndex(
    tx,
    Name,
    claims?.filter((claim) => claimUse(tx, Name, claim) !== 'ended'),
  );
}

function putIndex(tx: Tx, Name: string, Claims: readonly ServiceNameClaim[] | undefined): void {
  const hasInstances = tx.byIndex('catalogServices', 'name', Name).length > 0;
  if (hasInstances || Claims?.length)
    tx.put('serviceIndexes', { Name, ModifyIndex: tx.index, ...(Claims && { Claims }) });
  else tx.delete('serviceIndexes', Name);
  if (!hasInstances) tx.put('serviceIndexes', { Name: '', ModifyIndex: tx.index });
}

/** A service keeps its name without instances, so that a restart hands no traffic to another namespace. */
function claimUse(
  state: StateReader,
  name: string,
  { Namespace, JobID }: ServiceNameClaim,
): 'active' | 'idle' | 'ended' {
  const job = Namespace === outsideJobs ? undefined : state.job(Namespace, JobID);
  const isDeclared = job !== undefined && declares(job, name);
  if ((isDeclared && !job.Stop) || hasInstance(state, name, Namespace)) return 'active';
  return isDeclared || Namespace === outsideJobs ? 'idle' : 'ended';
}

/** A name with a variable is known only on the client, and may be this one. */
function declares({ TaskGroups }: Job, name: string): boolean {
  return (TaskGroups ?? [])
    .flatMap((group) => [group, ...(group.Tasks ?? [])])
    .flatMap(({ Services }) => Services ?? [])
    .some(({ Name }) => Name.toLowerCase() === name || Name.includes('$'));
}

const hasInstance = (state: StateReader, name: string, namespace: string): boolean =>
  state.byIndex('catalogServices', 'name', name).some((row) => serviceNamespace(state, row) === namespace);

/**
 * Drops namespaces' claims on Consul catalog service names that they no longer use, so that a name can pass to another
 * namespace's service. The leader calls it periodically.
 */
export function releaseServiceNames(tx: Tx, nowMs: number): void {
  for (const row of [...tx.list('serviceIndexes')]) {
    const { Name, Claims = [] } = row;
    const next = Claims.flatMap((claim) => {
      const use = claimUse(tx, Name, claim);
      if (use !== 'idle') return use === 'active' ? [claim] : [];
      if (claim.IdleSinceMs === undefined) return [{ ...claim, IdleSinceMs: nowMs }];
      return nowMs - claim.IdleSinceMs < idleClaimTimeoutMs ? [claim] : [];
    });
    if (next.length < Claims.length) putIndex(tx, Name, next);
    else if (next.some((claim, i) => claim !== Claims[i])) tx.put('serviceIndexes', { ...row, Claims: next });
  }
}

/** Advances the modify index of every service on a Consul catalog node, which wakes their blocking queries. */
export function touchServicesOf(tx: Tx, node: string): void {
  const names = tx
    .byIndex('catalogServices', 'node', catalogNodeKey(node))
    .map(({ Service }) => Service.Service);
  for (const name of new Set(names)) touchService(tx, name);
}

/**
 * Returns a Consul catalog service's modify index. For an unknown service it is the index of the last service removal,
 * so that a blocking query does not wake on unrelated changes.
 */
export function serviceIndexOf(state: StateReader, name: string): number {
  const row = state.get('serviceIndexes', name.toLowerCase()) ?? state.get('serviceIndexes', '');
  return Math.max(1, row?.ModifyIndex ?? 0);
}

// SPDX-License-Identifier: MPL-2.0
// Writes imported objects as rows. Their indexes are kept, so that clients see no change.

import type { Evaluation, ImportedCluster, Job, Node } from '@serai/api';
import { AppError } from '#base';
import { computeNodeClass, isPeriodicActive } from '#model';
import {
  type AclTokenRow,
  builtInNodePools,
  jobKey,
  jobVersionKey,
  jobVersionOf,
  type NewRootKey,
  reconcileSummaries,
  recordPeriodicLaunch,
  setSchedulerConfig,
  syncScalingPolicies,
  type Tx,
  type VariableRow,
} from '#state';
import { putImportedVolumes } from './imported-volumes.ts';
import type { ImportedObjects } from './read-bundle.ts';

/**
 * The rows of an imported Nomad cluster that must be prepared outside the transaction, because they need time, keys or
 * randomness.
 */
export interface PreparedRows {
  readonly cluster: ImportedCluster;
  /** The latest version of each job. */
  readonly jobs: readonly Job[];
  /** The older versions. */
  readonly versions: readonly Job[];
  readonly variables: readonly VariableRow[];
  readonly tokens: readonly AclTokenRow[];
  readonly authMethods: ImportedObjects['authMethod'];
  readonly rootKeys: readonly NewRootKey[];
  /** The current time in Unix nanoseconds. `nowIso` is the same in RFC 3339. */
  readonly nowNs: number;
  readonly nowIso: string;
}

/** Number of conflicting objects that an error lists. */
const listedConflicts = 10;

/**
 * Writes all objects of an imported Nomad cluster in a transaction.
 * @throws AppError `conflict` if a job, node or allocation exists
 */
export function importRows(tx: Tx, of: ImportedObjects, prepared: PreparedRows): void {
  refuseKnown(tx, of, prepared);
  putSettings(tx, of, prepared);
  for (const node of of.node) tx.put('nodes', importedNode(node));
  putJobs(tx, of, prepared);
  for (const deployment of of.deployment) tx.put('deployments', deployment);
  for (const evaluation of of.eval) tx.put('evals', importedEvaluation(evaluation));
  putAllocs(tx, of);
  putImportedVolumes(tx, of);
  for (const service of of.service) tx.put('services', service);
  reconcileSummaries(tx);
}

/** Rejects objects that would overwrite existing ones. */
function refuseKnown(tx: Tx, { node, alloc }: ImportedObjects, { jobs }: PreparedRows): void {
  const known = [
    ...jobs.flatMap(({ Namespace, ID }) =>
      tx.job(Namespace, ID) ? [`job "${ID}" in namespace "${Namespace}"`] : [],
    ),
    ...node.flatMap(({ ID, Name }) => (tx.node(ID) ? [`node "${Name}"`] : [])),
    ...alloc.flatMap(({ ID }) => (tx.alloc(ID) ? [`allocation ${ID}`] : [])),
  ];
  if (known.length === 0) return;
  const more = known.length > listedConflicts ? ` and ${known.length - listedConflicts} more` : '';
  throw new AppError(
    'conflict',
    `this region has them already: ${known.slice(0, listedConflicts).join(', ')}${more}. A cluster can only be imported into a region that has none of its objects: purge them here, or undo the earlier import`,
  );
}

function putSettings(tx: Tx, of: ImportedObjects, prepared: PreparedRows): void {
  for (const namespace of of.namespace) tx.put('namespaces', { ...namespace, Quota: '' });
  const builtIn = new Set(builtInNodePools.map(({ Name }) => Name));
  for (const pool of of.nodePool) if (!builtIn.has(pool.Name)) tx.put('nodePools', pool);
  // The old cluster is frozen while it is exported.
  const thawed = { RejectJobRegistration: false, PauseEvalBroker: false };
  for (const config of of.scheduler) setSchedulerConfig(tx, { ...config, ...thawed });
  for (const policy of of.policy) tx.put('aclPolicies', policy);
  for (const role of of.role) tx.put('aclRoles', role);
  for (const token of prepared.tokens) tx.put('aclTokens', token);
  for (const method of prepared.authMethods) tx.put('aclAuthMethods', method);
  for (const rule of of.bindingRule) tx.put('aclBindingRules', rule);
  const isManaged = prepared.tokens.some(({ Type }) => Type === 'management');
  // Otherwise anyone could bootstrap a management token here.
  if (isManaged && tx.count('aclBootstrap') === 0)
    tx.put('aclBootstrap', { ResetIndex: tx.index, CreateIndex: tx.index, ModifyIndex: tx.index });
  for (const variable of prepared.variables) tx.put('variables', variable);
  for (const key of prepared.rootKeys) {
    const indexes = { CreateIndex: tx.index, ModifyIndex: tx.index };
    tx.put('rootKeys', { ...key, State: 'inactive', RetiredTime: prepared.nowNs, ...indexes });
  }
}

/** The node's secret is not exported, so its first registration sets it. */
function importedNode(node: Node): Node {
  const own = { ...node, SecretID: '', Imported: true };
  return { ...own, ComputedClass: computeNodeClass(own) };
}

function putJobs(tx: Tx, of: ImportedObjects, { jobs, versions, nowIso }: PreparedRows): void {
  for (const job of [...versions, ...jobs])
    tx.put('jobVersions', jobVersionOf(job, { tag: job.VersionTag ?? null }));
  for (const summary of of.summary) tx.put('jobSummaries', summary);
  for (const job of jobs) {
    tx.put('jobs', job);
    syncScalingPolicies(tx, job);
    // The old cluster has launched everything that was due.
    if (isPeriodicActive(job)) recordPeriodicLaunch(tx, job, nowIso);
  }
  const known = new Set(jobs.map(({ Namespace, ID }) => jobKey(Namespace, ID)));
  for (const submission of of.submission)
    if (known.has(jobKey(submission.Namespace, submission.JobID))) tx.put('jobSubmissions', submission);
}

/** Nomad computes node classes differently, so a blocked evaluation is retried when any node gains capacity. */
function importedEvaluation(evaluation: Evaluation): Evaluation {
  if (evaluation.Status !== 'blocked') return evaluation;
  return { ...evaluation, ClassEligibility: null, EscapedComputedClass: true };
}

function putAllocs(tx: Tx, { alloc: allocs }: ImportedObjects): void {
  for (const { SignedIdentities: _, ...alloc } of allocs) {
    const { CreateIndex = 0, Version = 0 } = alloc.Job ?? {};
    const key = jobVersionKey({ Namespace: alloc.Namespace, ID: alloc.JobID, CreateIndex, Version });
    const found = tx.get('jobVersions', key);
    if (!found)
      throw new AppError(
        'invalid',
        `allocation ${alloc.ID} is of version ${Version} of job "${alloc.JobID}", which was not sent`,
      );
    tx.put('allocs', { ...alloc, Job: found.Job });
  }
}

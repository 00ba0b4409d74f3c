// SPDX-License-Identifier: MPL-2.0
// The objects of another cluster as rows of this one. Their indexes stay: clients then see that nothing has changed for them.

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
  syncScalingPolicies,
  type Tx,
  type VariableRow,
} from '#state';
import { putVolumes } from './imported-volumes.ts';
import type { ImportedObjects } from './read-bundle.ts';

/** What had to be worked out before, since it takes time, keys or chance. */
export interface PreparedRows {
  readonly cluster: ImportedCluster;
  /** the newest version of each */
  readonly jobs: readonly Job[];
  /** older ones */
  readonly versions: readonly Job[];
  readonly variables: readonly VariableRow[];
  readonly tokens: readonly AclTokenRow[];
  readonly authMethods: ImportedObjects['authMethod'];
  readonly rootKeys: readonly NewRootKey[];
  /** Unix nanoseconds, and the same as RFC 3339 */
  readonly nowNs: number;
  readonly nowIso: string;
}

/** Objects that one message names. */
const shownConflicts = 10;

/** @throws AppError `conflict` when something of it is here already. Operation. */
export function importRows(tx: Tx, of: ImportedObjects, prepared: PreparedRows): void {
  refuseKnown(tx, of, prepared);
  putSettings(tx, of, prepared);
  for (const node of of.node) tx.put('nodes', importedNode(node));
  putJobs(tx, of, prepared);
  for (const deployment of of.deployment) tx.put('deployments', deployment);
  for (const evaluation of of.eval) tx.put('evals', importedEvaluation(evaluation));
  putAllocs(tx, of);
  putVolumes(tx, of);
  for (const service of of.service) tx.put('services', service);
  reconcileSummaries(tx);
}

/** Two objects of one name would become one. */
function refuseKnown(tx: Tx, { node, alloc }: ImportedObjects, { jobs }: PreparedRows): void {
  const known = [
    ...jobs.flatMap(({ Namespace, ID }) => (tx.job(Namespace, ID) ? [`job "${ID}"`] : [])),
    ...node.flatMap(({ ID, Name }) => (tx.node(ID) ? [`node "${Name}"`] : [])),
    ...alloc.flatMap(({ ID }) => (tx.alloc(ID) ? [`allocation ${ID}`] : [])),
  ];
  if (known.length === 0) return;
  const more = known.length > shownConflicts ? ` and ${known.length - shownConflicts} more` : '';
  throw new AppError(
    'conflict',
    `this region has them already: ${known.slice(0, shownConflicts).join(', ')}${more}. A cluster is taken over as a whole, into a region that has nothing of it: purge them here, or undo the earlier import`,
  );
}

function putSettings(tx: Tx, of: ImportedObjects, prepared: PreparedRows): void {
  for (const namespace of of.namespace) tx.put('namespaces', { ...namespace, Quota: '' });
  const builtIn = new Set(builtInNodePools.map(({ Name }) => Name));
  for (const pool of of.nodePool) if (!builtIn.has(pool.Name)) tx.put('nodePools', pool);
  for (const policy of of.policy) tx.put('aclPolicies', policy);
  for (const role of of.role) tx.put('aclRoles', role);
  for (const token of prepared.tokens) tx.put('aclTokens', token);
  for (const method of prepared.authMethods) tx.put('aclAuthMethods', method);
  for (const rule of of.bindingRule) tx.put('aclBindingRules', rule);
  const isManaged = prepared.tokens.some(({ Type }) => Type === 'management');
  // Who could bootstrap here would have all of it.
  if (isManaged && tx.count('aclBootstrap') === 0)
    tx.put('aclBootstrap', { ResetIndex: tx.index, CreateIndex: tx.index, ModifyIndex: tx.index });
  for (const variable of prepared.variables) tx.put('variables', variable);
  for (const key of prepared.rootKeys) {
    const indexes = { CreateIndex: tx.index, ModifyIndex: tx.index };
    tx.put('rootKeys', { ...key, State: 'inactive', RetiredTime: prepared.nowNs, ...indexes });
  }
}

/** Its secret lies on its own machine: whoever speaks for it first says which it is. */
function importedNode(node: Node): Node {
  const own = { ...node, SecretID: '' };
  return { ...own, ComputedClass: computeNodeClass(own) };
}

function putJobs(tx: Tx, of: ImportedObjects, { jobs, versions, nowIso }: PreparedRows): void {
  for (const job of [...versions, ...jobs]) tx.put('jobVersions', jobVersionOf(job));
  for (const summary of of.summary) tx.put('jobSummaries', summary);
  for (const job of jobs) {
    tx.put('jobs', job);
    syncScalingPolicies(tx, job);
    // What was due until now was launched there.
    if (isPeriodicActive(job)) recordPeriodicLaunch(tx, job, nowIso);
  }
  const known = new Set(jobs.map(({ Namespace, ID }) => jobKey(Namespace, ID)));
  for (const submission of of.submission)
    if (known.has(jobKey(submission.Namespace, submission.JobID))) tx.put('jobSubmissions', submission);
}

/** Classes of nodes are named in another way there: whatever node gets room, it is tried again. */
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

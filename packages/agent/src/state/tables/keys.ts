// SPDX-License-Identifier: MPL-2.0
// Primary keys as text. Parts are joined by NUL, which no name or id can hold, so that `web` is never a prefix match of
// `web-admin` and order by key is order by (first part, second part, …).

const separator = '\0';

/** Digits that hold every safe integer, so that text order is number order. */
const numberWidth = 16;

let lastNumber = -1;
let lastNumberKey = '';

/** The rows of one batch have the same number, so the last key is kept. */
export function numberKey(value: number): string {
  if (value !== lastNumber) {
    lastNumberKey = String(value).padStart(numberWidth, '0');
    lastNumber = value;
  }
  return lastNumberKey;
}

let lastJob = { namespace: '', jobId: '', key: separator };

/**
 * Of jobs, job summaries, scaling events and periodic launches; also the value of every index by job. Each write of an allocation
 * asks several times, and a text that was joined anew is copied and hashed anew: so the last one is kept.
 */
export function jobKey(namespace: string, jobId: string): string {
  if (jobId !== lastJob.jobId || namespace !== lastJob.namespace)
    lastJob = { namespace, jobId, key: namespace + separator + jobId };
  return lastJob.key;
}

/** Of volumes of plugins; also the value of the index by volume. */
export const csiVolumeKey = jobKey;

export function csiClaimKey(claim: { Namespace: string; VolumeID: string; AllocID: string }): string {
  return csiVolumeKey(claim.Namespace, claim.VolumeID) + separator + claim.AllocID;
}

/** Of a request to dispatch a job, as its caller named it. */
export function dispatchKey(namespace: string, parentId: string, idempotencyToken: string): string {
  return jobKey(namespace, parentId) + separator + idempotencyToken;
}

/** Job id prefix inside a namespace, for prefix scans over job keys. */
export function jobPrefix(namespace: string, idPrefix: string): string {
  return namespace + separator + idPrefix;
}

/** A purged and newly registered job starts again at version 0, so its create index is part of the key. */
export function jobVersionKey(job: {
  Namespace: string;
  ID: string;
  CreateIndex: number;
  Version: number;
}): string {
  return jobVersionsPrefix(job.Namespace, job.ID, job.CreateIndex) + numberKey(job.Version);
}

/** All versions of one job, or of one incarnation of it. */
export function jobVersionsPrefix(namespace: string, jobId: string, createIndex?: number): string {
  const base = jobKey(namespace, jobId) + separator;
  return createIndex === undefined ? base : base + numberKey(createIndex) + separator;
}

export function submissionKey(namespace: string, jobId: string, version: number): string {
  return jobKey(namespace, jobId) + separator + numberKey(version);
}

export function submissionsPrefix(namespace: string, jobId: string): string {
  return jobKey(namespace, jobId) + separator;
}

/** All instances of a service: value of the index by name. */
export function serviceKey(namespace: string, name: string): string {
  return namespace + separator + name;
}

/** The only row of a configuration: of the scheduler, of the autopilot. */
export const schedulerConfigKey = 'default';

/** The only row about the cluster itself. */
export const clusterKey = 'cluster';
/** The row that says who leads. */
export const leaderKey = 'leader';
/** The row about nodes that are overdue. */
export const silentNodesKey = 'silent';
/** The row about the age of the gossip key. */
export const gossipRotationKey = 'gossip';

/** `<role>/<holder>`: who has certificates of the built-in CA. */
export function holderKey(role: string, holder: string): string {
  return `${role}/${holder}`;
}

/** The only row about the bootstrap of access control. */
export const aclBootstrapKey = 'bootstrap';

/** Variables in the order of their paths; with the start of a path, the prefix of a scan. */
export function variableKey(namespace: string, path: string): string {
  return namespace + separator + path;
}

/** Of what the catalog's access control is made of: by kind, then by ID or name. */
export function catalogGrantKey(kind: string, id: string): string {
  return kind + separator + id;
}

/** Of a node in the catalog. Names there are the same whatever the case of their letters. */
export function catalogNodeKey(name: string): string {
  return name.toLowerCase();
}

/** Of a service or a check on a node of the catalog; with '' what is of the node itself. */
export function catalogKey(node: string, id: string): string {
  return catalogNodeKey(node) + separator + id.toLowerCase();
}

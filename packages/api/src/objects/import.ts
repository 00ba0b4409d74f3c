// SPDX-License-Identifier: MPL-2.0
// The format for migrating a Nomad cluster: JSON lines, each with a kind and an object as Nomad's API returns it.

import { any, bool, int, list, map, opt, type Schema, type Static, str, struct, uint } from '../schema.ts';
import { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLRole, ACLToken } from './acl.ts';
import { Allocation } from './allocation.ts';
import { CatalogInstance, KvPair, PreparedQuery } from './catalog.ts';
import {
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogPolicy,
  CatalogRole,
  CatalogToken,
} from './catalog-acl.ts';
import { CSIVolume } from './csi-volume.ts';
import { Deployment } from './deployment.ts';
import { Evaluation } from './evaluation.ts';
import { JobSpec, JobSubmission, JobSummary } from './job.ts';
import { MeshIntention } from './mesh.ts';
import { Namespace, Node, NodePool, SchedulerConfiguration } from './node.ts';
import { ServiceRegistration } from './service.ts';
import { Variable } from './variable.ts';
import { HostVolume, TaskGroupHostVolumeClaim } from './volume.ts';

/**
 * The first JSON line of the data imported from a Nomad cluster, which describes that cluster. Index is its latest
 * index.
 */
export const ImportedCluster = struct('ImportedCluster', { Region: str, Index: uint });
/** The description of the source Nomad cluster that starts the data imported from it. */
export interface ImportedCluster extends Static<typeof ImportedCluster> {}

/**
 * A Nomad root key that signed identities. It has `PublicKey`, its entry in the JWK set of Nomad 1.7 and later, or else
 * `Key`, the 32 bytes from a server's keystore in base64.
 */
export const ImportedRootKey = struct('ImportedRootKey', { KeyID: str, Key: str, PublicKey: opt(map(any)) });
/** A root key of a Nomad cluster that is being imported, which signed its workload identities. */
export interface ImportedRootKey extends Static<typeof ImportedRootKey> {}

/**
 * The kinds of JSON lines in the data imported from a Nomad cluster, with their schemas. `job` is a job's latest
 * version, and `version` an older one that is tracked or has allocations. An allocation's job needs only CreateIndex
 * and Version. The kinds that start with `consul` come from the Consul beside that cluster.
 */
export const importKinds = {
  cluster: ImportedCluster,
  rootKey: ImportedRootKey,
  namespace: Namespace,
  nodePool: NodePool,
  node: Node,
  job: JobSpec,
  version: JobSpec,
  submission: JobSubmission,
  summary: JobSummary,
  deployment: Deployment,
  eval: Evaluation,
  alloc: Allocation,
  service: ServiceRegistration,
  csiVolume: CSIVolume,
  variable: Variable,
  policy: ACLPolicy,
  role: ACLRole,
  token: ACLToken,
  authMethod: ACLAuthMethod,
  bindingRule: ACLBindingRule,
  scheduler: SchedulerConfiguration,
  hostVolume: HostVolume,
  volumeClaim: TaskGroupHostVolumeClaim,
  consulKey: KvPair,
  consulService: CatalogInstance,
  consulQuery: PreparedQuery,
  consulIntention: MeshIntention,
  consulPolicy: CatalogPolicy,
  consulRole: CatalogRole,
  consulToken: CatalogToken,
  consulAuthMethod: CatalogAuthMethod,
  consulBindingRule: CatalogBindingRule,
} as const satisfies Readonly<Record<string, Schema>>;
/** The kind of a line in a migration from Nomad, such as `job` or `node`. */
export type ImportKind = keyof typeof importKinds;

/**
 * The result of importing a Nomad cluster's state. Index is the state's index afterwards, or 0 for a dry run. Remarks
 * explain what could not be preserved, and Replaced names this region's objects that the import overwrites.
 */
export const ImportReport = struct('ImportReport', {
  Index: uint,
  Trial: bool,
  Counts: map(int),
  Remarks: list(str),
  Replaced: opt(list(str)),
});
export interface ImportReport extends Static<typeof ImportReport> {}

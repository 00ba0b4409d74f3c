// SPDX-License-Identifier: MPL-2.0
// Primary key and secondary indexes of each table. Those of the catalog's tables are in consul-definitions.ts.

import {
  type ACLBindingRule,
  type ACLPolicy,
  type ACLRole,
  type Allocation,
  type BackupOperation,
  type Deployment,
  type Evaluation,
  type HostVolume,
  isOperationOpen,
  type Job,
  type MeshIntention,
  type Node,
  type ScalingPolicy,
  type ServiceRegistration,
  type TaskGroupHostVolumeClaim,
  zeroTime,
} from '@serai/api';
import {
  type CsiClaimRow,
  type CsiVolumeRow,
  hasCsiPlugin,
  hasUnlistedVolumes,
  isAllocRestartPending,
  runsCsiPlugins,
  scheduledGroups,
} from '#model';
import type { IndexDefinition } from '../tree/table.ts';
import type { AclTokenRow, DeletionRow, OneTimeTokenRow, SessionRow } from './acl-rows.ts';
import type { AllocOutline } from './alloc-outline.ts';
import { type AppliedObjectRow, appliedObjectId, appliedObjectKey } from './apply-rows.ts';
import { type BackupSourceRow, backupSettingsKey } from './backup-rows.ts';
import { catalogDefinitions } from './consul-definitions.ts';
import { type ImageBlobRow, type ImageRow, imageKey } from './image-rows.ts';
import {
  hasIngressService,
  hasIngressTag,
  type IngressPortRow,
  ingressNodeAttribute,
  ingressPortKey,
  ingressSettingsKey,
} from './ingress-rows.ts';
import {
  aclBootstrapKey,
  certSubjectKey,
  clusterKey,
  csiClaimKey,
  csiVolumeKey,
  deletionKey,
  dispatchKey,
  gossipRotationKey,
  jobKey,
  jobVersionKey,
  leaderKey,
  numberKey,
  replicationSourceKey,
  schedulerConfigKey,
  serviceKey,
  silentNodesKey,
  submissionKey,
  variableKey,
} from './keys.ts';
import { meshAuthorityKey } from './mesh-rows.ts';
import {
  type NetworkAddressRow,
  type NetworkMemberRow,
  type NetworkNameRow,
  networkNameKey,
  networkSettingsKey,
} from './network-rows.ts';
import { notifyMessageKey } from './notify-rows.ts';
import type { OperationRow } from './operation-rows.ts';
import type { CaRow, CertSubjectRow, JoinTokenRow, PkiCertificateRow } from './pki-rows.ts';
import type { TableName, TableRows } from './rows.ts';
import { schemaKey } from './schema.ts';
import type { RootKeyRow, VariableRow, VaultAccessorRow } from './secret-rows.ts';
import { type TableDefinition, text } from './table-definition.ts';

const named = { key: (row: { Name: string }) => row.Name, indexes: {} };
const ofJob = (row: { Namespace: string; JobID: string }): string => jobKey(row.Namespace, row.JobID);
const created = (row: { CreateIndex: number }): string => numberKey(row.CreateIndex);

const hasMeshService = ({ TaskGroups }: Job): boolean =>
  (TaskGroups ?? []).some((group) =>
    [group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(({ Connect }) => Connect)),
  );

/** The primary key and secondary indexes of every table. */
const tableDefinitions = {
  namespaces: named,
  nodePools: named,
  quotaSpecs: named,
  quotaUsages: named,
  schedulerConfig: { key: () => schedulerConfigKey, indexes: {} },
  autopilotConfig: { key: () => schedulerConfigKey, indexes: {} },
  nodes: {
    key: (node: Node) => node.ID,
    indexes: {
      pool: (node: Node) => text(node.NodePool),
      secret: (node: Node) => text(node.SecretID),
      /** value `yes` for those that serve the ingress */
      ingress: (node: Node) => (node.Attributes?.[ingressNodeAttribute] === 'true' ? 'yes' : undefined),
      /** value `yes` for those that run volume plugins */
      csi: (node: Node) => (runsCsiPlugins(node) ? 'yes' : undefined),
    },
  },
  jobs: {
    key: (job: Job) => jobKey(job.Namespace, job.ID),
    indexes: {
      parent: (job: Job) => (job.ParentID === '' ? undefined : jobKey(job.Namespace, job.ParentID)),
      /** value `yes` for enabled periodic jobs, and for projects with scheduled services */
      periodic: (job: Job) => (job.Periodic?.Enabled || scheduledGroups(job).length > 0 ? 'yes' : undefined),
      pool: (job: Job) => text(job.NodePool),
      /** value `yes` for those whose tasks are volume plugins */
      csi: (job: Job) => (hasCsiPlugin(job) ? 'yes' : undefined),
      /** by namespace, the jobs with mesh services that are neither dead nor children */
      mesh: (job: Job) =>
        job.ParentID === '' && job.Status !== 'dead' && hasMeshService(job) ? job.Namespace : undefined,
      /** value `yes` for those with ingress or Traefik tags that are not children */
      ingress: (job: Job) => (job.ParentID === '' && hasIngressService(job) ? 'yes' : undefined),
      /** value `yes` for those that may write to Docker volumes or static host volumes */
      data: (job: Job) => (hasUnlistedVolumes(job) ? 'yes' : undefined),
      /** dispatched jobs, by parent and idempotency token */
      dispatch: (job: Job) =>
        job.DispatchIdempotencyToken === ''
          ? undefined
          : dispatchKey(job.Namespace, job.ParentID, job.DispatchIdempotencyToken),
    },
  },
  jobVersions: { key: (row) => jobVersionKey(row.Job), indexes: {} },
  jobSummaries: { key: ofJob, indexes: {} },
  jobSubmissions: { key: (row) => submissionKey(row.Namespace, row.JobID, row.Version), indexes: {} },
  scalingPolicies: {
    key: (policy: ScalingPolicy) => policy.ID,
    indexes: {
      job: (policy: ScalingPolicy) =>
        jobKey(policy.Target?.['Namespace'] ?? '', policy.Target?.['Job'] ?? ''),
    },
  },
  scalingEvents: { key: ofJob, indexes: {} },
  periodicLaunches: { key: (launch) => jobKey(launch.Namespace, launch.ID), indexes: {} },
  evals: {
    key: (evaluation: Evaluation) => evaluation.ID,
    indexes: {
      job: ofJob,
      created,
      /** blocked and pending ones only */
      open: (evaluation: Evaluation) =>
        evaluation.Status === 'blocked' || evaluation.Status === 'pending' ? evaluation.Status : undefined,
    },
  },
  deployments: {
    key: (deployment: Deployment) => deployment.ID,
    indexes: { job: ofJob, created },
  },
  allocs: {
    key: (alloc: Allocation) => alloc.ID,
    indexes: {
      node: (alloc: AllocOutline) => text(alloc.NodeID),
      job: ofJob,
      eval: (alloc: AllocOutline) => text(alloc.EvalID),
      deployment: (alloc: AllocOutline) => text(alloc.DeploymentID),
      created,
      /** value `yes` for those that take part in an unfinished rolling restart */
      restarting: (alloc: AllocOutline) => (isAllocRestartPending(alloc) ? 'yes' : undefined),
      /** value `yes` for those that were stopped, but whose tasks still run */
      stopping: ({ DesiredStatus, ClientStatus }: AllocOutline) =>
        DesiredStatus !== 'run' && ['running', 'pending'].includes(ClientStatus) ? 'yes' : undefined,
    },
  },
  services: {
    key: (service: ServiceRegistration) => service.ID,
    indexes: {
      name: (service: ServiceRegistration) => serviceKey(service.Namespace, service.ServiceName),
      namespace: (service: ServiceRegistration) => service.Namespace,
      job: ofJob,
      /** value `yes` for those with ingress or Traefik tags */
      ingress: ({ Tags }: ServiceRegistration) => (hasIngressTag(Tags) ? 'yes' : undefined),
      /** sidecars and native instances, by the `namespace/name` of their mesh service */
      mesh: ({ Namespace, Mesh }: ServiceRegistration) => Mesh && `${Namespace}/${Mesh.Service}`,
      alloc: (service: ServiceRegistration) => text(service.AllocID),
      node: (service: ServiceRegistration) => text(service.NodeID),
    },
  },
  clusterMetadata: { key: () => clusterKey, indexes: {} },
  pkiAuthorities: { key: (authority: CaRow) => authority.ID, indexes: {} },
  pkiCertificates: {
    key: (certificate: PkiCertificateRow) => certificate.Serial,
    indexes: {
      holder: (certificate: PkiCertificateRow) => certSubjectKey(certificate.Role, certificate.Holder),
      /** value `yes` for revoked ones */
      revoked: (certificate: PkiCertificateRow) => (certificate.Revoked === zeroTime ? undefined : 'yes'),
    },
  },
  pkiHolders: {
    key: (holder: CertSubjectRow) => holder.ID,
    indexes: {
      /** value `yes` for revoked ones */
      revoked: (holder: CertSubjectRow) => (holder.Revoked === zeroTime ? undefined : 'yes'),
    },
  },
  joinTokens: { key: (token: JoinTokenRow) => token.ID, indexes: {} },
  aclPolicies: {
    key: (policy: ACLPolicy) => policy.Name,
    indexes: {
      /** those attached to a job; the job is '' where all of a namespace are meant */
      job: ({ JobACL }: ACLPolicy) => (JobACL ? jobKey(JobACL.Namespace, JobACL.JobID) : undefined),
    },
  },
  aclRoles: {
    key: (role: ACLRole) => role.ID,
    indexes: { name: (role: ACLRole) => role.Name },
  },
  aclTokens: {
    key: (token: AclTokenRow) => token.AccessorID,
    indexes: {
      secret: (token: AclTokenRow) => token.SecretHash,
      rotated: (token: AclTokenRow) => token.OtherSecrets && 'yes',
      /** value `yes` for those that expire */
      expires: (token: AclTokenRow) => (token.ExpirationTime === null ? undefined : 'yes'),
    },
  },
  aclOneTimeTokens: { key: (token: OneTimeTokenRow) => token.SecretHash, indexes: {} },
  aclSessions: {
    key: (session: SessionRow) => session.SecretHash,
    indexes: { token: (session: SessionRow) => session.AccessorID },
  },
  aclBootstrap: { key: () => aclBootstrapKey, indexes: {} },
  aclAuthMethods: named,
  aclBindingRules: {
    key: (rule: ACLBindingRule) => rule.ID,
    indexes: { method: (rule: ACLBindingRule) => rule.AuthMethod },
  },
  rootKeys: { key: (key: RootKeyRow) => key.KeyID, indexes: {} },
  variables: {
    key: (variable: VariableRow) => variableKey(variable.Namespace, variable.Path),
    indexes: {
      /** value `yes` for locked ones */
      locked: (variable: VariableRow) => (variable.Lock ? 'yes' : undefined),
    },
  },
  leaders: { key: () => leaderKey, indexes: {} },
  gossipRotations: { key: () => gossipRotationKey, indexes: {} },
  replicationSources: { key: () => replicationSourceKey, indexes: {} },
  schema: { key: () => schemaKey, indexes: {} },
  silentNodes: { key: () => silentNodesKey, indexes: {} },
  sentinelPolicies: named,
  hostVolumes: {
    key: (volume: HostVolume) => volume.ID,
    indexes: {
      node: (volume: HostVolume) => text(volume.NodeID),
      namespace: (volume: HostVolume) => text(volume.Namespace),
    },
  },
  volumeClaims: {
    key: (claim: TaskGroupHostVolumeClaim) => claim.ID,
    indexes: { job: ofJob, volume: (claim: TaskGroupHostVolumeClaim) => claim.VolumeID },
  },
  csiVolumes: {
    key: (volume: CsiVolumeRow) => csiVolumeKey(volume.Namespace, volume.ID),
    indexes: {},
  },
  csiClaims: {
    key: (claim: CsiClaimRow) => csiClaimKey(claim),
    indexes: {
      volume: (claim: CsiClaimRow) => csiVolumeKey(claim.Namespace, claim.VolumeID),
      alloc: (claim: CsiClaimRow) => claim.AllocID,
      node: (claim: CsiClaimRow) => claim.NodeID,
    },
  },
  vaultAccessors: {
    key: (token: VaultAccessorRow) => token.Accessor,
    indexes: {
      alloc: (token: VaultAccessorRow) => token.AllocID,
      node: (token: VaultAccessorRow) => token.NodeID,
    },
  },
  ...catalogDefinitions,
  networkSettings: { key: () => networkSettingsKey, indexes: {} },
  apiLimit: { key: () => networkSettingsKey, indexes: {} },
  openPorts: { key: ofJob, indexes: {} },
  networkMembers: {
    key: (row: NetworkMemberRow) => row.ID,
    indexes: {
      key: (row: NetworkMemberRow) => text(row.PublicKey),
      /** value `yes` for relays */
      relay: (row: NetworkMemberRow) => (row.Relay ? 'yes' : undefined),
    },
  },
  networkAddresses: {
    key: (row: NetworkAddressRow) => row.Address,
    indexes: {
      alloc: (row: NetworkAddressRow) => row.AllocID,
      node: (row: NetworkAddressRow) => row.NodeID,
      namespace: (row: NetworkAddressRow) => row.Namespace,
    },
  },
  networkNames: {
    key: networkNameKey,
    indexes: { namespace: (row: NetworkNameRow) => row.Namespace, job: ofJob },
  },
  ingressSettings: { key: () => ingressSettingsKey, indexes: {} },
  ingressHosts: named,
  ingressPorts: { key: ingressPortKey, indexes: { address: (row: IngressPortRow) => row.Address } },
  ingressLastInstances: {
    key: (service: ServiceRegistration) => service.ID,
    indexes: {
      job: ofJob,
      alloc: (service: ServiceRegistration) => service.AllocID,
      mesh: ({ Namespace, Mesh }: ServiceRegistration) => Mesh && `${Namespace}/${Mesh.Service}`,
      node: (service: ServiceRegistration) => service.NodeID,
    },
  },
  ingressSecrets: named,
  appliedObjects: {
    key: appliedObjectKey,
    indexes: { owner: (row: AppliedObjectRow) => row.Owner, object: appliedObjectId },
  },
  deletions: {
    key: deletionKey,
    indexes: {
      name: ({ Kind, Name }: DeletionRow) => `${Kind}/${Name}`,
      /** value `yes` for those of objects whose name can be used again */
      named: ({ Kind }: DeletionRow) => (Kind === 'secret' || Kind === 'cordon' ? undefined : 'yes'),
    },
  },
  backupSettings: { key: () => backupSettingsKey, indexes: {} },
  backupSources: {
    key: (row: BackupSourceRow) => row.ID,
    indexes: { name: (row: BackupSourceRow) => jobKey(row.Namespace, row.Name) },
  },
  backupOperations: { key: (operation: BackupOperation) => operation.ID, indexes: {} },
  operations: {
    key: (row: OperationRow) => row.ID,
    indexes: {
      /** `/<namespace>`, since those of the whole cluster have none */
      namespace: ({ Namespace }: OperationRow) => `/${Namespace}`,
      /** value `yes` for those that have not ended */
      open: (row: OperationRow) => (isOperationOpen(row) ? 'yes' : undefined),
    },
  },
  gitSources: named,
  images: {
    key: (row: ImageRow) => imageKey(row.Namespace, row.ID),
    indexes: { namespace: (row: ImageRow) => row.Namespace },
  },
  imageBlobs: {
    key: (row: ImageBlobRow) => imageKey(row.Namespace, row.Digest),
    indexes: { namespace: (row: ImageBlobRow) => row.Namespace },
  },
  projects: { key: (row) => jobKey(row.Namespace, row.ID), indexes: {} },
  machineContacts: { key: (row) => row.ID, indexes: {} },
  exposures: { key: (row) => row.ID, indexes: {} },
  releaseDrafts: { key: (row) => row.OperationID, indexes: {} },
  notifyTargets: named,
  notifyMessages: { key: notifyMessageKey, indexes: {} },
  ingressCertificates: { key: (row) => row.ID, indexes: {} },
  meshAuthority: { key: () => meshAuthorityKey, indexes: {} },
  meshIntentions: {
    key: (intention: MeshIntention) => intention.ID,
    indexes: {
      destination: (of: MeshIntention) => `${of.DestinationNS}/${of.DestinationName}`,
      namespace: (of: MeshIntention) => of.DestinationNS,
    },
  },
} as const satisfies { readonly [N in TableName]: TableDefinition<TableRows[N]> };

/** The name of a secondary index of a cluster state table. */
export type IndexName<N extends TableName> = keyof (typeof tableDefinitions)[N]['indexes'] & string;

/**
 * Returns the definition of a cluster state table: the functions that compute a row's primary key and secondary index
 * values.
 */
export function definitionOf<N extends TableName>(table: N): TableDefinition<TableRows[N]> {
  return tableDefinitions[table] as unknown as TableDefinition<TableRows[N]>;
}

/** A secondary index with the name of its blocking query watch group. */
interface IndexEntry<R> extends IndexDefinition<R> {
  readonly watchGroup: string;
}

/**
 * Returns `<table>@<index>`, the key under which the blocking queries that watch a secondary index of a state table are
 * counted, so that a commit can skip indexes that nobody watches.
 */
export function watchGroupOf(table: string, index: string): string {
  return `${table}@${index}`;
}

const indexLists: { readonly [table: string]: readonly IndexEntry<never>[] } = Object.fromEntries(
  Object.entries(tableDefinitions).map(([table, { indexes }]) => [
    table,
    Object.entries(indexes).map(([name, valueIn]) => ({
      name,
      valueIn,
      watchGroup: watchGroupOf(table, name),
    })),
  ]),
);

/**
 * Returns the secondary index definitions of a cluster state table. The list is precomputed, since every write iterates
 * over it.
 */
export function indexesOf<N extends TableName>(table: N): readonly IndexEntry<TableRows[N]>[] {
  return indexLists[table] as unknown as readonly IndexEntry<TableRows[N]>[];
}

/** The secondary indexes of the allocations table, which are computed without decoding packed rows. */
export const allocIndexes: readonly IndexDefinition<AllocOutline>[] = Object.entries(
  tableDefinitions.allocs.indexes,
).map(([name, valueIn]) => ({ name, valueIn }));

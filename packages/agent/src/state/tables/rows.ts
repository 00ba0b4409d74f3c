// SPDX-License-Identifier: MPL-2.0
// The state's tables and their row types. Rows are Nomad's API objects where one exists.

import type {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  Allocation,
  AutopilotConfig,
  BackupOperation,
  CatalogCheck,
  CatalogSession,
  Deployment,
  Evaluation,
  Job,
  JobSubmission,
  JobSummary,
  JobVersionTag,
  KvPair,
  MeshIntention,
  Namespace,
  Node,
  NodeCoordinate,
  NodePool,
  OpenPorts,
  PreparedQuery,
  QuotaSpec,
  ScalingEvent,
  ScalingPolicy,
  SchedulerConfiguration,
  SentinelPolicy,
  ServiceRegistration,
  TaskGroupHostVolumeClaim,
} from '@serai/api';
import type { CsiClaimRow, CsiVolumeRow, HostVolumeRow, QuotaUsage } from '#model';
import type { AclBootstrap, AclTokenRow, DeletionRow, OneTimeTokenRow, SessionRow } from './acl-rows.ts';
import type { AppliedObjectRow, GitSourceRow } from './apply-rows.ts';
import type { BackupSettingsRow, BackupSourceRow } from './backup-rows.ts';
import type { CatalogGrantRow, CatalogTokenRow } from './consul-acl-rows.ts';
import type {
  CatalogNodeRow,
  CatalogServiceRow,
  KvTombstoneRow,
  ServiceChecksRow,
  ServiceIndexRow,
  UserEventRow,
} from './consul-rows.ts';
import type { ExposureRow } from './exposure-rows.ts';
import type { ImageBlobRow, ImageRow } from './image-rows.ts';
import type {
  IngressCertificateRow,
  IngressHostRow,
  IngressPortRow,
  IngressSecretRow,
  IngressSettingsRow,
} from './ingress-rows.ts';
import type { MachineContactRow } from './machine-rows.ts';
import type { MeshAuthorityRow } from './mesh-rows.ts';
import type {
  ApiLimitRow,
  NetworkAddressRow,
  NetworkMemberRow,
  NetworkNameRow,
  NetworkSettingsRow,
} from './network-rows.ts';
import type { NotifyMessageRow, NotifyTargetRow } from './notify-rows.ts';
import type { OperationRow } from './operation-rows.ts';
import type { CaRow, CertSubjectRow, ClusterMetadata, JoinTokenRow, PkiCertificateRow } from './pki-rows.ts';
import type { ProjectRow, ReleaseDraftRow } from './project-rows.ts';
import type { SchemaRow } from './schema.ts';
import type { RootKeyRow, VariableRow, VaultAccessorRow } from './secret-rows.ts';

/** A registered version of a job. */
export interface JobVersion {
  /** As registered; never changes again. Allocations refer to it. */
  readonly Job: Job;
  /** Became stable after its registration (its deployment succeeded). */
  readonly Stable: boolean;
  /** name that a user gave it; such a version is kept */
  readonly Tag: JobVersionTag | null;
  /** What a reader of versions gets: `Job` with the current `Stable` and tag. Derived, not stored. */
  readonly view: Job;
}

/** Scaling history of one job, per task group, newest first. */
export interface JobScalingEvents {
  readonly Namespace: string;
  readonly JobID: string;
  readonly ScalingEvents: Readonly<Record<string, readonly ScalingEvent[]>>;
  readonly ModifyIndex: number;
}

/** The next run of a scheduled Compose service. */
export interface NextRun {
  readonly Service: string;
  readonly Cron: string;
  readonly TimeZone: string;
  /** In Unix milliseconds, or null if the schedule has no further time. */
  readonly DueMs: number | null;
  /** Why it has not started although it is due, or ''. */
  readonly Waiting: string;
}

/** Records how far a periodic job's launches have been handled. It exists while the job's schedule is active. */
export interface PeriodicLaunch {
  readonly Namespace: string;
  /** of the periodic job */
  readonly ID: string;
  /** the last launch, or when its schedule was registered; RFC 3339 */
  readonly Launch: string;
  /** Only for the job of a Compose project. */
  readonly NextRuns?: readonly NextRun[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * The cluster state's record of which server is the leader. Each new leader replaces it, which prevents the previous
 * one from committing.
 */
export interface LeaderRow {
  readonly ServerID: string;
  /** `<name>.<region>` */
  readonly Name: string;
  /** `ip:port` of its RPC */
  readonly Address: string;
  /** counts leaderships */
  readonly Term: number;
  /** When the leadership last moved to another server, in Unix milliseconds, oldest first. */
  readonly ChangesMs?: readonly number[];
  /** The index since which every leader has recorded exposure. A leader that doesn't record it drops this field. */
  readonly ExposureIndex?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * The single row that describes the most recent gossip key rotation. The keys themselves are never stored in the state.
 */
export interface GossipRotationRow {
  /** The new key's fingerprint, or '' before the first rotation. */
  readonly KeyID: string;
  readonly OldKeyIDs: readonly string[] | null;
  /** Unix nanoseconds */
  readonly StartTime: number;
  /** Unix nanoseconds, or 0 while the rotation is in progress. */
  readonly DoneTime: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The single row that lists nodes with overdue heartbeats, so that the next leader does not restart their timers. */
interface SilentNodesRow {
  /** By node ID: milliseconds without a heartbeat while there was a leader. */
  readonly Silent: Readonly<Record<string, number>>;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The single row with the region's replication settings, for servers whose configuration lacks them. */
export interface ReplicationSourceRow {
  /** The authoritative region. */
  readonly Region: string;
  /** The replication token, encrypted with a root key. */
  readonly Sealed: string;
  /** The server from whose configuration they were taken. */
  readonly ServerID: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The combined resource usage of the allocations in a quota's namespaces. */
export interface QuotaUsageRow {
  readonly Name: string;
  readonly Use: QuotaUsage;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The row type of each state table, by table name. */
export interface TableRows {
  schema: SchemaRow;
  namespaces: Namespace;
  nodePools: NodePool;
  quotaSpecs: QuotaSpec;
  quotaUsages: QuotaUsageRow;
  schedulerConfig: SchedulerConfiguration;
  autopilotConfig: AutopilotConfig;
  nodes: Node;
  jobs: Job;
  jobVersions: JobVersion;
  jobSummaries: JobSummary;
  jobSubmissions: JobSubmission;
  scalingPolicies: ScalingPolicy;
  scalingEvents: JobScalingEvents;
  periodicLaunches: PeriodicLaunch;
  evals: Evaluation;
  deployments: Deployment;
  allocs: Allocation;
  services: ServiceRegistration;
  clusterMetadata: ClusterMetadata;
  pkiAuthorities: CaRow;
  pkiCertificates: PkiCertificateRow;
  pkiHolders: CertSubjectRow;
  joinTokens: JoinTokenRow;
  aclPolicies: ACLPolicy;
  aclRoles: ACLRole;
  aclTokens: AclTokenRow;
  aclOneTimeTokens: OneTimeTokenRow;
  aclSessions: SessionRow;
  aclBootstrap: AclBootstrap;
  aclAuthMethods: ACLAuthMethod;
  aclBindingRules: ACLBindingRule;
  rootKeys: RootKeyRow;
  variables: VariableRow;
  leaders: LeaderRow;
  gossipRotations: GossipRotationRow;
  silentNodes: SilentNodesRow;
  replicationSources: ReplicationSourceRow;
  sentinelPolicies: SentinelPolicy;
  hostVolumes: HostVolumeRow;
  volumeClaims: TaskGroupHostVolumeClaim;
  csiVolumes: CsiVolumeRow;
  csiClaims: CsiClaimRow;
  vaultAccessors: VaultAccessorRow;
  catalogNodes: CatalogNodeRow;
  catalogServices: CatalogServiceRow;
  catalogChecks: CatalogCheck;
  serviceIndexes: ServiceIndexRow;
  serviceChecks: ServiceChecksRow;
  catalogSessions: CatalogSession;
  kvPairs: KvPair;
  kvTraces: KvTombstoneRow;
  preparedQueries: PreparedQuery;
  nodeCoordinates: NodeCoordinate;
  userEvents: UserEventRow;
  catalogTokens: CatalogTokenRow;
  catalogGrants: CatalogGrantRow;
  meshAuthority: MeshAuthorityRow;
  meshIntentions: MeshIntention;
  networkSettings: NetworkSettingsRow;
  apiLimit: ApiLimitRow;
  openPorts: OpenPorts;
  networkMembers: NetworkMemberRow;
  networkAddresses: NetworkAddressRow;
  networkNames: NetworkNameRow;
  ingressSettings: IngressSettingsRow;
  ingressHosts: IngressHostRow;
  ingressPorts: IngressPortRow;
  ingressLastInstances: ServiceRegistration;
  ingressSecrets: IngressSecretRow;
  ingressCertificates: IngressCertificateRow;
  notifyTargets: NotifyTargetRow;
  notifyMessages: NotifyMessageRow;
  deletions: DeletionRow;
  exposures: ExposureRow;
  machineContacts: MachineContactRow;
  appliedObjects: AppliedObjectRow;
  gitSources: GitSourceRow;
  projects: ProjectRow;
  releaseDrafts: ReleaseDraftRow;
  images: ImageRow;
  imageBlobs: ImageBlobRow;
  backupSettings: BackupSettingsRow;
  backupSources: BackupSourceRow;
  /** Only a migration reads it. */
  backupOperations: BackupOperation;
  operations: OperationRow;
}

/** The name of a state table. */
export type TableName = keyof TableRows;

/** All table names, in load order. Job versions come before the allocations that refer to them. */
export const tableNames = [
  'schema',
  'namespaces',
  'nodePools',
  'quotaSpecs',
  'quotaUsages',
  'schedulerConfig',
  'autopilotConfig',
  'nodes',
  'jobs',
  'jobVersions',
  'jobSummaries',
  'jobSubmissions',
  'scalingPolicies',
  'scalingEvents',
  'periodicLaunches',
  'evals',
  'deployments',
  'allocs',
  'services',
  'clusterMetadata',
  'pkiAuthorities',
  'pkiCertificates',
  'pkiHolders',
  'joinTokens',
  'aclPolicies',
  'aclRoles',
  'aclTokens',
  'aclOneTimeTokens',
  'aclSessions',
  'aclBootstrap',
  'aclAuthMethods',
  'aclBindingRules',
  'rootKeys',
  'variables',
  'leaders',
  'gossipRotations',
  'silentNodes',
  'replicationSources',
  'sentinelPolicies',
  'hostVolumes',
  'volumeClaims',
  'csiVolumes',
  'csiClaims',
  'vaultAccessors',
  'catalogNodes',
  'catalogServices',
  'catalogChecks',
  'serviceIndexes',
  'serviceChecks',
  'catalogSessions',
  'kvPairs',
  'kvTraces',
  'preparedQueries',
  'nodeCoordinates',
  'userEvents',
  'catalogTokens',
  'catalogGrants',
  'meshAuthority',
  'meshIntentions',
  'ingressSettings',
  'ingressHosts',
  'ingressPorts',
  'ingressLastInstances',
  'ingressSecrets',
  'ingressCertificates',
  'notifyTargets',
  'notifyMessages',
  'deletions',
  'appliedObjects',
  'gitSources',
  'backupSettings',
  'backupSources',
  'backupOperations',
  'operations',
  'networkSettings',
  'apiLimit',
  'openPorts',
  'networkMembers',
  'networkAddresses',
  'networkNames',
  'projects',
  'releaseDrafts',
  'exposures',
  'machineContacts',
  'images',
  'imageBlobs',
] as const satisfies readonly TableName[];

/** Whether a string names a state table. */
export function isTableName(name: string): name is TableName {
  return (tableNames as readonly string[]).includes(name);
}

/** Builds the stored version row of a job, with its stability and tag. */
export function jobVersionOf(
  job: Job,
  marks: { readonly stable?: boolean; readonly tag?: JobVersionTag | null } = {},
): JobVersion {
  const { stable = job.Stable, tag = null } = marks;
  const same = stable === job.Stable && tag === (job.VersionTag ?? null);
  const view = same ? job : { ...job, Stable: stable, VersionTag: tag };
  return { Job: job, Stable: stable, Tag: tag, view };
}

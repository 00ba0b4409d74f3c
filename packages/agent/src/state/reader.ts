// SPDX-License-Identifier: MPL-2.0
// Read access to the tables, shared by snapshots and write transactions. Arrays are in ID order. Index results keep
// their identity while their rows are unchanged, so callers may cache by identity, except for allocations: two reads of
// a packed allocation return equal objects, but not always the same one.
//
// A purged job's allocations and deployments stay until garbage collection. Lookups by job leave them out, unless their
// name ends in `IncludingPurged`.

import type {
  Allocation,
  AutopilotConfig,
  Deployment,
  Evaluation,
  HostVolume,
  Job,
  JobSubmission,
  JobSummary,
  Namespace,
  Node,
  NodePool,
  QuotaSpec,
  ScalingPolicy,
  SchedulerConfiguration,
  ServiceCheckState,
  ServiceRegistration,
  TaskGroupHostVolumeClaim,
} from '@serai/api';
import {
  type CsiClaimRow,
  type CsiVolumeRow,
  containerChecksOf,
  deploysJob,
  hasCsiController,
  isAgentSilent,
  isClientTerminal,
  isNomadNode,
  isOfJob,
  noQuotaUsage,
  type QuotaUsage,
  type ReportedChecks,
} from '#model';
import type { NodeAllocSummary } from './allocs/alloc-table.ts';
import type { AllocView } from './allocs/alloc-view.ts';
import { defaultAutopilotConfig, defaultSchedulerConfig } from './defaults.ts';
import { type TableSet, tableOf } from './table-set.ts';
import type { AllocOutline } from './tables/alloc-outline.ts';
import type { IndexName } from './tables/definitions.ts';
import {
  csiVolumeKey,
  dispatchKey,
  jobKey,
  jobPrefix,
  jobVersionKey,
  jobVersionsPrefix,
  numberKey,
  schedulerConfigKey,
  serviceKey,
  submissionKey,
  submissionsPrefix,
} from './tables/keys.ts';
import type { JobScalingEvents, JobVersion, PeriodicLaunch, TableName, TableRows } from './tables/rows.ts';
import { currentSchemaVersion, schemaKey } from './tables/schema.ts';

/** The inclusive start and the direction of a scan over objects of the cluster state, ordered by their create index. */
export interface CreationRange {
  readonly from?: { readonly createIndex: number; readonly id: string };
  /** newest first */
  readonly reverse?: boolean;
}

/**
 * For each table of the cluster state, the commit index (like a Raft index) at which it last changed, or 0 if it never
 * did.
 */
export type TableIndexes = Readonly<Partial<Record<TableName, number>>>;

/**
 * Read access to the cluster state, with typed lookups of jobs, nodes, allocations and other objects. The base class of
 * state snapshots and write transactions.
 */
export abstract class StateReader {
  /** Committed index of a snapshot; index the running batch will get in an operation. */
  abstract readonly index: number;
  /** The raw tables: for the write path and for tests. */
  abstract readonly tables: TableSet;
  abstract readonly tableIndexes: TableIndexes;

  /** The largest index at which one of these tables changed; all tables without arguments. At least 1. */
  tableIndex(...tables: readonly TableName[]): number {
    return Math.max(1, this.lastChange(...tables));
  }

  /** Like `tableIndex`, but 0 if the tables were never written. */
  lastChange(...tables: readonly TableName[]): number {
    const names = tables.length > 0 ? tables : (Object.keys(this.tableIndexes) as TableName[]);
    let index = 0;
    for (const name of names) index = Math.max(index, this.tableIndexes[name] ?? 0);
    return index;
  }

  get<N extends TableName>(table: N, key: string): TableRows[N] | undefined {
    return tableOf(this.tables, table).rows.get(key);
  }

  /** Rows whose primary key starts with the prefix; from this key on (inclusive) when given. */
  *list<N extends TableName>(
    table: N,
    options: { prefix?: string; from?: string } = {},
  ): Generator<TableRows[N]> {
    const { prefix = '', from = '' } = options;
    const { rows } = tableOf(this.tables, table);
    const start = from > prefix ? from : undefined;
    for (const [key, row] of rows.entries(start ?? prefix)) {
      if (!key.startsWith(prefix)) return;
      yield row;
    }
  }

  /** Rows with this value in the index, in key order. */
  byIndex<N extends TableName>(table: N, index: IndexName<N>, value: string): readonly TableRows[N][] {
    return tableOf(this.tables, table).inIndex(index, value);
  }

  /** Like `byIndex`, but lazy and unordered, for readers that stop early. */
  eachByIndex<N extends TableName>(table: N, index: IndexName<N>, value: string): Iterable<TableRows[N]> {
    return tableOf(this.tables, table).eachInIndex(index, value);
  }

  count(table: TableName): number {
    return this.tables[table].rows.size;
  }

  countByIndex<N extends TableName>(table: N, index: IndexName<N>, value: string): number {
    return this.tables[table].countInIndex(index, value);
  }

  // nodes

  node(id: string): Node | undefined {
    return this.get('nodes', id);
  }
  nodes(prefix = ''): Iterable<Node> {
    return prefix === '' ? this.tables.nodes.rows.values() : this.list('nodes', { prefix });
  }
  nodesInPool(pool: string): readonly Node[] {
    return this.byIndex('nodes', 'pool', pool);
  }
  nodeBySecret(secretId: string): Node | undefined {
    return secretId === '' ? undefined : this.byIndex('nodes', 'secret', secretId)[0];
  }

  // jobs

  job(namespace: string, id: string): Job | undefined {
    return this.get('jobs', jobKey(namespace, id));
  }
  /** Lists jobs by namespace and ID. Without a namespace, it lists all and applies the prefix to the ID. */
  *jobs(
    options: { namespace?: string; prefix?: string; from?: { namespace: string; id: string } } = {},
  ): Generator<Job> {
    const { namespace, prefix = '' } = options;
    const from = options.from ? { from: jobKey(options.from.namespace, options.from.id) } : {};
    if (namespace !== undefined) {
      yield* this.list('jobs', { prefix: jobPrefix(namespace, prefix), ...from });
      return;
    }
    for (const job of this.list('jobs', from)) if (job.ID.startsWith(prefix)) yield job;
  }
  jobsByParent(namespace: string, parentId: string): readonly Job[] {
    return this.byIndex('jobs', 'parent', jobKey(namespace, parentId));
  }
  /** Returns the enabled periodic jobs and the projects with scheduled services, including stopped ones. */
  periodicJobs(): readonly Job[] {
    return this.byIndex('jobs', 'periodic', 'yes');
  }
  periodicLaunch(namespace: string, id: string): PeriodicLaunch | undefined {
    return this.get('periodicLaunches', jobKey(namespace, id));
  }
  /** The job that was dispatched from this one under the given idempotency token. */
  dispatchedJob(namespace: string, parentId: string, token: string): Job | undefined {
    return token === ''
      ? undefined
      : this.byIndex('jobs', 'dispatch', dispatchKey(namespace, parentId, token))[0];
  }
  jobsInPool(pool: string): readonly Job[] {
    return this.byIndex('jobs', 'pool', pool);
  }
  /** A version of the registered job; undefined when the job is purged. */
  jobVersion(namespace: string, id: string, version: number): Job | undefined {
    const job = this.job(namespace, id);
    if (!job || job.Version === version) return job;
    const key = jobVersionKey({
      Namespace: namespace,
      ID: id,
      CreateIndex: job.CreateIndex,
      Version: version,
    });
    return this.get('jobVersions', key)?.view;
  }
  /** Versions of the registered job, newest first; none when the job is purged. */
  jobVersions(namespace: string, id: string): Job[] {
    const job = this.job(namespace, id);
    if (!job) return [];
    const prefix = jobVersionsPrefix(namespace, id, job.CreateIndex);
    const versions = [...this.list('jobVersions', { prefix })].map((row) => row.view);
    return versions.reverse().map((version) => (version.Version === job.Version ? job : version));
  }
  /** Rows of every incarnation of a job that is registered or still referred to. */
  jobVersionRows(namespace: string, id: string): JobVersion[] {
    return [...this.list('jobVersions', { prefix: jobVersionsPrefix(namespace, id) })];
  }
  jobSummary(namespace: string, id: string): JobSummary | undefined {
    return this.get('jobSummaries', jobKey(namespace, id));
  }
  jobSubmission(namespace: string, id: string, version: number): JobSubmission | undefined {
    return this.get('jobSubmissions', submissionKey(namespace, id, version));
  }
  jobSubmissions(namespace: string, id: string): JobSubmission[] {
    return [...this.list('jobSubmissions', { prefix: submissionsPrefix(namespace, id) })];
  }

  // evaluations

  evaluation(id: string): Evaluation | undefined {
    return this.get('evals', id);
  }
  evalsByPrefix(prefix: string, from = ''): Iterable<Evaluation> {
    return this.list('evals', { prefix, from });
  }
  evalsByJob(namespace: string, jobId: string): readonly Evaluation[] {
    return this.byIndex('evals', 'job', jobKey(namespace, jobId));
  }
  openEvals(status: 'blocked' | 'pending'): readonly Evaluation[] {
    return this.byIndex('evals', 'open', status);
  }
  /** By (CreateIndex, ID). */
  evalsByCreation(range: CreationRange = {}): Iterable<Evaluation> {
    return this.#byCreation('evals', range);
  }

  // allocations

  alloc(id: string): Allocation | undefined {
    return this.tables.allocs.get(id);
  }
  /** The allocations table with only the fields that can be read without decoding rows, for scans. */
  get allocOutlines(): AllocView<AllocOutline> {
    return this.tables.allocs.outlines;
  }
  *allocOutlinesByPrefix(prefix: string): Generator<AllocOutline> {
    for (const [id, outline] of this.allocOutlines.entries(prefix)) {
      if (!id.startsWith(prefix)) return;
      yield outline;
    }
  }
  allocOutlinesIncludingPurged(namespace: string, jobId: string): Generator<AllocOutline> {
    return this.allocOutlines.eachInIndex('job', jobKey(namespace, jobId));
  }
  allocsByNode(nodeId: string): readonly Allocation[] {
    return this.byIndex('allocs', 'node', nodeId);
  }
  heldPorts(address: string): readonly TableRows['ingressPorts'][] {
    return this.byIndex('ingressPorts', 'address', address);
  }
  reportedChecks({ ID, NodeID }: Allocation): ReportedChecks {
    const services = this.servicesByAlloc(ID).toSorted((a, b) => (a.ID < b.ID ? -1 : 1));
    const node = this.node(NodeID);
    const byService =
      services.length > 0
        ? services.map((service) => this.get('serviceChecks', service.ID)?.Checks ?? [])
        : this.checksOfAlloc(ID).map(({ check }) => [check]);
    const isComplete = !isNomadNode(node);
    return { byService, isComplete, isStale: isAgentSilent(node) };
  }
  /** Returns an allocation's health checks with their services. Without a service, a container's goes by its task. */
  checksOfAlloc(allocId: string): readonly { readonly service: string; readonly check: ServiceCheckState }[] {
    const services = this.servicesByAlloc(allocId);
    const alloc = services.length === 0 ? this.alloc(allocId) : undefined;
    if (alloc?.ClientStatus === 'running' && alloc.DesiredStatus === 'run')
      return containerChecksOf(alloc).map((check) => ({ service: check.ID, check }));
    return services.flatMap(({ ID, ServiceName: service }) =>
      (this.get('serviceChecks', ID)?.Checks ?? []).map((check) => ({ service, check })),
    );
  }
  nodeAllocs(nodeId: string): NodeAllocSummary {
    return this.tables.allocs.onNode(nodeId);
  }
  /** Allocations of the registered job; none when the job is purged. */
  allocsByJob(namespace: string, jobId: string): readonly Allocation[] {
    const job = this.job(namespace, jobId);
    return job ? this.allocsIncludingPurged(namespace, jobId).filter((alloc) => isOfJob(alloc, job)) : [];
  }
  /**
   * Allocations with this job ID whose tasks have yet to exit. Those of a purged job count, because they serve and use
   * their ports and volumes until the scheduler stops or updates them.
   */
  activeAllocsIncludingPurged(namespace: string, jobId: string): readonly Allocation[] {
    return this.allocsIncludingPurged(namespace, jobId).filter((alloc) => !isClientTerminal(alloc));
  }
  /** All allocations with this job ID. `test/arch/job-identity.test.ts` lists who needs them, and why. */
  allocsIncludingPurged(namespace: string, jobId: string): readonly Allocation[] {
    return this.byIndex('allocs', 'job', jobKey(namespace, jobId));
  }
  /** The current version of an allocation's job; undefined if that job was purged. */
  jobOfAlloc(alloc: AllocOutline): Job | undefined {
    const job = this.job(alloc.Namespace, alloc.JobID);
    return job && isOfJob(alloc, job) ? job : undefined;
  }
  allocsByEval(evalId: string): readonly Allocation[] {
    return this.byIndex('allocs', 'eval', evalId);
  }
  allocsByDeployment(deploymentId: string): readonly Allocation[] {
    return this.byIndex('allocs', 'deployment', deploymentId);
  }
  /** By (CreateIndex, ID). */
  allocsByCreation(range: CreationRange = {}): Iterable<Allocation> {
    return this.#byCreation('allocs', range);
  }

  // deployments

  deployment(id: string): Deployment | undefined {
    return this.get('deployments', id);
  }
  deploymentsByPrefix(prefix: string, from = ''): Iterable<Deployment> {
    return this.list('deployments', { prefix, from });
  }
  /** Deployments of the registered job, newest first; none when the job is purged. */
  deploymentsByJob(namespace: string, jobId: string): readonly Deployment[] {
    const job = this.job(namespace, jobId);
    return job ? this.deploymentsIncludingPurged(namespace, jobId).filter((it) => deploysJob(it, job)) : [];
  }
  latestDeployment(namespace: string, jobId: string): Deployment | undefined {
    return this.deploymentsByJob(namespace, jobId)[0];
  }
  /** All deployments with this job ID, newest first. */
  deploymentsIncludingPurged(namespace: string, jobId: string): readonly Deployment[] {
    return this.byIndex('deployments', 'job', jobKey(namespace, jobId))
      .toSorted((a, b) => a.CreateIndex - b.CreateIndex)
      .reverse();
  }
  /** By (CreateIndex, ID). */
  deploymentsByCreation(range: CreationRange = {}): Iterable<Deployment> {
    return this.#byCreation('deployments', range);
  }

  // services

  serviceRegistration(id: string): ServiceRegistration | undefined {
    return this.get('services', id);
  }
  services(): Iterable<ServiceRegistration> {
    return this.tables.services.rows.values();
  }
  servicesInNamespace(namespace: string): readonly ServiceRegistration[] {
    return this.byIndex('services', 'namespace', namespace);
  }
  servicesByName(namespace: string, name: string): readonly ServiceRegistration[] {
    return this.byIndex('services', 'name', serviceKey(namespace, name));
  }
  servicesByJob(namespace: string, jobId: string): readonly ServiceRegistration[] {
    return this.byIndex('services', 'job', jobKey(namespace, jobId));
  }
  servicesByAlloc(allocId: string): readonly ServiceRegistration[] {
    return this.byIndex('services', 'alloc', allocId);
  }
  servicesByNode(nodeId: string): readonly ServiceRegistration[] {
    return this.byIndex('services', 'node', nodeId);
  }

  // volumes

  hostVolume(id: string): HostVolume | undefined {
    return this.get('hostVolumes', id);
  }
  hostVolumesOf(namespace: string): readonly HostVolume[] {
    return this.byIndex('hostVolumes', 'namespace', namespace);
  }
  /** Returns the backup records of a namespace's volumes with this name, on any node. */
  volumeRecords(namespace: string, name: string): readonly TableRows['backupSources'][] {
    return this.byIndex('backupSources', 'name', jobKey(namespace, name));
  }
  csiVolume(namespace: string, id: string): CsiVolumeRow | undefined {
    return this.get('csiVolumes', csiVolumeKey(namespace, id));
  }
  /** Returns a volume's claims, including reserved ones. */
  csiClaims(namespace: string, volumeId: string): readonly CsiClaimRow[] {
    return this.byIndex('csiClaims', 'volume', csiVolumeKey(namespace, volumeId));
  }
  hasCsiController(pluginId: string): boolean {
    for (const node of this.eachByIndex('nodes', 'csi', 'yes'))
      if (hasCsiController(node, pluginId)) return true;
    return false;
  }
  volumeClaims(namespace: string, jobId: string): readonly TaskGroupHostVolumeClaim[] {
    return this.byIndex('volumeClaims', 'job', jobKey(namespace, jobId));
  }

  // configuration and scaling

  nodePool(name: string): NodePool | undefined {
    return this.get('nodePools', name);
  }
  nodePools(prefix = ''): Iterable<NodePool> {
    return this.list('nodePools', { prefix });
  }
  /** Returns a namespace's quota and the combined usage of all its namespaces. */
  quotaOf(namespace: string): { readonly spec: QuotaSpec; readonly use: QuotaUsage } | undefined {
    const name = this.namespace(namespace)?.Quota ?? '';
    const spec = name === '' ? undefined : this.get('quotaSpecs', name);
    return spec && { spec, use: this.get('quotaUsages', name)?.Use ?? noQuotaUsage };
  }
  namespace(name: string): Namespace | undefined {
    return this.get('namespaces', name);
  }
  namespaces(prefix = ''): Iterable<Namespace> {
    return this.list('namespaces', { prefix });
  }
  schedulerConfig(): SchedulerConfiguration {
    return this.get('schedulerConfig', schedulerConfigKey) ?? defaultSchedulerConfig;
  }
  /** Whether all servers run this release, so that none would drop a field that it has added to a row. */
  hasCurrentSchema(): boolean {
    return this.get('schema', schemaKey)?.Version === currentSchemaVersion;
  }
  autopilotConfig(): AutopilotConfig {
    return this.get('autopilotConfig', schedulerConfigKey) ?? defaultAutopilotConfig;
  }
  scalingPolicy(id: string): ScalingPolicy | undefined {
    return this.get('scalingPolicies', id);
  }
  scalingPolicies(prefix = ''): Iterable<ScalingPolicy> {
    return this.list('scalingPolicies', { prefix });
  }
  scalingPoliciesByJob(namespace: string, jobId: string): readonly ScalingPolicy[] {
    return this.byIndex('scalingPolicies', 'job', jobKey(namespace, jobId));
  }
  scalingEvents(namespace: string, jobId: string): JobScalingEvents | undefined {
    return this.get('scalingEvents', jobKey(namespace, jobId));
  }

  #byCreation<N extends 'evals' | 'allocs' | 'deployments'>(
    table: N,
    { from, reverse = false }: CreationRange,
  ): Iterable<TableRows[N]> {
    const first = from && { value: numberKey(from.createIndex), key: from.id };
    return tableOf(this.tables, table).alongIndex('created', { from: first, reverse });
  }
}

// SPDX-License-Identifier: MPL-2.0
// Finds everything that needs an operator's attention, regardless of who asks.

import type { Job, Node, Requirement } from '@serai/api';
import { activeCa, findCertSubject, jobKey, lastLeader, replicationSource, type StateSnapshot } from '#state';
import { ingressRouteHealth } from '../../ingress/route-health.ts';
import { ingressRoutes } from '../../ingress/routes.ts';
import { unfinishedCaRotation, unfinishedLockouts } from '../../keyring/unfinished-lockouts.ts';
import { hasRelyingParties } from '../../keyring/withdrawal.ts';
import { serviceHealthTables } from '../../services/service-instances.ts';
import type { OverviewContext } from '../context.ts';
import { PerJobCache } from '../per-job-cache.ts';
import { jobsWithFailures, requestFailures } from '../status/requests.ts';
import { jobView } from '../status/service.ts';
import { serviceReports } from '../status/status.ts';
import { silentNodes, unreachableNodes } from '../status/unreachable.ts';
import { backupIssues } from './backups.ts';
import { closedRouteIssues } from './closed-routes.ts';
import { ConcentrationFinder } from './concentration.ts';
import { denialIssues } from './denials.ts';
import { certificateIssues, tokenIssues } from './expiry.ts';
import { gitSourceIssues } from './git-sources.ts';
import { imageIssues } from './images.ts';
import { ingressHostIssues, ingressNodeIssues, suppliedCertificateIssues } from './ingress.ts';
import { type DetailSource, type Issue, isIssueActive, isSuppressed } from './issue.ts';
import { evaluationIssue, jobIssues } from './jobs.ts';
import { heldVolumes } from './machines.ts';
import { brokenLinkIssues, silentNodeIssue } from './nodes.ts';
import { operationIssues, unfinishedIssue } from './operations.ts';
import { PlacementExplainer } from './placement-explainer.ts';
import { type QueuedJob, queuedJob, queueIssues } from './queues.ts';
import { hangingRunIssues, scheduleIssues } from './schedules.ts';
import { leaderChangeIssues, replicationIssues, serverIssues, unreplicatingServerIssues } from './servers.ts';
import { requestIssues, withServiceLimit } from './services.ts';
import { notServingIssues, type RunningGroup, runningGroups, unreachableGroupIssues } from './serving.ts';
import { sharedWriteIssues } from './shared-writes.ts';
import { taskAddressIssues } from './task-addresses.ts';
import { ingressOutageIssues, unservedNameIssues, unservedRouteIssues } from './unserved.ts';

/** The tables that decide which instances get traffic. */
const backendTables = [
  ...serviceHealthTables,
  'ingressLastInstances',
  'allocs',
  'jobs',
  'deployments',
] as const;

/** A kind of object, other than jobs, whose problems a caller sees with one permission. */
export interface Category {
  readonly name: string;
  /** The permission needed to list these objects. */
  readonly needs: Requirement;
  readonly issues: (state: StateSnapshot) => readonly Issue[];
}

type FindNodeIssues = (nodes: Iterable<Node>, find?: (node: Node) => Issue[]) => readonly Issue[];

/** What follows from a job's own rows. */
interface JobFindings {
  readonly issues: readonly Issue[];
  readonly running: readonly RunningGroup[];
  readonly queued?: QueuedJob | undefined;
}

/** Finds the cluster's problems for the attention list and for notifications. Most are cached until their tables change. */
export class IssueSources {
  readonly categories: readonly Category[];
  /** The problems of the ingress's host names. Those of a published host have a namespace. */
  readonly ofHosts: Category['issues'];
  /** The pushed images that have missing layers. */
  readonly ofImages: Category['issues'];
  /** The problems of backups. Those of a volume have a namespace. */
  readonly ofBackups = cachedByTables(
    backupIssues,
    'operations',
    'backupSettings',
    'backupSources',
    'nodes',
    'hostVolumes',
    'allocs',
    'variables',
  );
  /** The problems of operations. Those of the whole cluster have no namespace. */
  readonly ofOperations = cachedByTables(operationIssues, 'operations');
  readonly #ofSchedules = cachedByTables(scheduleIssues, 'jobs', 'allocs', 'periodicLaunches');
  readonly #ofNames = cachedByTables(
    unservedNameIssues,
    ...backendTables,
    'networkNames',
    'networkAddresses',
  );
  readonly #context: OverviewContext;
  readonly #jobs: PerJobCache<JobFindings>;
  readonly #concentration: ConcentrationFinder;
  readonly #placements: PlacementExplainer;

  constructor(context: OverviewContext, nodeIssues: FindNodeIssues) {
    this.#context = context;
    this.#jobs = new PerJobCache(findingsOf, context);
    this.#concentration = new ConcentrationFinder(context);
    this.#placements = new PlacementExplainer(context);
    this.categories = otherParts(context, nodeIssues);
    this.ofImages = (state) => imageIssues(state, context.images.missing);
    const tables = ['ingressHosts', 'ingressSettings', 'jobs', 'variables'] as const;
    const ofCertificates = cachedByTables(
      (state) => ingressHostIssues(state, context.clock.nowMs()),
      'ingressCertificates',
      ...tables,
    );
    const routesOf = cachedByTables(
      (state) => ingressRoutes(state),
      ...serviceHealthTables,
      'ingressLastInstances',
      ...tables,
    );
    const ofRoutes = cachedByTables(
      (state) => unservedRouteIssues(state, routesOf(state)),
      ...backendTables,
      ...tables,
    );
    this.ofHosts = (state) => [
      ...ofCertificates(state),
      ...ofRoutes(state),
      ...ingressOutageIssues(state, routesOf(state), unreachableNodes(context, state)),
      ...(context.isLeader() ? taskAddressIssues(state, context.taskAddresses, routesOf(state)) : []),
      ...closedRouteIssues(state, ingressRouteHealth(context, state, routesOf(state))),
    ];
  }

  /** Examines changed jobs without blocking the event loop. Call it before reading their issues. */
  async catchUp(): Promise<void> {
    await this.#jobs.catchUp();
    await this.#concentration.refresh([...this.#jobs.all()].flatMap(({ running }) => running));
  }

  ofJobs(state: StateSnapshot): readonly Issue[] {
    const found = [...this.#jobs.all()];
    const groups = found.flatMap(({ running }) => running);
    // Their allocations count as running until the scheduler has replaced them.
    const unreachable = unreachableNodes(this.#context, state);
    const nowMs = this.#context.clock.nowMs();
    const causes = [
      ...found.flatMap(({ issues }) => withServiceLimit(issues, nowMs)),
      ...queueIssues(
        state,
        found.flatMap(({ queued }) => queued ?? []),
      ),
      ...unreachableGroupIssues(state, groups, unreachable),
    ];
    const jobOf = ({ namespace = '', id }: Issue): string => jobKey(namespace, id);
    const active = Map.groupBy(
      causes.filter((issue) => isIssueActive(issue, nowMs)),
      jobOf,
    );
    const failures = requestFailures(this.#context, state);
    const ofRequests = [...jobsWithFailures(state, failures)].flatMap((job) =>
      requestIssues(jobView(state, job), failures),
    );
    const others = [
      ...this.#ofSchedules(state),
      ...ofRequests,
      ...this.#ofNames(state),
      ...this.#concentration.issues(state, groups),
      ...sharedWriteIssues(groups),
      ...denialIssues(state, this.#context.denialReports.list(state)),
    ];
    return [...causes, ...others.filter((issue) => !isSuppressed(issue, active.get(jobOf(issue)) ?? []))];
  }

  all(state: StateSnapshot): readonly Issue[] {
    return [
      ...this.ofJobs(state),
      ...this.ofHosts(state),
      ...this.ofBackups(state),
      ...this.ofOperations(state),
      ...gitSourceIssues(state),
      ...this.ofImages(state),
      ...this.categories.flatMap(({ issues }) => issues(state)),
    ];
  }

  /** `showsNodes` is whether the reader may see node names, and `showsNamespace` whether it may see those volumes. */
  details(
    state: StateSnapshot,
    showsNodes: boolean,
    showsNamespace: (namespace: string) => boolean,
  ): DetailSource {
    return { ...this.#placements.of(state, showsNodes), volumesOn: heldVolumes(state, showsNamespace) };
  }
}

/** Returns undefined for a job that has stopped or finished well, so that nothing is cached for it. */
function findingsOf(state: StateSnapshot, job: Job): JobFindings | undefined {
  if (job.Stop) {
    // Its tasks keep running until an evaluation succeeds.
    const issue = evaluationIssue({ state, job });
    return issue && { issues: [issue], running: [] };
  }
  const view = jobView(state, job);
  const running = runningGroups(view);
  const reports = serviceReports(view);
  const named = jobIssues(state, job, view, reports);
  const issues = [...named, ...notServingIssues(job, reports, named), ...hangingRunIssues(state, job)];
  if (issues.length + running.length === 0) return undefined;
  const queued = queuedJob(view, issues);
  return { issues: issues.filter((issue) => issue !== queued?.issue), running, queued };
}

function otherParts(context: OverviewContext, nodeIssues: FindNodeIssues): readonly Category[] {
  const ofNodes = cachedByTables((state) => nodeIssues(state.nodes()), 'nodes');
  const { serverId, name, region, acl } = context.options;
  const self = { id: serverId, name };
  return [
    {
      name: 'nodes',
      needs: 'node:read',
      issues: (state) => {
        const silent = silentNodes(context, state);
        const nodes = [...silent.keys()].flatMap((id) => state.node(id) ?? []);
        return [
          ...ofNodes(state),
          ...nodeIssues(nodes, (node) => [silentNodeIssue(node, silent.get(node.ID) ?? 0)]),
          ...nodeIssues(state.nodes(), (node) => brokenLinkIssues(state, node, silent)),
          ...ingressNodeIssues(state, context.ingressNodes),
        ];
      },
    },
    {
      name: 'certificates',
      needs: 'operator:read',
      issues: cachedByTables(
        (state) => [
          ...certificateIssues(state),
          ...suppliedCertificateIssues(state),
          ...unfinishedCaRotation(state).map(unfinishedIssue),
        ],
        'pkiAuthorities',
        'pkiHolders',
        'pkiCertificates',
        'ingressCertificates',
      ),
    },
    { name: 'tokens', needs: 'management', issues: accessIssues(context) },
    {
      name: 'servers',
      needs: 'agent:read',
      issues: (state) => [
        ...regionServerIssues(context, state),
        ...replicationIssues(self, context.aclReplication.failure),
        // Once the settings are stored, every server uses them.
        ...(replicationSource(state)
          ? []
          : unreplicatingServerIssues(region, [
              { ...self, authoritativeRegion: acl.authoritativeRegion || region },
              ...context.servers.members,
            ])),
      ],
    },
  ];
}

function accessIssues(context: OverviewContext): Category['issues'] {
  const ofTokens = cachedByTables(tokenIssues, 'aclTokens');
  const ofLockouts = cachedByTables(
    (state) => unfinishedLockouts(state, hasRelyingParties(context)).map(unfinishedIssue),
    'operations',
    'pkiHolders',
    'deletions',
    'namespaces',
    'rootKeys',
  );
  return (state) => [...ofTokens(state), ...ofLockouts(state)];
}

/** Returns the problems of the region's servers, which are known even while nothing can be written. */
export function regionServerIssues(
  { options, serverReports, stateMembers }: OverviewContext,
  state: StateSnapshot,
): readonly Issue[] {
  const reports = serverReports.all;
  const issues = serverIssues({
    region: options.region,
    runsEtcd: stateMembers !== undefined,
    reports,
    noQuorumSinceMs: serverReports.noQuorumSinceMs,
    isRevoked: (id) => Date.parse(findCertSubject(state, 'server', id)?.Revoked ?? '') > 0,
  });
  const newRootMs = Date.parse(activeCa(state, 'root')?.Created ?? '');
  return [...issues, ...leaderChangeIssues(lastLeader(state)?.ChangesMs ?? [], reports.length, newRootMs)];
}

function cachedByTables<Found>(
  find: (state: StateSnapshot) => readonly Found[],
  ...of: readonly (keyof StateSnapshot['tables'])[]
): (state: StateSnapshot) => readonly Found[] {
  let known: { readonly tables: readonly unknown[]; readonly found: readonly Found[] } | undefined;
  return (state) => {
    const now = of.map((name) => state.tables[name]);
    if (!known?.tables.every((table, at) => table === now[at])) known = { tables: now, found: find(state) };
    return known.found;
  };
}

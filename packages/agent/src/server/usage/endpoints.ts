// SPDX-License-Identifier: MPL-2.0
// Usage.*: usage histories and rankings. Servers store none of it; each request goes to the nodes concerned.

import {
  ClientUsage_Read,
  make,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Usage_Allocation,
  Usage_Job,
  Usage_Node,
  Usage_TopNodes,
  Usage_TopWorkloads,
  type UsageHistory,
  UsageRow,
} from '@serai/api';
import { AppError } from '#base';
import { isSameJob } from '#model';
import type { AllocOutline, StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type AskNodesContext, askNodes } from '../cluster/ask-nodes.ts';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import {
  addUsage,
  mergeGroupPoints,
  mergeUsagePoints,
  parseUsageRange,
  suggestTaskSizes,
  usageOrder,
} from './merge.ts';

/** Maximum number of rows in a list that is sorted by usage. */
const maxUsageRows = 1_000;
/**
 * Maximum number of nodes without a known allocation of a job that are also queried for its usage history. They may have
 * run allocations that were garbage collected since.
 */
const maxFormerUsageNodes = 32;

/** The nodes that a usage history comes from. Only those in `expected` count as missing if they don't respond. */
interface HistorySources {
  readonly queries: NodeUsageQueries;
  readonly expected: readonly string[];
  /** Returns the fields that only a job's history has. */
  readonly details?: (
    reports: ReadonlyMap<string, NodeUsageReport>,
    period: UsageHistory,
  ) => Partial<UsageHistory>;
}

/** The nodes that a usage ranking comes from, and how their rows become the ranking's rows. */
interface RankingSources {
  readonly queries: NodeUsageQueries;
  readonly identify: (
    row: UsageRow,
    nodeId: string,
  ) => Pick<UsageRow, 'ID' | 'Name' | 'Namespace'> | undefined;
  /** The nodes that are only asked for the restarts of finished allocations, and don't count as missing. */
  readonly former?: readonly string[];
  /** Whether the restarts of a job's finished allocations count. */
  readonly countsEnded?: (job: NonNullable<NodeUsageReport['Ended']>[number]) => boolean;
}

type Sources<A, S> = (state: StateReader, args: A, guard: AccessGuard) => S;
type HistoryRequest = RequestOf<typeof Usage_Job>;
type RankingRequest = RequestOf<typeof Usage_TopNodes>;

/** Returns the RPC endpoints for the usage history of allocations, jobs and nodes, and for lists sorted by usage. */
export function usageEndpoints(context: AskNodesContext): readonly Endpoint[] {
  return [
    historyEndpoint(context, Usage_Allocation, (state, { ID }, guard) => {
      const alloc = guard.ifVisible(state.alloc(ID));
      if (!alloc) throw new AppError('not-found', 'alloc not found');
      return {
        queries: new Map([[alloc.NodeID, { Subject: 'allocation', AllocIDs: [ID] }]]),
        expected: [alloc.NodeID],
      };
    }),
    historyEndpoint(context, Usage_Node, (state, { ID }) => {
      if (!state.node(ID)) throw new AppError('not-found', 'node not found');
      return { queries: new Map([[ID, { Subject: 'node' }]]), expected: [ID] };
    }),
    historyEndpoint(context, Usage_Job, jobSources),
    rankingEndpoint(context, Usage_TopWorkloads, workloadSources),
    rankingEndpoint(context, Usage_TopNodes, (state) => {
      const ready = [...state.nodes()].filter(({ Status }) => Status !== 'down');
      return {
        queries: new Map(ready.map(({ ID }) => [ID, { Subject: 'host' }])),
        identify: (_, ID) => ({ ID, Name: state.node(ID)?.Name ?? '', Namespace: '' }),
      };
    }),
  ];
}

const isRunning = ({ ClientStatus }: AllocOutline): boolean => ClientStatus === 'running';

function jobSources(state: StateReader, args: HistoryRequest): HistorySources {
  const job = state.job(namespaceOf(args), args.ID);
  if (!job) throw new AppError('not-found', 'job not found');
  const { Groups } = args;
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  const byNode = Map.groupBy(allocs, ({ NodeID }) => NodeID);
  const ingressNodes = (Groups ? state.byIndex('nodes', 'ingress', 'yes') : []).flatMap((node) =>
    ingressNodeDenial(state, node) ? [] : node.ID,
  );
  const expected = new Set([...[...byNode.keys()].filter((id) => state.node(id)), ...ingressNodes]);
  const others = Iterator.from(state.nodes())
    .filter(({ ID, Status }) => Status === 'ready' && !expected.has(ID))
    .take(maxFormerUsageNodes);
  const query = { Subject: 'job', Namespace: job.Namespace, JobID: job.ID, JobCreateIndex: job.CreateIndex };
  const queries = [...expected, ...others.map(({ ID }) => ID)].map(
    (id) => [id, { ...query, Groups, AllocIDs: (byNode.get(id) ?? []).map(({ ID }) => ID) }] as const,
  );
  // The ingress knows a job only by name, so earlier requests were for a purged job.
  const first = state.jobVersions(job.Namespace, job.ID).find(({ Version }) => Version === 0);
  const details: HistorySources['details'] = (reports, period) => {
    const all = [...reports.values()];
    const instances = all.flatMap(({ Tasks }) => Tasks ?? []);
    const memory = all.flatMap(({ Memory }) => Memory ?? []);
    const traffic = ingressNodes
      .flatMap((id) => reports.get(id)?.Traffic ?? [])
      .filter(({ Time }) => Time + period.StepSeconds > (first?.SubmitTime ?? 0) / 1e9);
    return {
      Tasks: suggestTaskSizes(job, instances, allocs),
      ...(Groups && mergeGroupPoints(job, period, { memory, traffic })),
    };
  };
  return { queries: new Map(queries), expected: [...expected], details };
}

function workloadSources(
  state: StateReader,
  { By, ViaNodeID }: RankingRequest,
  guard: AccessGuard,
): RankingSources {
  const isVisible = guard.listFilter();
  const candidates =
    ViaNodeID === '' ? state.allocOutlines.each() : state.allocOutlines.inIndex('node', ViaNodeID);
  // A task that waits for its restart is pending, and its restarts are of interest.
  const isListed = (alloc: AllocOutline): boolean =>
    isVisible(alloc) && (isRunning(alloc) || alloc.ClientStatus === 'pending');
  const listed = Iterator.from(candidates)
    .filter(isListed)
    .map(({ ID, NodeID }) => ({ ID, NodeID }));
  const byNode = Map.groupBy(listed, ({ NodeID }) => NodeID);
  const former = Iterator.from(By === 'job' ? state.nodes() : [])
    .filter(({ ID, Status }) => Status === 'ready' && !byNode.has(ID) && [ID, ''].includes(ViaNodeID))
    .take(maxFormerUsageNodes)
    .map(({ ID }) => ID)
    .toArray();
  return {
    queries: new Map(
      [...byNode.keys(), ...former].map((id) => [
        id,
        { Subject: 'allocations', AllocIDs: byNode.get(id)?.map(({ ID }) => ID) ?? [] },
      ]),
    ),
    former,
    countsEnded: (ended) => {
      const job = By === 'job' ? state.job(ended.Namespace, ended.JobID) : undefined;
      return job !== undefined && !job.Stop && isSameJob(job, ended) && isVisible(job);
    },
    identify: ({ ID }, nodeId) => {
      // A node can report only its own allocations.
      const alloc = state.alloc(ID);
      if (alloc?.NodeID !== nodeId || !isListed(alloc)) return undefined;
      const { Namespace, JobID, Name } = alloc;
      return By === 'job' ? { ID: JobID, Name: JobID, Namespace } : { ID, Name, Namespace };
    },
  };
}

/** Returns the report of the one node that another server asked for. */
function reportOf(reports: ReadonlyMap<string, NodeUsageReport>, nodeId: string): NodeUsageReport {
  const report = reports.get(nodeId);
  if (!report) throw new AppError('not-found', 'No path to node');
  const { Points, Tasks, Rows, Memory, Traffic } = report;
  return { Points, Tasks, Rows, Memory, Traffic };
}

function historyEndpoint(
  context: AskNodesContext,
  method: typeof Usage_Allocation | typeof Usage_Job | typeof Usage_Node,
  sourcesOf: Sources<HistoryRequest, HistorySources>,
): Endpoint {
  return endpoint(method, async (args, { guard, signal }) => {
    const { queries, expected, details } = sourcesOf(context.store.snapshot(), args, guard);
    const Range = parseUsageRange(args.Range);
    const ranged = new Map([...queries].map(([id, query]) => [id, { ...query, Range }]));
    const reports = await askNodesForUsage(context, ranged, { method, args, signal });
    if (args.ViaNodeID !== '') return make(method.reply, reportOf(reports, args.ViaNodeID));
    const points = [...reports.values()].flatMap(({ Points }) => Points ?? []);
    const merged = mergeUsagePoints(points, Range, context.clock.nowMs());
    const History = { ...merged, Tasks: [], MissingNodes: expected.filter((id) => !reports.has(id)).length };
    return make(method.reply, { History: { ...History, ...details?.(reports, History) } });
  });
}

function rankingEndpoint(
  context: AskNodesContext,
  method: typeof Usage_TopWorkloads | typeof Usage_TopNodes,
  sourcesOf: Sources<RankingRequest, RankingSources>,
): Endpoint {
  return endpoint(method, async (args, { guard, signal }) => {
    const {
      queries,
      identify,
      former = [],
      countsEnded = () => false,
    } = sourcesOf(context.store.snapshot(), args, guard);
    const order = usageOrder(args.Sort, args.Reverse);
    if (args.Limit < 1 || args.Limit > maxUsageRows)
      throw new AppError('invalid', `limit must be between 1 and ${maxUsageRows}`);
    const reports = await askNodesForUsage(context, queries, { method, args, signal });
    const Ended = [...reports.values()].flatMap((report) => report.Ended ?? []).filter(countsEnded);
    if (args.ViaNodeID !== '') return make(method.reply, { ...reportOf(reports, args.ViaNodeID), Ended });
    const rows = new Map<string, UsageRow>();
    for (const [nodeId, { Rows }] of reports)
      for (const row of Rows ?? []) {
        const names = identify(row, nodeId);
        if (!names) continue;
        const key = `${names.Namespace} ${names.ID}`;
        rows.set(key, addUsage(rows.get(key), { ...row, ...names }));
      }
    for (const { Namespace, JobID: ID, Restarts } of Ended) {
      const key = `${Namespace} ${ID}`;
      const row = rows.get(key) ?? make(UsageRow, { ID, Name: ID, Namespace });
      rows.set(key, { ...row, Restarts: row.Restarts + Restarts });
    }
    const missing = [...queries.keys()].filter((id) => !reports.has(id) && !former.includes(id));
    const Rows = [...rows.values()].sort(order).slice(0, args.Limit);
    return make(method.reply, {
      Ranking: { Rows, Total: rows.size, MissingNodes: missing.length },
    });
  });
}

/** What one node reports about its recorded usage. */
type NodeUsageReport = Pick<
  ReplyOf<typeof ClientUsage_Read>,
  'Points' | 'Tasks' | 'Rows' | 'Memory' | 'Traffic' | 'Ended'
>;

/** What to request from each node, by node ID. */
type NodeUsageQueries = ReadonlyMap<string, Partial<RequestOf<typeof ClientUsage_Read>>>;

/** A user's usage request, which is repeated to the server that holds a node's connection. */
interface UsageCall {
  readonly method: RpcMethod;
  readonly args: { readonly ViaNodeID: string };
  readonly signal: AbortSignal;
}

/**
 * Returns the usage reports of the nodes that responded, by node ID. The caller's token never reaches a node. A request
 * from another server is limited to the node that it names, and is not forwarded again.
 */
async function askNodesForUsage(
  context: AskNodesContext,
  queries: NodeUsageQueries,
  { method, args, signal }: UsageCall,
): Promise<ReadonlyMap<string, NodeUsageReport>> {
  const reports = new Map<string, NodeUsageReport>();
  await askNodes<NodeUsageReport>(context, [...queries.keys()], {
    method,
    args,
    signal,
    callNode: (nodeId, options) => {
      const query = make(ClientUsage_Read.request, {
        ...queries.get(nodeId),
        Region: context.options.region,
      });
      return context.nodes.callNode(nodeId, ClientUsage_Read, query, options);
    },
    onReport: (nodeId, report) => reports.set(nodeId, report),
  });
  return reports;
}

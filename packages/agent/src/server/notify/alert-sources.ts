// SPDX-License-Identifier: MPL-2.0
// Collects what notifications report: the attention list, high security findings and bursts of denied requests.

import {
  type AnnouncedAlert,
  AttentionItem,
  make,
  Notify_CountDenied,
  type PostureFinding,
} from '@serai/api';
import { type Alert, isFailedDeploymentAlert, isFailingKind, isRequestKind, withOverflow } from '#notify';
import { deploymentOfVersion, isJobHeldByGitSource, isTerminalDeployment, type StateSnapshot } from '#state';
import { type Issue, isIssueActive, onlyService, toAttentionItem } from '../overview/attention/issue.ts';
import type { IssueKind } from '../overview/attention/kinds.ts';
import { oneIssuePerMachine } from '../overview/attention/machines.ts';
import { nodeIssuesOneByOne } from '../overview/attention/nodes.ts';
import { isOwnFault } from '../overview/attention/services.ts';
import { IssueSources } from '../overview/attention/sources.ts';
import { type AgentResults, auditCluster, queryAgentsAsServer } from '../posture/audit.ts';
import { MisplacedAllocFinder } from '../posture/misplaced-allocs.ts';
import type { NotifyContext } from './context.ts';

/** Number of denied requests per minute, on all servers together, from which a notification is sent. */
const deniedRequestsLimit = 100;
/** Interval for checking the state for security findings, in milliseconds. */
const postureIntervalMs = 30_000;
/** Interval for asking all agents for their security settings, in milliseconds. */
const agentFactsIntervalMs = 300_000;
/** Time that another server has to report its denied requests, in milliseconds. */
const countTimeoutMs = 2_000;

/** Finds the problems that the leader sends notifications about. */
export class AlertSources {
  readonly #context: NotifyContext;
  readonly #issues: IssueSources;
  #findings: readonly Alert[] = [];
  #denied: readonly Alert[] = [];
  #agents: { readonly atMs: number; readonly nodes: number; readonly results: AgentResults } | undefined;
  #auditedMs = Number.NEGATIVE_INFINITY;
  #misplaced = new MisplacedAllocFinder();

  constructor(context: NotifyContext) {
    this.#context = context;
    this.#issues = new IssueSources(context, nodeIssuesOneByOne);
  }

  /** Call it when a leadership term begins, because the state may have been restored from a snapshot. */
  reset(): void {
    this.#misplaced = new MisplacedAllocFinder();
  }

  /** Examines changed jobs without blocking the event loop. Call it before `current`. */
  catchUp(): Promise<void> {
    return this.#issues.catchUp();
  }

  /** Returns the current alerts by key. */
  current(state: StateSnapshot): ReadonlyMap<string, Alert> {
    const nowMs = this.#context.clock.nowMs();
    const active = this.#issues
      .all(state)
      .filter((issue) => isIssueActive(issue, nowMs))
      .map((issue) => (issue.alertSeverity ? { ...issue, severity: issue.alertSeverity } : issue));
    const issues = oneIssuePerMachine(state, active);
    const partOf = servicePart(issues);
    const distinct = [...Map.groupBy(issues, (issue) => alertKey(issue) + partOf(issue))].flatMap(
      ([key, same]) => {
        const issue = leadingIssue(same, nowMs);
        const service = onlyService(same.map((each) => partOf(each) || each.service));
        return issue ? [{ ...this.#alertOf(state, key, { ...issue, service }), part: partOf(issue) }] : [];
      },
    );
    const alerts = withOverflow([...distinct, ...this.#findings, ...this.#denied]);
    return new Map(alerts.map((alert) => [alert.key, alert]));
  }

  /** Updates the alerts that need answers from other agents. */
  async refresh(signal: AbortSignal): Promise<void> {
    await this.#countDenied(signal);
    await this.#audit(signal);
  }

  #alertOf(state: StateSnapshot, key: string, issue: Issue): Alert {
    const item = toAttentionItem(issue);
    // Only targets for all namespaces get the alerts of machines, which name volumes.
    const explain = (): Partial<AttentionItem> =>
      toAttentionItem({ ...issue, ...issue.detail?.(this.#issues.details(state, false, () => true)) });
    const isStaged = isFailingKind(issue.kind);
    // While older allocations still serve, the outcome of the deployment is the news.
    const deployment =
      isStaged && issue.severity !== 'high' && state.latestDeployment(item.Namespace, issue.id);
    const isDeploying = deployment ? !isTerminalDeployment(deployment) : false;
    const isHeld = isDeploying || !hasLasted(issue, this.#context.clock.nowMs());
    return {
      key,
      item,
      explain: issue.detail && explain,
      isStaged: isStaged || isRequestKind(issue.kind),
      isHeld,
    };
  }

  async #countDenied(signal: AbortSignal): Promise<void> {
    const { servers, calls, options, clock } = this.#context;
    const args = make(Notify_CountDenied.request, { Region: options.region, AllowStale: true });
    const replies = await Promise.allSettled(
      servers.livePeers
        .filter(({ region }) => region === options.region)
        .map((peer) => calls.to(peer).call(Notify_CountDenied, args, { signal, timeoutMs: countTimeoutMs })),
    );
    const Count = replies.reduce(
      (sum, reply) => sum + (reply.status === 'fulfilled' ? reply.value.Count : 0),
      this.#context.denials.recentCount(),
    );
    const item = make(AttentionItem, {
      Kind: 'requests-denied',
      Severity: 'high',
      Object: 'server',
      What: `${Count} requests were denied within a minute`,
      Why: 'a program uses an expired token or lacks a permission, or someone is probing the API',
      Next: 'find the caller in the audit log',
      Command: 'serai audit search -outcome=denied',
      Since: clock.nowIso(),
      Count,
    });
    this.#denied = Count >= deniedRequestsLimit ? [{ key: item.Kind, item }] : [];
  }

  async #audit(signal: AbortSignal): Promise<void> {
    const { clock, store } = this.#context;
    const atMs = clock.monotonicMs();
    if (atMs - this.#auditedMs < postureIntervalMs) return;
    this.#auditedMs = atMs;
    const nodes = store.snapshot().count('nodes');
    const before = this.#agents;
    let results = before?.results;
    if (!before || !results || before.nodes !== nodes || atMs - before.atMs >= agentFactsIntervalMs) {
      const fresh = await queryAgentsAsServer(this.#context, signal);
      // An agent that does not answer has not fixed its findings.
      const silent = new Set(fresh.silent.map(({ name }) => name));
      results = {
        agents: [...fresh.agents, ...(results?.agents ?? []).filter(({ Name }) => silent.has(Name))],
        silent: [],
      };
      this.#agents = { atMs, nodes, results };
    }
    const { Findings } = auditCluster(this.#context, store.snapshot(), results, this.#misplaced);
    const high = (Findings ?? []).filter(({ Severity }) => Severity === 'high');
    // A finding's text changes with its details, so the findings of one check on one object are numbered instead.
    this.#findings = [...Map.groupBy(high, ({ Check, Where }) => `posture ${Check} ${Where}`)].flatMap(
      ([key, same]) =>
        same.map((finding, at) => ({ key: `${key} ${at}`, item: findingItem(finding, clock.nowIso()) })),
    );
  }
}

/**
 * Whether an announced failed deployment is still unresolved after it has left the attention list: the job's Git source
 * is still at the bad commit, or the next deployment has not succeeded.
 */
export function isDeploymentAlertUnresolved(state: StateSnapshot, alert: AnnouncedAlert): boolean {
  const job = isFailedDeploymentAlert(alert) ? state.job(alert.Namespace, alert.ID) : undefined;
  if (!job) return false;
  if (isJobHeldByGitSource(state, job)) return true;
  const latest = deploymentOfVersion(state, job);
  // A new version has no deployment while it waits for a dependency.
  const isBlocked = state.evalsByJob(job.Namespace, job.ID).some(({ Status }) => Status === 'blocked');
  return !job.Stop && !job.Stable && (latest ? latest.Status !== 'successful' : isBlocked);
}

/** Whether an announced problem is that of a node or server that is down, and so can't report it. */
export function isAlertOfDownAgent(
  { store, serverReports }: NotifyContext,
  { Kind, ID }: AnnouncedAlert,
): boolean {
  if (Kind === 'server-trouble')
    return serverReports.all.some(({ id, downSinceMs }) => id === ID && downSinceMs !== undefined);
  const node = ['node-condition', 'node-driver'].includes(Kind) ? store.snapshot().node(ID) : undefined;
  return node !== undefined && node.Status !== 'ready';
}

const hasLasted = ({ notifyFromMs = 0 }: Issue, nowMs: number): boolean => notifyFromMs <= nowMs;

/** Returns the issue that stands for all those of one alert. One that is too new to be sent must not hide the others. */
export function leadingIssue(same: readonly Issue[], nowMs: number): Issue | undefined {
  const lasting = same.filter((issue) => hasLasted(issue, nowMs));
  return lasting.find(({ severity }) => severity === 'high') ?? lasting[0] ?? same[0];
}

/**
 * Returns the function that gives a service with a fault of its own a separate alert, which includes the effects of that
 * fault. A job's other services share one alert, so that a lost machine is not announced for each.
 */
function servicePart(issues: readonly Issue[]): (issue: Issue) => string {
  const faults = issues.filter(isOwnFault);
  // The routes and names of a shared group go by the group's name, whichever of its services has the fault.
  const parts = new Map([
    ...faults.map((issue) => [alertKey(issue) + issue.group, issue.service] as const),
    ...faults.map((issue) => [alertKey(issue) + issue.service, issue.service] as const),
  ]);
  return (issue) => (issue.service && parts.get(alertKey(issue) + issue.service)) || '';
}

/** The kinds of issues that are a stage of another kind's problem. */
const sameProblemAs: Readonly<Partial<Record<IssueKind, IssueKind>>> = {
  'node-silent': 'node-down',
  'requests-failing': 'ingress-route-unreachable',
  'backup-pause-too-long': 'backup-late',
};

/** Returns the key under which an issue is announced. It stays the same for as long as the problem lasts. */
export function alertKey({ kind, object, namespace = '', id, part = '', what, cause }: Issue): string {
  if (cause !== undefined) return cause;
  // Each unhealthy driver of a node is news.
  const detail = kind === 'node-driver' ? what : part;
  const problem = isFailingKind(kind) ? 'failing' : (sameProblemAs[kind] ?? kind);
  return JSON.stringify([problem, object, namespace, id, detail]);
}

function findingItem({ Check, Where, What, Why, Fix }: PostureFinding, Since: string): AttentionItem {
  return make(AttentionItem, {
    Kind: 'posture',
    Severity: 'high',
    Object: 'posture',
    ID: Check,
    Name: Where,
    What: `Security finding (${Where}): ${What}`,
    Why,
    Next: Fix,
    Command: 'serai audit posture',
    Since,
    Count: 1,
  });
}

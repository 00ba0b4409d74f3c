// SPDX-License-Identifier: MPL-2.0
// The health of the region's servers, as this one sees it. Servers ask each other instead of writing it to the state,
// because it matters most when nothing can be written.

import {
  make,
  type NodeCondition,
  nodeConditions,
  parseDuration,
  type ReplyOf,
  Status_RaftStats,
} from '@serai/api';
import { AppError, type Clock, type Conditions, type Logger, TaskSet } from '#base';
import { etcdCondition } from './leadership/self-check.ts';
import type { Peer } from './peers.ts';
import type { RegionServers } from './region-servers.ts';
import type { ServerCalls } from './server-calls.ts';
import { serversNotReaching } from './server-links.ts';
import type { StateMembers } from './state-members.ts';
import { UnseenServers } from './unseen-servers.ts';

/** Interval at which a server asks the others for their conditions, in milliseconds. */
const reportIntervalMs = 2_000;
/** Timeout for querying one server's health, in milliseconds. */
const healthTimeoutMs = 2_000;
/** How long all queries to a server may fail before it counts as down, in milliseconds. A restart takes less. */
const unresponsiveMs = 15_000;

type Stats = ReplyOf<typeof Status_RaftStats>;

/** The health of one server. */
export interface ServerReport {
  readonly id: string;
  /** `<name>.<region>` */
  readonly name: string;
  /** Empty if it doesn't respond. */
  readonly conditions: readonly NodeCondition[];
  /** Since when it has not responded, in Unix milliseconds. Undefined if it is up. */
  readonly downSinceMs: number | undefined;
  /** The names of the servers that can't reach it although it runs. */
  readonly unreachableFrom?: readonly string[];
}

/** Services that `ServerReports` needs. */
interface ServerReportsDependencies {
  readonly engine: { readonly shared?: boolean };
  readonly servers: Pick<RegionServers, 'members' | 'stableSince'> & {
    readonly contact: Pick<RegionServers['contact'], 'known' | 'onReport'>;
  };
  readonly calls: Pick<ServerCalls, 'to'>;
  readonly conditions: Conditions;
  /** The members of the managed etcd, and the name of a server that gossip does not know. */
  readonly voters?: (Pick<StateMembers, 'list'> & { nameOf(id: string): string }) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The state of RPC between this server and another, in milliseconds. Empty if unknown. */
export interface PeerLink {
  /** How long queries to it have failed. */
  readonly failingMs?: number;
  /** How long the leader has not responded to it, by its own report. */
  readonly leaderSilenceMs?: number;
  /** The term of the leader that this is about. A lagging server still knows an earlier one. */
  readonly term?: number;
}

interface Answer {
  /** The response, if the last query succeeded. */
  readonly stats?: Stats;
  readonly conditions: readonly NodeCondition[];
  /** On the monotonic clock. Undefined if the last query succeeded. */
  readonly failingSinceMs: number | undefined;
  /** The first and the last of the current series of responses, on the monotonic clock. */
  readonly series?: { readonly firstMs: number; readonly lastMs: number };
}

/** Collects the conditions of all servers of the region, and notices those that don't respond. */
export class ServerReports {
  readonly #self: Pick<ServerReport, 'id' | 'name'>;
  readonly #deps: ServerReportsDependencies;
  readonly #tasks: TaskSet;
  readonly #answers = new Map<string, Answer>();
  readonly #unseen: UnseenServers | undefined;
  #askedMs = -Infinity;

  constructor(self: Pick<ServerReport, 'id' | 'name'>, dependencies: ServerReportsDependencies) {
    this.#self = self;
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
    this.#unseen = dependencies.voters && new UnseenServers(dependencies.voters, dependencies.clock);
  }

  async start(): Promise<void> {
    if (this.#deps.engine.shared) this.#tasks.run('server reports', (signal) => this.#poll(signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  /** The region's live and failed servers, starting with this one. */
  get all(): readonly ServerReport[] {
    const { conditions, servers } = this.#deps;
    const own = { ...this.#self, conditions: conditions.list, downSinceMs: undefined };
    const { members } = servers;
    const reports = [own, ...members.map((peer) => this.#reportOf(peer)), ...this.#unseenReports()];
    const self = { ...this.#self, links: this.links };
    const others = members.map(({ id, name }) => ({
      id,
      name,
      links: this.#answers.get(id)?.stats?.Links ?? {},
    }));
    return reports.map((each) => ({ ...each, unreachableFrom: serversNotReaching(each.id, self, others) }));
  }

  /** By server ID, whether queries have succeeded or failed for longer than a restart takes. */
  get links(): Record<string, boolean> {
    const limitMs = this.#deps.clock.monotonicMs() - unresponsiveMs;
    const links: Record<string, boolean> = {};
    for (const [id, { series, failingSinceMs = Infinity }] of this.#answers) {
      if (failingSinceMs <= limitMs) links[id] = false;
      else if (series && series.firstMs <= limitMs && series.lastMs > limitMs) links[id] = true;
    }
    return links;
  }

  /** Since when this server has reached neither etcd nor a leader, in Unix milliseconds. Undefined while it does. */
  get noQuorumSinceMs(): number | undefined {
    const { conditions, servers } = this.#deps;
    return servers.contact.known
      ? undefined
      : conditions.list.find(({ id }) => id === etcdCondition)?.sinceMs;
  }

  /** Milliseconds since another server last queried this one. */
  get unaskedMs(): number {
    return this.#deps.clock.monotonicMs() - this.#askedMs;
  }

  onAsked(): void {
    this.#askedMs = this.#deps.clock.monotonicMs();
  }

  linkTo(serverId: string): PeerLink {
    const { failingSinceMs, stats } = this.#answers.get(serverId) ?? {};
    if (failingSinceMs !== undefined) return { failingMs: this.#deps.clock.monotonicMs() - failingSinceMs };
    const silenceNs = stats?.LeaderSilence ? parseDuration(stats.LeaderSilence) : undefined;
    return stats && silenceNs !== undefined ? { leaderSilenceMs: silenceNs / 1e6, term: stats.LastTerm } : {};
  }

  /** Queries a server now, and remembers the result. Returns undefined if that fails. */
  async query(peer: Peer, signal: AbortSignal): Promise<Stats | undefined> {
    const { calls, servers, clock, log } = this.#deps;
    const askedMs = clock.monotonicMs();
    try {
      const args = make(Status_RaftStats.request, { Region: peer.region });
      const stats = await calls.to(peer).call(Status_RaftStats, args, { signal, timeoutMs: healthTimeoutMs });
      const before = this.#answers.get(peer.id)?.series;
      // A gap means that this server was paused.
      const firstMs = before && askedMs - before.lastMs < unresponsiveMs ? before.firstMs : askedMs;
      const series = { firstMs, lastMs: askedMs };
      this.#answers.set(peer.id, {
        stats,
        conditions: nodeConditions(stats.Conditions ?? null),
        failingSinceMs: undefined,
        series,
      });
      servers.contact.onReport(peer.id, stats.LastContact);
      return stats;
    } catch (cause) {
      if (signal.aborted) return undefined;
      const error = AppError.from(cause);
      log.debug('failed to query server health', { server: peer.name, error });
      const before = this.#answers.get(peer.id);
      // Servers without certificates are denied, which still proves that the server is up.
      const failingSinceMs = error.code === 'denied' ? undefined : (before?.failingSinceMs ?? askedMs);
      this.#answers.set(peer.id, { conditions: before?.conditions ?? [], failingSinceMs });
      return undefined;
    }
  }

  #reportOf({ id, name, status }: Peer): ServerReport {
    const { clock, servers } = this.#deps;
    const answer = this.#answers.get(id);
    const nowMs = clock.monotonicMs();
    const silentMs = nowMs - (answer?.failingSinceMs ?? nowMs);
    if (silentMs >= unresponsiveMs)
      return { id, name, conditions: [], downSinceMs: clock.nowMs() - silentMs };
    return status === 'failed'
      ? { id, name, conditions: [], downSinceMs: Date.parse(servers.stableSince(id)) }
      : { id, name, conditions: answer?.conditions ?? [], downSinceMs: undefined };
  }

  #unseenReports(): ServerReport[] {
    const { clock, servers, voters } = this.#deps;
    return [...(this.#unseen?.sinceMs ?? [])]
      .filter(([id]) => !servers.members.some((peer) => peer.id === id))
      .map(([id, sinceMs]) => ({
        id,
        name: voters?.nameOf(id) ?? id,
        conditions: [],
        downSinceMs: clock.nowMs() - sinceMs >= unresponsiveMs ? sinceMs : undefined,
      }));
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { clock, servers } = this.#deps;
    while (!signal.aborted) {
      const { members } = servers;
      for (const id of this.#answers.keys())
        if (!members.some((peer) => peer.id === id)) this.#answers.delete(id);
      // Without a quorum it takes long, which must delay neither the reports nor a shutdown.
      void this.#unseen?.refresh([this.#self.id, ...members.map(({ id }) => id)]);
      // A server that is down must not delay the leader's next report.
      const queries = members.map((peer) => this.query(peer, signal));
      await Promise.all([...queries, clock.sleep(reportIntervalMs, signal)]);
    }
  }
}

// SPDX-License-Identifier: MPL-2.0
// Tracks the leader and when it was last known to be active. The stored leader row identifies it; commits and the servers'
// health reports confirm it. Nothing here decides who leads: the engine's election does.

import { make, parseDuration, Status_Leader, Status_RaftStats } from '@serai/api';
import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { Engine } from '#engine';
import { deadline } from '#rpc';
import { lastLeader, type StateStore } from '#state';
import type { Peer } from '../peers.ts';
import type { ServerCalls } from '../server-calls.ts';

/** Time without a response after which the leader's health report is overdue, in milliseconds. */
const overdueMs = 2_250;
/** Interval between searches for the leader while its report is overdue, in milliseconds. */
const searchIntervalMs = 1_000;
/** How long a response proves that the leader is reachable, in milliseconds. */
const reachableMs = 250;
/** How long a caller waits for the response to a status request, in milliseconds. */
const statusWaitMs = 1_000;
/** Timeout of a status request, in milliseconds. A response that no caller waits for still counts as contact. */
const statusTimeoutMs = 3_000;
/** Timeout for refreshing the last contact before it is reported, in milliseconds. */
const touchTimeoutMs = 250;
/** How long a leader reuses its last etcd check, in milliseconds. Servers without `linkReports` depose one that reports a second. */
const freshMs = 150;
/** Time without contact after which a server reports that there is no leader, in milliseconds. */
const leaderSilenceMs = 5_000;
/** How long calls to a replaced leader that was still active may continue, in milliseconds. */
const replacedLeaderGraceMs = 2_500;
/** Consecutive searches without the leader's response after which calls to it are aborted, even without a successor. */
const maxFailedSearches = 5;
/** Window in which leader changes count as recent, in milliseconds. */
const recentChangeWindowMs = 10_000;

/** The server ID, name and RPC address of the leader. */
export interface KnownLeader {
  readonly id: string;
  readonly name: string;
  readonly address: string;
}

/** Services that `LeaderContact` needs. */
interface LeaderContactDependencies {
  readonly engine: Pick<Engine, 'committedIndex'>;
  readonly store: StateStore;
  readonly calls: Pick<ServerCalls, 'to'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly isLeader: () => boolean;
  /** Returns the other live servers of the region. */
  readonly livePeers: () => readonly Peer[];
}

/** Knows the leader, the time since the last contact with it, and whether calls can be forwarded to it. */
export class LeaderContact {
  readonly #self: { readonly serverId: string; readonly region: string };
  readonly #deps: LeaderContactDependencies;
  readonly #tasks: TaskSet;
  #lastContactMs: number | undefined;
  #respondedMs = -Infinity;
  #leaderSinceMs: number;
  #failedSearches = 0;
  #request: { readonly id: string; readonly done: Promise<void> } | undefined;
  #leaderId: string | undefined;
  /** The leader as other servers report it, while etcd is unreachable and the tables are stale. */
  #reportedLeader: KnownLeader | undefined;
  /** Ends the calls that were forwarded to the current leader. */
  #forwarded = new AbortController();
  #changesMs: readonly number[] = [];
  #unsubscribe = (): void => {};

  constructor(
    self: { readonly serverId: string; readonly region: string },
    dependencies: LeaderContactDependencies,
  ) {
    this.#self = self;
    this.#deps = dependencies;
    this.#leaderSinceMs = dependencies.clock.monotonicMs();
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#leaderId = lastLeader(this.#deps.store.snapshot())?.ServerID;
    this.#unsubscribe = this.#deps.store.onCommit(() => this.#onCommit());
    this.#tasks.run('leader contact', (signal) => this.#searchWhenOverdue(signal));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#tasks.stop();
  }

  /** The last known leader, unless it is this server. It may be gone. */
  get last(): KnownLeader | undefined {
    if (this.#reportedLeader) return this.#reportedLeader;
    const row = lastLeader(this.#deps.store.snapshot());
    if (!row || row.ServerID === this.#self.serverId) return undefined;
    return { id: row.ServerID, name: row.Name, address: row.Address };
  }

  /** The leader if there was recent contact. This is what the API reports. */
  get known(): KnownLeader | undefined {
    const silence = this.silenceMs;
    return silence !== undefined && silence <= leaderSilenceMs ? this.last : undefined;
  }

  /**
   * Returns the leader to forward a call to, once it has shown that it responds: a write sent to a dead machine has an
   * unknown outcome, whereas an unsent one can wait for the next leader. `lost` aborts when no reply can be expected.
   */
  async reachable(): Promise<{ readonly leader: KnownLeader; readonly lost: AbortSignal } | undefined> {
    const sinceMs = this.#deps.clock.monotonicMs() - reachableMs;
    if (this.#respondedMs < sinceMs) await this.#within(statusWaitMs, this.#requestStatus());
    const leader = this.#respondedMs < sinceMs ? undefined : this.last;
    return leader && { leader, lost: this.#forwarded.signal };
  }

  /** Records a server's health report. The leader's `lastContact` is the time since its etcd responded. */
  onReport(serverId: string, lastContact: string): void {
    if (serverId !== this.last?.id) return;
    this.#respondedMs = this.#deps.clock.monotonicMs();
    this.#failedSearches = 0;
    const silenceNs = parseDuration(lastContact);
    if (silenceNs !== undefined) this.#recordContact(this.#respondedMs - silenceNs / 1e6);
  }

  /** Milliseconds since the last contact with the leader, or undefined if there was none. */
  get silenceMs(): number | undefined {
    return this.#lastContactMs === undefined
      ? undefined
      : this.#deps.clock.monotonicMs() - this.#lastContactMs;
  }

  /** Milliseconds for which the current leader has not responded to this follower's RPCs. Commits don't count. */
  get rpcSilenceMs(): number {
    return this.last ? this.#deps.clock.monotonicMs() - Math.max(this.#respondedMs, this.#leaderSinceMs) : 0;
  }

  /** The time since the last contact, for other servers. On the leader it is the time since etcd last responded. */
  async freshSilenceMs(): Promise<number | undefined> {
    const sentMs = this.#deps.clock.monotonicMs();
    const silenceMs = this.silenceMs ?? Infinity;
    if (!this.#deps.isLeader() && this.last !== undefined) {
      if (silenceMs >= overdueMs) await this.#within(touchTimeoutMs, this.#requestStatus());
      return this.silenceMs;
    }
    if (silenceMs < freshMs) return silenceMs;
    // A late response still counts for the next report.
    const touched = this.#deps.engine.committedIndex().then(() => {
      this.#recordContact(sentMs);
      return 0;
    });
    return (await this.#within(touchTimeoutMs, touched)) ?? this.silenceMs;
  }

  /** How often the leader has changed lately. */
  get recentChanges(): number {
    return this.#recentChangesMs().length;
  }

  #recentChangesMs(): number[] {
    const nowMs = this.#deps.clock.monotonicMs();
    return this.#changesMs.filter((atMs) => nowMs - atMs < recentChangeWindowMs);
  }

  #recordContact(atMs: number): void {
    this.#lastContactMs = Math.max(atMs, this.#lastContactMs ?? atMs);
  }

  #onCommit(): void {
    const { clock, store } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#recordContact(nowMs);
    this.#reportedLeader = undefined;
    const former = this.#leaderId;
    this.#leaderId = lastLeader(store.snapshot())?.ServerID;
    if (this.#leaderId === former) return;
    if (former !== undefined) this.#changesMs = [...this.#recentChangesMs(), nowMs];
    this.#onNewLeader();
  }

  #onNewLeader(): void {
    this.#endForwardedCalls(this.#failedSearches > 0 ? 0 : replacedLeaderGraceMs);
    this.#respondedMs = -Infinity;
    this.#leaderSinceMs = this.#deps.clock.monotonicMs();
  }

  #endForwardedCalls(afterMs: number): void {
    const calls = this.#forwarded;
    this.#forwarded = new AbortController();
    this.#failedSearches = 0;
    this.#tasks.run('calls of the last leader', async (signal) => {
      await this.#deps.clock.sleep(afterMs, signal);
      calls.abort();
    });
  }

  /** Sends nothing while the leader's health reports arrive. */
  async #searchWhenOverdue(signal: AbortSignal): Promise<void> {
    const { clock, isLeader } = this.#deps;
    const dueInMs = (): number =>
      isLeader()
        ? overdueMs
        : Math.min(this.#respondedMs, this.#lastContactMs ?? -Infinity) + overdueMs - clock.monotonicMs();
    while (!signal.aborted) {
      if (dueInMs() <= 0) await this.#search(signal);
      await clock.sleep(Math.max(searchIntervalMs, dueInMs()), signal);
    }
  }

  async #search(signal: AbortSignal): Promise<void> {
    const id = this.last?.id;
    const respondedMs = this.#respondedMs;
    await this.#within(statusWaitMs, this.#requestStatus(), signal);
    if (id === this.last?.id && respondedMs === this.#respondedMs) this.#failedSearches += 1;
    if (this.#failedSearches >= maxFailedSearches) this.#endForwardedCalls(0);
    const index = await this.#within(touchTimeoutMs, this.#deps.engine.committedIndex(), signal);
    if (index === undefined) await this.#discoverLeader(signal);
  }

  /** Queries other servers for the leader when etcd is unreachable and the stored leader row is stale. */
  async #discoverLeader(signal: AbortSignal): Promise<void> {
    const others = this.#deps.livePeers();
    const { region } = this.#self;
    const args = make(Status_Leader.request, { Region: region });
    const ask = ({ address }: Peer): Promise<string | undefined> => {
      const options = { signal, timeoutMs: statusTimeoutMs };
      const asked = this.#deps.calls.to({ region, address }).call(Status_Leader, args, options);
      return this.#within(statusWaitMs, asked, signal);
    };
    const { index } = this.#deps.store;
    const named = await Promise.all(others.map(ask));
    const leader = others.find(({ address }) => named.includes(address) && address !== this.last?.address);
    // A commit in the meantime is newer than these responses.
    if (!leader || index !== this.#deps.store.index) return;
    const { id, name, address } = leader;
    this.#reportedLeader = { id, name, address };
    this.#onNewLeader();
    await this.#within(statusWaitMs, this.#requestStatus(), signal);
  }

  /** Requests the leader's health report now. Concurrent callers share one request. */
  async #requestStatus(): Promise<void> {
    const leader = this.last;
    if (!leader) return;
    if (this.#request?.id !== leader.id) this.#request = { id: leader.id, done: this.#fetchStatus(leader) };
    const request = this.#request;
    await this.#within(statusTimeoutMs, request.done);
    if (this.#request === request) this.#request = undefined;
  }

  async #fetchStatus({ id, name, address }: KnownLeader): Promise<void> {
    const { region } = this.#self;
    const args = make(Status_RaftStats.request, { Region: region });
    try {
      const to = this.#deps.calls.to({ region, address });
      const { LastContact } = await to.call(Status_RaftStats, args, { timeoutMs: statusTimeoutMs });
      this.onReport(id, LastContact);
    } catch (error) {
      // Servers without certificates are denied, which still proves that the server is alive.
      if (AppError.from(error).code === 'denied') this.onReport(id, '0s');
      else this.#deps.log.debug('the leader does not respond', { leader: name, error });
    }
  }

  /** Returns the result, or undefined after a failure or the timeout. */
  async #within<T>(timeoutMs: number, work: Promise<T>, signal?: AbortSignal): Promise<T | undefined> {
    const limit = deadline(
      this.#deps.clock,
      signal ? { signal, timeoutMs } : { timeoutMs },
      'status request',
    );
    try {
      return await limit.race(work.catch(() => undefined));
    } catch {
      return undefined;
    } finally {
      limit.done();
    }
  }
}

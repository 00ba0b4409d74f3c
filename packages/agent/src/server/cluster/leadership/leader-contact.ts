// SPDX-License-Identifier: MPL-2.0
// Tracks the leader and when it was last known to be active. The stored leader row identifies it; commits and four probes
// per second confirm it. If neither this server nor the others can reach it, this server takes over.

import { make, parseDuration, Status_Leader, Status_RaftStats } from '@serai/api';
import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { Engine } from '#engine';
import { deadline, hasReason } from '#rpc';
import { lastLeader, type StateStore } from '#state';
import type { Peer } from '../peers.ts';
import type { ServerCalls } from '../server-calls.ts';
import {
  leaderTimeoutMs,
  mayReplaceLeader,
  minLeaderTimeoutMs,
  recentChangeWindowMs,
  slowLeaderWindowMs,
} from './take-over.ts';

/** Interval between leader probes, in milliseconds. */
const probeIntervalMs = 250;
/** Timeout for probing the leader or another server, in milliseconds. */
const probeTimeoutMs = 500;
/** How long a late probe response is still accepted, in milliseconds. */
const lateMs = 3_000;
/** Time allowed for reading probe responses that have already arrived, in milliseconds. */
const readMs = 20;
/** Timeout of the etcd request with which a leader confirms its health, in milliseconds. */
const touchTimeoutMs = 250;
/** How long a leader reuses its last successful etcd check, in milliseconds. */
const freshMs = 150;
/** Time without contact after which a server reports that there is no leader, in milliseconds. */
const leaderSilenceMs = 5_000;
/** How long calls to a replaced leader may continue before they are aborted, in milliseconds. */
const replacedLeaderGraceMs = 2_500;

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
  /** Called when the leader is dead, or unreachable for every server that responded. */
  readonly onGone: (leader: KnownLeader) => Promise<void>;
}

/** Probes the leader, tracks the time since the last contact, and detects its failure. */
export class LeaderContact {
  readonly #self: { readonly serverId: string; readonly region: string };
  readonly #deps: LeaderContactDependencies;
  readonly #tasks: TaskSet;
  #startMs = 0;
  #lastContactMs: number | undefined;
  #unanswered = 0;
  #steadySinceMs: number | undefined;
  #leader: { readonly ServerID: string; readonly Address: string } | undefined;
  /** The leader as other servers report it, while etcd is unreachable and the tables are stale. */
  #reportedLeader: KnownLeader | undefined;
  /** Aborted some time after the leader is replaced. */
  #term = new AbortController();
  #changesMs: readonly number[] = [];
  #slowLeadersMs: readonly number[] = [];
  #unsubscribe = (): void => {};
  #wake = (): void => {};

  constructor(
    self: { readonly serverId: string; readonly region: string },
    dependencies: LeaderContactDependencies,
  ) {
    this.#self = self;
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#startMs = this.#deps.clock.monotonicMs();
    this.#leader = lastLeader(this.#deps.store.snapshot());
    this.#unsubscribe = this.#deps.store.onCommit(() => this.#onCommit());
    this.#tasks.run('leader contact', (signal) => this.#watch(signal));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#tasks.stop();
  }

  /** Probes the leader immediately. Call it after a call to the leader has failed. */
  probeNow(): void {
    this.#wake();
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

  /** The leader to forward writes to, if it responded to the last probe. `replaced` aborts after a leader change. */
  get responsive(): { readonly leader: KnownLeader; readonly replaced: AbortSignal } | undefined {
    const leader = this.#unanswered === 0 ? this.last : undefined;
    return leader && { leader, replaced: this.#term.signal };
  }

  /** Milliseconds since the last contact with the leader, or undefined if there was none. */
  get silenceMs(): number | undefined {
    return this.#lastContactMs === undefined
      ? undefined
      : this.#deps.clock.monotonicMs() - this.#lastContactMs;
  }

  /** The time since the last contact, for other servers. On the leader it is the time since etcd last responded. */
  async freshSilenceMs(): Promise<number | undefined> {
    const sentMs = this.#deps.clock.monotonicMs();
    const isOther = !this.#deps.isLeader() && this.last !== undefined;
    if (isOther || (this.silenceMs ?? Infinity) < freshMs) return this.silenceMs;
    if (!(await this.#isEngineResponsive())) return this.silenceMs;
    this.#recordContact(sentMs);
    return 0;
  }

  /** How often the leader has changed lately. */
  get recentChanges(): number {
    return this.#within(recentChangeWindowMs, this.#changesMs).length;
  }

  #within(windowMs: number, timesMs: readonly number[]): number[] {
    const nowMs = this.#deps.clock.monotonicMs();
    return timesMs.filter((atMs) => nowMs - atMs < windowMs);
  }

  #recordContact(atMs: number): void {
    this.#lastContactMs = Math.max(atMs, this.#lastContactMs ?? atMs);
  }

  #onCommit(): void {
    const { clock, store } = this.#deps;
    const nowMs = clock.monotonicMs();
    const wasSilent = (this.silenceMs ?? 0) >= minLeaderTimeoutMs;
    this.#recordContact(nowMs);
    this.#reportedLeader = undefined;
    const former = this.#leader;
    this.#leader = lastLeader(store.snapshot());
    if (this.#leader?.ServerID === former?.ServerID) return;
    this.#unanswered = 0;
    this.#steadySinceMs = undefined;
    if (!former) return;
    this.#changesMs = [...this.#within(recentChangeWindowMs, this.#changesMs), nowMs];
    const before = this.#term;
    this.#term = new AbortController();
    this.#tasks.run('calls of the last leader', async (signal) => {
      await clock.sleep(replacedLeaderGraceMs, signal);
      before.abort();
      if (wasSilent && former.ServerID !== this.#self.serverId)
        await this.#countIfAlive(former.Address, signal);
    });
  }

  /** Counts a replaced leader as slow if it responds now. */
  async #countIfAlive(address: string, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#deps;
    const answer = this.#withTimeout(signal, this.#silenceAt(address, signal), lateMs);
    if ((await answer.catch(() => undefined)) === undefined) return;
    this.#slowLeadersMs = [...this.#within(slowLeaderWindowMs, this.#slowLeadersMs), clock.monotonicMs()];
    const timeoutMs = leaderTimeoutMs(0, this.#slowLeadersMs.length);
    log.warn('the replaced leader was only slow, so the next gets more time', {
      address,
      timeout_ms: timeoutMs,
    });
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, isLeader } = this.#deps;
    while (!signal.aborted) {
      const leader = isLeader() ? undefined : this.last;
      const nextMs = clock.monotonicMs() + probeIntervalMs;
      if (leader) await this.#probe(leader, signal);
      else if (!isLeader()) await this.#discoverLeader(signal);
      const woken = new AbortController();
      this.#wake = () => woken.abort();
      const restMs = Math.max(0, nextMs - clock.monotonicMs());
      await clock.sleep(restMs, AbortSignal.any([signal, woken.signal])).catch(() => {});
    }
  }

  async #probe(leader: KnownLeader, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#deps;
    let isAnswered = false;
    // A late response still counts as contact.
    const answer = this.#silenceAt(leader.address, signal).then((silenceMs) => {
      this.#recordContact(clock.monotonicMs() - silenceMs);
      this.#unanswered = 0;
      isAnswered = true;
    });
    try {
      await this.#withTimeout(signal, answer);
    } catch (error) {
      // First read responses that arrived while this process was paused.
      await clock.sleep(readMs, signal).catch(() => {});
      if (signal.aborted || isAnswered) return;
      log.debug('leader does not answer', { leader: leader.name, error });
      this.#unanswered += 1;
      if (hasReason(error, 'connection-refused')) return await this.#deps.onGone(leader);
    }
    const nowMs = clock.monotonicMs();
    const changes = this.recentChanges;
    const slowLeaders = this.#within(slowLeaderWindowMs, this.#slowLeadersMs).length;
    const silentMs = nowMs - (this.#lastContactMs ?? this.#startMs);
    // Check the shared state early, so that it is known to be stable by the time the leader timeout expires.
    if (silentMs < leaderTimeoutMs(changes, slowLeaders) / 2) {
      this.#steadySinceMs = undefined;
      return;
    }
    const [others, steadyMs] = await Promise.all([this.#othersSilence(leader, signal), this.#steadyMs()]);
    if (steadyMs === 0) await this.#discoverLeader(signal);
    const signs = { silentMs, others, steadyMs, unanswered: this.#unanswered, changes, slowLeaders };
    if (mayReplaceLeader(signs) && leader.id === this.last?.id) await this.#deps.onGone(leader);
  }

  /** Queries other servers for the leader when etcd is unreachable and the stored leader row is stale. */
  async #discoverLeader(signal: AbortSignal): Promise<void> {
    if (await this.#isEngineResponsive()) return;
    const others = this.#deps.livePeers();
    const { region } = this.#self;
    const args = make(Status_Leader.request, { Region: region });
    const ask = ({ address }: Peer): Promise<string> => {
      const options = { signal, timeoutMs: lateMs };
      const asked = this.#deps.calls.to({ region, address }).call(Status_Leader, args, options);
      return this.#withTimeout(signal, asked).catch(() => '');
    };
    const named = await Promise.all(others.map(ask));
    const leader = others.find(({ address }) => named.includes(address) && address !== this.last?.address);
    if (!leader) return;
    const { id, name, address } = leader;
    this.#reportedLeader = { id, name, address };
    this.#unanswered = 0;
  }

  /** Returns each responding server's time since its last contact with the leader. */
  async #othersSilence(leader: KnownLeader, signal: AbortSignal): Promise<number[]> {
    const others = this.#deps.livePeers().filter(({ id }) => id !== leader.id);
    const asked = others.map(({ address }) =>
      this.#withTimeout(signal, this.#silenceAt(address, signal)).catch(() => undefined),
    );
    return (await Promise.all(asked)).filter((ms) => ms !== undefined);
  }

  /** Returns a server's time since its last contact with the leader or, for the leader itself, with etcd. */
  async #silenceAt(address: string, signal: AbortSignal): Promise<number> {
    const { region } = this.#self;
    const args = make(Status_RaftStats.request, { Region: region });
    try {
      const options = { signal, timeoutMs: lateMs };
      const to = this.#deps.calls.to({ region, address });
      const { LastContact } = await to.call(Status_RaftStats, args, options);
      return (parseDuration(LastContact) ?? Infinity) / 1e6;
    } catch (error) {
      // Servers without certificates are denied, which still proves that the server is alive.
      if (AppError.from(error).code === 'denied') return 0;
      throw error;
    }
  }

  async #withTimeout<T>(signal: AbortSignal, answer: Promise<T>, timeoutMs = probeTimeoutMs): Promise<T> {
    const limit = deadline(this.#deps.clock, { signal, timeoutMs }, 'server probe');
    try {
      return await limit.race(answer);
    } finally {
      limit.done();
    }
  }

  /** Returns how long etcd has responded to every probe. */
  async #steadyMs(): Promise<number> {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#steadySinceMs = (await this.#isEngineResponsive()) ? (this.#steadySinceMs ?? nowMs) : undefined;
    return this.#steadySinceMs === undefined ? 0 : nowMs - this.#steadySinceMs;
  }

  async #isEngineResponsive(): Promise<boolean> {
    const { engine, clock } = this.#deps;
    const limit = deadline(clock, { timeoutMs: touchTimeoutMs }, 'etcd health probe');
    try {
      await limit.race(engine.committedIndex());
      return true;
    } catch {
      return false;
    } finally {
      limit.done();
    }
  }
}

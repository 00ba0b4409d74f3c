// SPDX-License-Identifier: MPL-2.0
// Who leads, as far as this server knows, and when the leader was last known to be at work. The row of the last leader says
// who it was; whether it still leads, it is asked four times a second, and every commit tells. When it is silent and others
// hear nothing either, this server takes its place.

import { make, parseDuration, Status_Leader, Status_RaftStats } from '@serai/api';
import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { Engine } from '#engine';
import { deadline, hasReason } from '#rpc';
import { lastLeader, type StateStore } from '#state';
import type { Peer } from '../peers.ts';
import type { ServerCalls } from '../server-calls.ts';
import { leaderTimeoutMs, mayTakeOver, recentMs } from './take-over.ts';

/** Between two questions to the leader. Milliseconds. */
const askEveryMs = 250;
/** For the answer, of the leader and of others who may know more. */
const askTimeoutMs = 500;
/** An answer that takes longer is not waited for any more. Milliseconds. */
const lateMs = 3_000;
/** For answers that are there and were not read yet. Milliseconds. */
const readMs = 20;
/** For the state to answer the leader when it is asked how it is. Milliseconds. */
const touchTimeoutMs = 250;
/** A leader whose state has answered this lately is not asked again how it is. Milliseconds. */
const freshMs = 150;
/** Silent for longer, a leader is not known any more. Milliseconds. */
export const leaderSilenceMs = 5_000;
/** What a leader that was replaced has not answered by then it won't answer. Milliseconds. */
const lateAnswerMs = 2_500;

export interface KnownLeader {
  readonly id: string;
  readonly name: string;
  readonly address: string;
}

export interface LeaderContactDependencies {
  readonly engine: Pick<Engine, 'committedIndex'>;
  readonly store: StateStore;
  readonly calls: Pick<ServerCalls, 'to'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly isLeader: () => boolean;
  /** Other servers of the region that are there. */
  readonly neighbours: () => readonly Peer[];
  /** It is dead, or silent for all who were asked. */
  readonly onGone: (leader: KnownLeader) => Promise<void>;
}

export class LeaderContact {
  readonly #self: { readonly serverId: string; readonly region: string };
  readonly #with: LeaderContactDependencies;
  readonly #tasks: TaskSet;
  #startMs = 0;
  #heardMs: number | undefined;
  #unanswered = 0;
  #steadySinceMs: number | undefined;
  #leaderId: string | undefined;
  /** by others, while the state is out of reach and the tables are old */
  #told: KnownLeader | undefined;
  /** fires some time after the leader was replaced */
  #term = new AbortController();
  #changesMs: readonly number[] = [];
  #unsubscribe = (): void => {};
  #wake = (): void => {};

  constructor(
    self: { readonly serverId: string; readonly region: string },
    dependencies: LeaderContactDependencies,
  ) {
    this.#self = self;
    this.#with = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#startMs = this.#with.clock.monotonicMs();
    this.#leaderId = lastLeader(this.#with.store.snapshot())?.ServerID;
    this.#unsubscribe = this.#with.store.onCommit(() => this.#onCommit());
    this.#tasks.run('leader contact', (signal) => this.#watch(signal));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#tasks.stop();
  }

  /** A call to the leader has failed: it is asked at once how it is. */
  doubt(): void {
    this.#wake();
  }

  /** The server that wrote last, when it is another one: it may be gone. */
  get last(): KnownLeader | undefined {
    if (this.#told) return this.#told;
    const row = lastLeader(this.#with.store.snapshot());
    if (!row || row.ServerID === this.#self.serverId) return undefined;
    return { id: row.ServerID, name: row.Name, address: row.Address };
  }

  /** … when it was heard of lately. What users are told. */
  get known(): KnownLeader | undefined {
    const silence = this.silenceMs;
    return silence !== undefined && silence <= leaderSilenceMs ? this.last : undefined;
  }

  /** … when it answered the last question: where writes are sent to. `replaced` fires when it won't answer any more. */
  get answering(): { readonly leader: KnownLeader; readonly replaced: AbortSignal } | undefined {
    const leader = this.#unanswered === 0 ? this.last : undefined;
    return leader && { leader, replaced: this.#term.signal };
  }

  /** Milliseconds since the leader was last known to be at work; undefined: never. */
  get silenceMs(): number | undefined {
    return this.#heardMs === undefined ? undefined : this.#with.clock.monotonicMs() - this.#heardMs;
  }

  /** The same for other servers that ask. The leader is at work while the state answers it. */
  async freshSilenceMs(): Promise<number | undefined> {
    const sentMs = this.#with.clock.monotonicMs();
    const isOther = !this.#with.isLeader() && this.last !== undefined;
    if (isOther || (this.silenceMs ?? Infinity) < freshMs) return this.silenceMs;
    if (!(await this.#stateAnswers())) return this.silenceMs;
    this.#heard(sentMs);
    return 0;
  }

  /** How often the leader has changed lately. */
  get recentChanges(): number {
    const nowMs = this.#with.clock.monotonicMs();
    return this.#changesMs.filter((atMs) => nowMs - atMs < recentMs).length;
  }

  #heard(atMs: number): void {
    this.#heardMs = Math.max(atMs, this.#heardMs ?? atMs);
  }

  #onCommit(): void {
    const { clock, store } = this.#with;
    const nowMs = clock.monotonicMs();
    this.#heard(nowMs);
    this.#told = undefined;
    const id = lastLeader(store.snapshot())?.ServerID;
    if (id === this.#leaderId) return;
    const isFirst = this.#leaderId === undefined;
    this.#leaderId = id;
    this.#unanswered = 0;
    this.#steadySinceMs = undefined;
    if (isFirst) return;
    this.#changesMs = [...this.#changesMs.filter((atMs) => nowMs - atMs < recentMs), nowMs];
    const before = this.#term;
    this.#term = new AbortController();
    this.#tasks.run('calls of the last leader', async (signal) => {
      await clock.sleep(lateAnswerMs, signal);
      before.abort();
    });
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, isLeader } = this.#with;
    while (!signal.aborted) {
      const leader = isLeader() ? undefined : this.last;
      const nextMs = clock.monotonicMs() + askEveryMs;
      if (leader) await this.#ask(leader, signal);
      else if (!isLeader()) await this.#askWhoLeads(signal);
      const woken = new AbortController();
      this.#wake = () => woken.abort();
      const restMs = Math.max(0, nextMs - clock.monotonicMs());
      await clock.sleep(restMs, AbortSignal.any([signal, woken.signal])).catch(() => {});
    }
  }

  async #ask(leader: KnownLeader, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    let isAnswered = false;
    // An answer that comes late counts, too.
    const answer = this.#silenceAt(leader.address, signal).then((silenceMs) => {
      this.#heard(clock.monotonicMs() - silenceMs);
      this.#unanswered = 0;
      isAnswered = true;
    });
    try {
      await this.#soon(signal, answer);
    } catch (error) {
      // What came while this server itself was paused is read first.
      await clock.sleep(readMs, signal).catch(() => {});
      if (signal.aborted || isAnswered) return;
      log.debug('leader does not answer', { leader: leader.name, error });
      this.#unanswered += 1;
      if (hasReason(error, 'connection-refused')) return await this.#with.onGone(leader);
    }
    const nowMs = clock.monotonicMs();
    const changes = this.recentChanges;
    const silentMs = nowMs - (this.#heardMs ?? this.#startMs);
    // The state is asked early, so that it is known to be steady when the leader timeout ends.
    if (silentMs < leaderTimeoutMs(changes) / 2) {
      this.#steadySinceMs = undefined;
      return;
    }
    const [others, steadyMs] = await Promise.all([this.#othersSilence(leader, signal), this.#steadyMs()]);
    if (steadyMs === 0) await this.#askWhoLeads(signal);
    const signs = { silentMs, others, steadyMs, unanswered: this.#unanswered, changes };
    if (mayTakeOver(signs) && leader.id === this.last?.id) await this.#with.onGone(leader);
  }

  /** The tables name a server that does not lead: it is dead, or this one, and the row of the next one does not come. */
  async #askWhoLeads(signal: AbortSignal): Promise<void> {
    if (await this.#stateAnswers()) return;
    const others = this.#with.neighbours();
    const { region } = this.#self;
    const args = make(Status_Leader.request, { Region: region });
    const ask = ({ address }: Peer): Promise<string> => {
      const options = { signal, timeoutMs: lateMs };
      const asked = this.#with.calls.to({ region, address }).call(Status_Leader, args, options);
      return this.#soon(signal, asked).catch(() => '');
    };
    const named = await Promise.all(others.map(ask));
    const leader = others.find(({ address }) => named.includes(address) && address !== this.last?.address);
    if (!leader) return;
    const { id, name, address } = leader;
    this.#told = { id, name, address };
    this.#unanswered = 0;
  }

  /** How long the servers that answer have not heard of the leader. */
  async #othersSilence(leader: KnownLeader, signal: AbortSignal): Promise<number[]> {
    const others = this.#with.neighbours().filter(({ id }) => id !== leader.id);
    const asked = others.map(({ address }) =>
      this.#soon(signal, this.#silenceAt(address, signal)).catch(() => undefined),
    );
    return (await Promise.all(asked)).filter((ms) => ms !== undefined);
  }

  /** How long the server at this address has not known the leader to be at work; of the leader itself: the state. */
  async #silenceAt(address: string, signal: AbortSignal): Promise<number> {
    const { region } = this.#self;
    const args = make(Status_RaftStats.request, { Region: region });
    try {
      const options = { signal, timeoutMs: lateMs };
      const to = this.#with.calls.to({ region, address });
      const { LastContact } = await to.call(Status_RaftStats, args, options);
      return (parseDuration(LastContact) ?? Infinity) / 1e6;
    } catch (error) {
      // Servers without certificates may not ask: a refusal says that it is there, and no more.
      if (AppError.from(error).code === 'denied') return 0;
      throw error;
    }
  }

  async #soon<T>(signal: AbortSignal, answer: Promise<T>): Promise<T> {
    const options = { signal, timeoutMs: askTimeoutMs };
    const limit = deadline(this.#with.clock, options, 'question to a server');
    try {
      return await limit.race(answer);
    } finally {
      limit.done();
    }
  }

  /** Since when the state has answered this server whenever it was asked. */
  async #steadyMs(): Promise<number> {
    const nowMs = this.#with.clock.monotonicMs();
    this.#steadySinceMs = (await this.#stateAnswers()) ? (this.#steadySinceMs ?? nowMs) : undefined;
    return this.#steadySinceMs === undefined ? 0 : nowMs - this.#steadySinceMs;
  }

  async #stateAnswers(): Promise<boolean> {
    const { engine, clock } = this.#with;
    const limit = deadline(clock, { timeoutMs: touchTimeoutMs }, 'question to the state');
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

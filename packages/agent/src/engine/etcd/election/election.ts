// SPDX-License-Identifier: MPL-2.0
// Leader election on etcd. Each candidate holds a key bound to its lease, and the oldest key leads. A crashed server's
// lease expires, and a server that shuts down revokes it immediately. A wrong result is harmless, because the index
// comparison in each commit fences a deposed leader.

import { TaskSet, untilAborted } from '#base';
import type { Leadership } from '../../contract.ts';
import { isOutOfSpace } from '../client/etcd-errors.ts';
import { type Candidate, Candidates } from './candidates.ts';
import { Lease, type LeaseDependencies, secondsLeft } from './lease.ts';

/** The key prefix and lease duration of a leader election on etcd. */
interface ElectionOptions {
  /** The prefix of the candidates' keys. */
  readonly prefix: string;
  /** A leader that does not renew its lease for this long is replaced. */
  readonly leaseSeconds: number;
}

/** Delay before retrying a lease grant or renewal, in milliseconds. */
const retryDelayMs = 200;

/** Elects the region's leader with etcd leases, and transfers leadership on request. */
export class Election {
  readonly #options: ElectionOptions;
  readonly #with: LeaseDependencies;
  readonly #candidates: Candidates;
  readonly #running = new Set<Promise<void>>();

  constructor(options: ElectionOptions, dependencies: LeaseDependencies) {
    this.#options = options;
    this.#with = dependencies;
    this.#candidates = new Candidates(options.prefix, dependencies);
  }

  async *campaign(name: string, signal: AbortSignal): AsyncGenerator<Leadership> {
    const candidacy = new Candidacy(name, this.#options.leaseSeconds, {
      ...this.#with,
      candidates: this.#candidates,
    });
    const ended = Promise.withResolvers<void>();
    this.#running.add(ended.promise);
    try {
      candidacy.start();
      yield* candidacy.roles(signal);
    } finally {
      await candidacy.stop();
      this.#running.delete(ended.promise);
      ended.resolve();
    }
  }

  /** Resolves once the aborted campaigns have revoked their leases. */
  async settled(): Promise<void> {
    await Promise.all(this.#running);
  }

  async *leaders(signal: AbortSignal): AsyncGenerator<string> {
    let lastYielded: string | undefined;
    for await (const list of this.#candidates.follow(signal)) {
      const name = list?.[0]?.name ?? '';
      if (name !== lastYielded) yield name;
      lastYielded = name;
    }
  }

  /** Whether the named server leads, and its lease was renewed within the last second. */
  async isRenewing(name: string): Promise<boolean> {
    const [leader] = await this.#candidates.list();
    if (leader?.name !== name) return false;
    return (await secondsLeft(this.#with.client, leader.lease)) >= this.#options.leaseSeconds - 1;
  }

  async transfer(to: string | undefined): Promise<boolean> {
    const list = await this.#candidates.list();
    const at = to === undefined ? 1 : list.findIndex(({ name }) => name === to);
    const next = list[at];
    if (!next) return false;
    return at === 0 || this.#candidates.putFirst(next, list.slice(0, at));
  }
}

/** One server's campaign, across all of its leases. */
class Candidacy {
  readonly #name: string;
  readonly #leaseSeconds: number;
  readonly #with: LeaseDependencies & { readonly candidates: Candidates };
  readonly #tasks: TaskSet;
  #lease: Lease | undefined;
  #list: readonly Candidate[] | undefined;
  #hasListed = false;
  #hasStood = false;
  #changed = Promise.withResolvers<void>();

  constructor(
    name: string,
    leaseSeconds: number,
    dependencies: LeaseDependencies & { readonly candidates: Candidates },
  ) {
    this.#name = name;
    this.#leaseSeconds = leaseSeconds;
    this.#with = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  start(): void {
    this.#tasks.run('keep the lease', (signal) => this.#keepLease(signal));
    this.#tasks.run('follow the leader', (signal) => this.#follow(signal));
  }

  async stop(): Promise<void> {
    const stopped = this.#tasks.stop();
    const lease = this.#lease;
    // Revoke first, so that the next leader starts while this one shuts down.
    await lease?.revoke();
    await stopped;
    if (this.#lease !== lease) await this.#lease?.revoke();
  }

  async *roles(signal: AbortSignal): AsyncGenerator<Leadership> {
    let lastYielded: Leadership | undefined;
    const aborted = untilAborted(signal);
    while (!signal.aborted) {
      const changed = this.#changed.promise;
      const role = this.#role();
      if (role !== undefined && role !== lastYielded) {
        lastYielded = role;
        yield role;
        continue;
      }
      await Promise.race([changed, aborted]);
    }
  }

  /** Returns undefined until the role is known. */
  #role(): Leadership | undefined {
    if (!this.#lease) return undefined;
    // Step down if etcd has become unreachable.
    if (!this.#list) return this.#hasListed ? 'follower' : undefined;
    const isFirst = this.#list[0]?.lease === this.#lease.id;
    if (isFirst && this.#lease.held) return 'leader';
    return this.#isListed() || !this.#lease.held ? 'follower' : undefined;
  }

  #isListed(): boolean {
    return this.#list?.some(({ lease }) => lease === this.#lease?.id) ?? false;
  }

  #notify(): void {
    const changed = this.#changed;
    this.#changed = Promise.withResolvers();
    changed.resolve();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const list of this.#with.candidates.follow(signal)) {
      this.#list = list;
      this.#hasListed ||= list !== undefined;
      this.#notify();
      await this.#standAgain();
    }
  }

  /** Registers again, at the end of the queue, after another candidate was moved to the front. */
  async #standAgain(): Promise<void> {
    if (!this.#list || !this.#lease?.held || this.#isListed()) return;
    await this.#enter(this.#lease).catch((error: unknown) =>
      this.#with.log.debug('not a candidate yet', { error }),
    );
  }

  async #keepLease(signal: AbortSignal): Promise<void> {
    const { clock, log, onOutOfSpace } = this.#with;
    while (!signal.aborted) {
      const lease = new Lease(this.#leaseSeconds, this.#with);
      try {
        await lease.grant();
        this.#lease = lease;
        await this.#enter(lease);
        if (!this.#hasStood) await this.#with.candidates.forgetFormer(this.#name, lease.id);
        this.#hasStood = true;
        await this.#renew(lease, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (isOutOfSpace(error)) onOutOfSpace?.();
        log.warn('no lease from etcd: this server is not the leader', { error });
      }
      this.#notify();
      await clock.sleep(retryDelayMs, signal).catch(() => {});
    }
  }

  /**
   * Renews the lease until etcd reports that it has expired. etcd extends every lease after an outage, so one that was given
   * up earlier would keep its place in the queue, and hold up the election.
   */
  async #renew(lease: Lease, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    let hasFailed = false;
    while (!signal.aborted) {
      await clock.sleep(hasFailed ? retryDelayMs : (this.#leaseSeconds * 1000) / 4, signal);
      try {
        if (!(await lease.renew())) return;
        hasFailed = false;
      } catch (error) {
        hasFailed = true;
        log.debug('the lease was not renewed', { error, left_ms: Math.round(lease.leftMs) });
      }
      this.#notify();
      if (!hasFailed) await this.#standAgain();
    }
  }

  async #enter(lease: Lease): Promise<void> {
    await this.#with.candidates.enter(this.#name, lease.id);
  }
}

// SPDX-License-Identifier: MPL-2.0
// Connects a node's outbound rules to the servers: follows the namespaces' rules, and reports what they have denied.

import { make, Network_GetEgress, Network_ReportDenials, type Node } from '@serai/api';
import { backoffMs, type Clock, type Logger, Notifier, TaskSet } from '#base';
import type { NodeEgress } from '#network';
import { hasReason, type RpcCaller } from '#rpc';
import { ChangeGate, type HostChanges } from './host-changes.ts';

/** Maximum wait in milliseconds of a node's blocking query for its outbound rules. */
const maxRulesWaitMs = 300_000;
/** Maximum time in milliseconds that a task's start waits for newer outbound rules than those that its node has. */
const maxRefreshWaitMs = 5_000;
/** Pause in milliseconds between two readings of the denials. */
const denialsPeriodMs = 10_000;
const retryBackoff = { minMs: 200, maxMs: 3_000 };

interface EgressFeedDependencies {
  readonly egress: NodeEgress;
  readonly changes: HostChanges;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => Node;
  readonly registered: (signal: AbortSignal) => Promise<void>;
}

/** Keeps a node's outbound rules current. */
export class EgressFeed {
  readonly egress: NodeEgress;
  readonly #region: string;
  readonly #deps: EgressFeedDependencies;
  readonly #work: TaskSet;
  readonly #answered = new Notifier();
  /** Ends the current blocking query. */
  #interrupt = new AbortController();
  /** The state's index at the last response, and the one that a starting task waits for. */
  #index = { known: 0, wanted: 0 };
  /** Whether the servers are too old to have outbound rules. */
  #isUnsupported = false;
  #isFollowing = false;
  #hasAllocations = false;
  readonly #exited = new Notifier();

  constructor(region: string, dependencies: EgressFeedDependencies) {
    this.egress = dependencies.egress;
    this.#region = region;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  /** Call it before allocations are restored. */
  async start(): Promise<void> {
    await this.egress.load();
  }

  /** Leaves the rules in place, unless the tasks have ended with the agent. */
  async stop({ isLeaving = false } = {}): Promise<void> {
    await this.#work.stop();
    if (isLeaving) await this.egress.remove().catch(() => {});
  }

  /** Starts to follow the servers and the host, once the node has an allocation and can enforce rules. */
  async follow(): Promise<void> {
    this.#hasAllocations = true;
    if (!(await this.egress.support()).rules || this.#isFollowing || this.#work.signal.aborted) return;
    this.#isFollowing = true;
    this.#work.run('outbound rules', (signal) => this.#followServers(signal));
    this.#work.run('outbound rules check', (signal) => this.#followHost(signal));
    this.#work.run('outbound denials', (signal) => this.#reportDenials(signal));
  }

  /** Returns for which tasks the node enforces rules. If nftables is new, it starts to enforce them for those that run. */
  async support(): ReturnType<NodeEgress['support']> {
    const support = await this.egress.support();
    if (support.rules && this.#hasAllocations) await this.follow();
    return support;
  }

  /** Reports the denials at once, because one of them may explain why a task has exited. */
  noteExit(allocId: string): void {
    if (this.egress.isRuled(allocId)) this.#exited.notify();
  }

  /** Resolves once the node has a namespace's rules as of `index`. If it has older ones, it waits only briefly. */
  async untilKnown(namespace: string, index: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    await this.follow();
    const endMs = clock.monotonicMs() + maxRefreshWaitMs;
    const isWaiting = (): boolean =>
      !this.egress.knows(namespace) || (this.#index.known < index && clock.monotonicMs() < endMs);
    while (this.#isFollowing && !this.#isUnsupported && isWaiting()) {
      if (this.#index.wanted < index) {
        this.#index.wanted = index;
        this.#interrupt.abort();
      }
      await Notifier.anyWithin([this.#answered], maxRefreshWaitMs, { clock, signal });
    }
  }

  get #caller(): { readonly Region: string; readonly NodeID: string; readonly AuthToken: string } {
    const { ID, SecretID } = this.#deps.node();
    return { Region: this.#region, NodeID: ID, AuthToken: SecretID };
  }

  async #followServers(signal: AbortSignal): Promise<void> {
    const { rpc, clock, log, registered } = this.#deps;
    for (let Digest = '', failures = 0; ; ) {
      await registered(signal);
      const { known, wanted } = this.#index;
      const interrupt = new AbortController();
      // Only a query that blocks is interrupted, so that many starts can't starve each other.
      if (known >= wanted) this.#interrupt = interrupt;
      try {
        const MaxQueryTime = known >= wanted ? maxRulesWaitMs * 1e6 : 0;
        const args = make(Network_GetEgress.request, { ...this.#caller, Digest, MaxQueryTime });
        const options = {
          signal: AbortSignal.any([signal, interrupt.signal]),
          timeoutMs: 2 * maxRulesWaitMs,
        };
        const reply = await rpc.call(Network_GetEgress, args, options);
        // A failure is a condition of the node, and the check repeats the attempt.
        if (reply.View) await this.egress.setView(reply.View).catch(() => {});
        this.#index.known = Math.max(reply.Index, wanted);
        [Digest, failures, this.#isUnsupported] = [reply.Digest, 0, false];
        this.#answered.notify();
      } catch (error) {
        if (signal.aborted) throw error;
        if (interrupt.signal.aborted) continue;
        this.#isUnsupported = hasReason(error, 'unknown-method');
        this.#answered.notify();
        log.debug('failed to get the outbound rules', { error });
        await clock.sleep(backoffMs(retryBackoff, failures++), signal);
      }
    }
  }

  async #followHost(signal: AbortSignal): Promise<void> {
    const { clock, changes } = this.#deps;
    const gate = new ChangeGate(changes, clock);
    for (;;) {
      const { count } = changes;
      // A new resolver causes no event.
      await (gate.isOpen ? gate.run(() => this.egress.check()) : this.egress.refresh()).catch(() => {});
      if (count === changes.count)
        await Notifier.anyWithin([changes.changed], denialsPeriodMs, { clock, signal });
      signal.throwIfAborted();
    }
  }

  /** The leader keeps reports in memory, so they are repeated while there are denials. */
  async #reportDenials(signal: AbortSignal): Promise<void> {
    const { rpc, clock, log } = this.#deps;
    for (let hasReported = false; ; ) {
      // New rules may allow what was reported.
      await Notifier.anyWithin([this.#exited, ...(hasReported ? [this.#answered] : [])], denialsPeriodMs, {
        clock,
        signal,
      });
      try {
        const Denials = await this.egress.denials();
        if (Denials.length === 0 && !hasReported) continue;
        const args = make(Network_ReportDenials.request, { ...this.#caller, Denials });
        await rpc.call(Network_ReportDenials, args, { signal });
        hasReported = Denials.length > 0;
      } catch (error) {
        if (!signal.aborted) log.debug('failed to report denied connections', { error });
      }
    }
  }
}

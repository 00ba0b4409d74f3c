// SPDX-License-Identifier: MPL-2.0
// Routes each call to the server that must handle it. Forwarding grants no privileges: the first server checks the peer's
// certificate, and the handling server checks the token again.

import {
  make,
  type QueryMeta,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  type ServingServer,
  Status_HasNodeConn,
  type StreamMethod,
} from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import type { Engine } from '#engine';
import { connectionError, connectionFailure, hasReason, type NodeConnections, type RpcStream } from '#rpc';
import { isHolderRevoked, type StateStore, wasNotWritten } from '#state';
import type { IncomingCall } from '../authz/incoming-call.ts';
import { forwardedCall } from './forwarding.ts';
import { LeaderContact } from './leadership/leader-contact.ts';
import { OtherRegions, type Self } from './other-regions.ts';
import type { Peer, Peers } from './peers.ts';
import { pipeStreams } from './pipe.ts';
import { noLeaderError, ReadIndex, readIndexTimeoutMs } from './read-index.ts';
import type { ServerCalls } from './server-calls.ts';

/** How long a call waits for a leader, in milliseconds. */
const leaderHoldMs = 5_000;
/** How long a call waits if the leader was active until recently, in milliseconds. Its lease expires in that time. */
const failoverHoldMs = 8_000;
/** How long a forwarded call waits for a leader, in milliseconds. The sender retries by itself. */
const forwardedHoldMs = 500;
/** Interval for polling for a leader, in milliseconds. */
const leaderPollMs = 50;
/** How long a read waits for this server's etcd before it is forwarded to the leader, in milliseconds. */
const stateMs = 2_000;
/** How long a read waits for this server's etcd if the previous request timed out, in milliseconds. */
const silentStateMs = 250;
/** Timeout for querying whether a server holds a node's connection, in milliseconds. */
const nodeLookupTimeoutMs = 3_000;

/** Services that `RegionServers` needs. */
interface RegionServersDependencies {
  readonly engine: Engine;
  readonly store: StateStore;
  readonly nodes: NodeConnections;
  readonly peers: Peers;
  readonly calls: ServerCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly isLeader: () => boolean;
  readonly stopping: AbortSignal;
}

interface CommonFields {
  readonly AllowStale?: boolean;
  readonly Forwarded?: boolean;
  readonly NodeID?: string;
  readonly Node?: { readonly ID: string } | null;
}

/** Tracks the region's servers and forwards calls to the leader or to another region. */
export class RegionServers {
  readonly contact: LeaderContact;
  readonly #self: Self;
  readonly #deps: RegionServersDependencies;
  readonly #readIndex: ReadIndex;
  readonly #others: OtherRegions;
  readonly #since = new Map<string, { readonly status: string; readonly sinceIso: string }>();
  #startedIso = '';
  #unsubscribe = (): void => {};

  constructor(self: Self, dependencies: RegionServersDependencies) {
    this.#self = self;
    this.#deps = dependencies;
    this.#readIndex = new ReadIndex(dependencies);
    this.#others = new OtherRegions(self, dependencies);
    this.contact = new LeaderContact(self, {
      ...dependencies,
      livePeers: () => this.livePeers,
    });
  }

  async start(): Promise<void> {
    const { peers, clock, engine } = this.#deps;
    this.#startedIso = clock.nowIso();
    this.#unsubscribe = peers.onChange(() => this.#onPeers());
    this.#onPeers();
    if (engine.shared) await this.contact.start();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.contact.stop();
    await this.#deps.calls.stop();
  }

  /** The other live servers of this region. */
  get livePeers(): readonly Peer[] {
    return this.#ofRegion((status) => status === 'alive');
  }

  /** The other live and failed servers of this region. */
  get members(): readonly Peer[] {
    return this.#ofRegion((status) => status === 'alive' || status === 'failed');
  }

  /** The servers of this region that left or were forced to leave. */
  get left(): readonly Peer[] {
    return this.#ofRegion((status) => status === 'left');
  }

  forget(name: string): Promise<void> {
    return this.#deps.peers.forget(name);
  }

  /** Returns when the server's status last changed, as seen from here, in RFC 3339. */
  stableSince(serverId: string): string {
    return this.#since.get(serverId)?.sinceIso ?? this.#startedIso;
  }

  /** All known regions, sorted. */
  get regions(): string[] {
    const others = this.#deps.peers.others().filter(({ status }) => status !== 'left');
    return [...new Set([this.#self.region, ...others.map(({ region }) => region)])].sort();
  }

  /** Handles a call locally, or forwards it to the server that must handle it. */
  async dispatch(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { method, args, rpc } = call;
    if (routingTargetOf(method) === 'self') return await local();
    const region = this.#others.namedBy(args) ?? this.#others.authoritativeFor(method, args);
    if (region !== undefined)
      return await this.callRegion(
        region,
        method,
        { ...this.#others.prepare(args), Region: region } as never,
        rpc.signal,
      );
    switch (routingTargetOf(method)) {
      case 'self':
      case 'here':
        return await local();
      case 'tables':
        return await this.#fromTables(call, local);
      case 'leader':
        return await this.atLeader(call, local);
      case 'leader-or-here':
        return await this.#atLeaderOrHere(call, local);
    }
  }

  /** Calls a method on any server of another region. */
  async callRegion<M extends RpcMethod>(
    region: string,
    method: M,
    args: RequestOf<M>,
    signal: AbortSignal,
  ): Promise<ReplyOf<M>> {
    const passed = { ...(args as object), PassedOn: true } as RequestOf<M>;
    return await this.#others.callAnyServerOf(region, (peer) =>
      this.#deps.calls.to(peer).call(method, passed, { signal }),
    );
  }

  async dispatchStream(
    call: IncomingCall<StreamMethod> & { readonly stream: RpcStream },
    local: () => Promise<void>,
  ): Promise<void> {
    const { method, args, rpc } = call;
    const { AllowStale: stale = false, Forwarded: forwarded = false } = args as CommonFields;
    const region = this.#others.namedBy(args);
    const request = args as Record<string, unknown>;
    if (region !== undefined) {
      const wanted = this.#others.prepare(args);
      const remote = await this.#others.callAnyServerOf(region, (peer) =>
        this.#deps.calls.to(peer).stream(method, { ...wanted, PassedOn: true }, { signal: rpc.signal }),
      );
      return await pipeStreams(method, { caller: call.stream, remote, signal: rpc.signal });
    }
    const place = routingTargetOf(method);
    if (place === 'tables') await this.#current(stale, rpc.signal);
    if (place !== 'leader' || this.#deps.isLeader()) return await local();
    const leader = forwarded ? undefined : await this.#leaderSoon(rpc.signal);
    if (leader === 'self') return await local();
    if (!leader) throw noLeaderError();
    const remote = await this.#deps.calls
      .to({ region: this.#self.region, address: leader })
      .stream(method, { ...request, Forwarded: true }, { signal: rpc.signal });
    await pipeStreams(method, { caller: call.stream, remote, signal: rpc.signal });
  }

  /** Finds the server of this region that holds the node's connection. @throws AppError `not-found` */
  async serverConnectedTo(nodeId: string, signal: AbortSignal): Promise<Peer> {
    const { calls } = this.#deps;
    const args = make(Status_HasNodeConn.request, {
      Region: this.#self.region,
      NodeID: nodeId,
      AllowStale: true,
    });
    const answers = await Promise.all(
      this.livePeers.map(async (peer) => {
        try {
          const options = { signal, timeoutMs: nodeLookupTimeoutMs };
          const { Connected, Established } = await calls.to(peer).call(Status_HasNodeConn, args, options);
          return Connected ? { peer, established: Date.parse(Established) } : undefined;
        } catch {
          // An unresponsive server can't forward the call either.
          return undefined;
        }
      }),
    );
    const found = answers.filter((each) => each !== undefined).sort((a, b) => b.established - a.established);
    if (found[0]) return found[0].peer;
    throw new AppError('not-found', 'No path to node', { context: { nodeId } });
  }

  /** A revoked server still has the gossip key, but is no longer part of the region. */
  #ofRegion(is: (status: Peer['status']) => boolean): readonly Peer[] {
    const { peers, store } = this.#deps;
    const state = store.snapshot();
    return peers
      .others()
      .filter(({ region, status }) => region === this.#self.region && is(status))
      .filter(({ id }) => !isHolderRevoked(state, 'server', id));
  }

  #onPeers(): void {
    const { clock } = this.#deps;
    const sinceIso = clock.nowIso();
    for (const { id, status } of [...this.members, ...this.left]) {
      if (this.#since.get(id)?.status !== status) this.#since.set(id, { status, sinceIso });
    }
  }

  /** Serves a read locally. While this server's etcd is unreachable, user reads are forwarded to the leader. */
  async #fromTables(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { AllowStale: stale = false, Forwarded: forwarded = false } = call.args as CommonFields;
    const { signal } = call.rpc;
    const { engine, clock, stopping } = this.#deps;
    const untilMs = clock.monotonicMs() + readIndexTimeoutMs;
    const mayPass = engine.shared && !stale && !forwarded && call.method.access.callers.includes('user');
    if (!mayPass) await this.#current(stale, signal);
    while (mayPass) {
      try {
        await this.#caughtUpSoon(signal);
        break;
      } catch (error) {
        if (signal.aborted) throw error;
        const passed = await this.#forwardToLeader(call).catch((failed: unknown) => {
          if (!connectionFailure(failed)) throw failed;
        });
        if (passed) return passed.reply;
        if (clock.monotonicMs() >= untilMs) throw error;
        await clock.sleep(leaderPollMs, AbortSignal.any([signal, stopping]));
      }
    }
    return this.#withLeaderContact(await local(), stale);
  }

  /** Forwards a read to the leader if it responds, and otherwise serves it from tables that may be stale. */
  async #atLeaderOrHere(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { AllowStale: stale = false } = call.args as CommonFields;
    if (!stale && this.#deps.engine.shared && !this.#deps.isLeader()) {
      const passed = await this.#forwardToLeader(call).catch((error: unknown) => {
        if (!connectionFailure(error) && !hasReason(error, 'no-leader')) throw error;
      });
      if (passed) return passed.reply;
    }
    return this.#withLeaderContact(await local(), true);
  }

  /** Waits until this server has applied the latest commit, as before a consistent read. */
  caughtUp(signal: AbortSignal): Promise<void> {
    return this.#current(false, signal);
  }

  /** Like `caughtUp`, but waits only briefly, and resolves also if there is no quorum. */
  async tryToCatchUp(): Promise<void> {
    if (this.#deps.engine.shared) await this.#caughtUpSoon(this.#deps.stopping).catch(() => {});
  }

  #caughtUpSoon(signal: AbortSignal): Promise<void> {
    return this.#readIndex.caughtUp(signal, this.#readIndex.isSilent ? silentStateMs : stateMs);
  }

  /** Waits until the tables are current, unless a stale read is allowed. */
  async #current(stale: boolean, signal: AbortSignal): Promise<void> {
    if (stale) return;
    if (this.#deps.engine.shared) await this.#readIndex.caughtUp(signal);
    else if ((await this.#leaderSoon(signal)) === undefined) throw noLeaderError();
  }

  /** Adds KnownLeader and LastContact to a follower's response. */
  #withLeaderContact(reply: unknown, stale: boolean): unknown {
    const { isLeader, engine } = this.#deps;
    if (!engine.shared || isLeader() || !isMeta(reply)) return reply;
    const { known, silenceMs = 0 } = this.contact;
    return stale
      ? { ...reply, KnownLeader: known !== undefined, LastContact: Math.round(silenceMs * 1e6) }
      : { ...reply, KnownLeader: true, LastContact: 0 };
  }

  /** Handles a call locally on the leader, and otherwise forwards it, retrying across leader changes. */
  async atLeader(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { clock, stopping, isLeader, engine } = this.#deps;
    const { rpc } = call;
    const { Forwarded: forwarded = false } = call.args as CommonFields;
    const untilMs = clock.monotonicMs() + (forwarded && engine.shared ? forwardedHoldMs : this.#holdMs());
    for (;;) {
      try {
        if (isLeader()) return await local();
        const passed = await this.#forwardToLeader(call);
        if (passed) return passed.reply;
      } catch (error) {
        if (!engine.shared || !mayTryAgain(call.method, error)) throw error;
        // Only this error tells another server that nothing was written, so that it may retry on the next leader.
        const isOver = stopping.aborted || clock.monotonicMs() >= untilMs;
        if (isOver) throw wasNotWritten(error) ? noLeaderError() : error;
      }
      if (clock.monotonicMs() >= untilMs || stopping.aborted) throw noLeaderError();
      await clock.sleep(leaderPollMs, AbortSignal.any([rpc.signal, stopping]));
    }
  }

  /** Forwards a call to the leader. Returns undefined if there is none yet. */
  async #forwardToLeader(call: IncomingCall<RpcMethod>): Promise<{ readonly reply: unknown } | undefined> {
    const { Forwarded: forwarded = false, NodeID, Node } = call.args as CommonFields;
    // The sender believes this server is the leader, and it may be about to be. Forwarding again could loop.
    const to = forwarded ? undefined : await this.contact.reachable();
    if (!to) return undefined;
    const { calls, metrics } = this.#deps;
    metrics.incr('nomad.rpc.forwarded');
    const { method, args } = forwardedCall(call, this.#self.region);
    const signal = AbortSignal.any([call.rpc.signal, to.lost]);
    const reply = await calls
      .to({ region: this.#self.region, address: to.leader.address })
      .call(method, args, { signal })
      .catch((error: unknown) => {
        throw to.lost.aborted && !call.rpc.signal.aborted ? leaderLost(error) : error;
      });
    if (call.method.access.bindsNode) call.rpc.bindNode(Node?.ID ?? NodeID ?? '');
    return { reply };
  }

  #holdMs(): number {
    return this.contact.known ? failoverHoldMs : leaderHoldMs;
  }

  /** Waits for a leader. Returns its address, `self`, or undefined on timeout. */
  async #leaderSoon(signal: AbortSignal): Promise<string | undefined> {
    const { clock, isLeader, stopping } = this.#deps;
    if (isLeader()) return 'self';
    const untilMs = clock.monotonicMs() + this.#holdMs();
    const either = AbortSignal.any([signal, stopping]);
    while (clock.monotonicMs() < untilMs && !stopping.aborted) {
      if (isLeader()) return 'self';
      const to = this.contact.known && (await this.contact.reachable());
      if (to) return to.leader.address;
      await clock.sleep(leaderPollMs, either);
    }
    return undefined;
  }
}

/** Whether a retry is safe: nothing was written, or the method is idempotent. */
function mayTryAgain(method: RpcMethod, error: unknown): boolean {
  if (wasNotWritten(error) || hasReason(error, 'audit-failed') || connectionFailure(error) === 'dial')
    return true;
  if (hasReason(error, 'no-leader')) return true;
  return connectionFailure(error) === 'lost' && method.access.repeatable === true;
}

function leaderLost(cause: unknown): AppError {
  return connectionError(
    'lost',
    'the leader changed or stopped responding during this call, so its outcome is unknown: check the result before you retry',
    { cause },
  );
}

function isMeta(reply: unknown): reply is QueryMeta {
  return typeof reply === 'object' && reply !== null && 'KnownLeader' in reply;
}

/**
 * Returns which server must handle an RPC method: the one that the method declares, or else the leader for writes and
 * the receiving server for reads.
 */
function routingTargetOf(method: RpcMethod | StreamMethod): ServingServer {
  const { place, rate, audit } = method.access;
  if (place) return place;
  // Some writes, such as garbage collection and restores, use a read request's format.
  const writes = ('effect' in method && method.effect === 'write') || rate === 'write' || audit === 'write';
  return writes ? 'leader' : 'tables';
}

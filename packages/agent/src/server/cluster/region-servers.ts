// SPDX-License-Identifier: MPL-2.0
// Routes each call to the server that must handle it. Forwarding grants no privileges: the first server checks the peer's
// certificate, and the handling server checks the token again.

import {
  make,
  type QueryMeta,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Status_HasNodeConn,
  type StreamMethod,
} from '@serai/api';
import { wasNotRecorded } from '#audit';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import { type Engine, isShared } from '#engine';
import { connectionError, connectionFailure, hasReason, type NodeConnections, type RpcStream } from '#rpc';
import { type StateStore, wasNotWritten } from '#state';
import type { IncomingCall } from '../authz/incoming-call.ts';
import { tokenBehind } from '../authz/session-secret.ts';
import type { CoreOptions } from '../core/options.ts';
import { changesGlobalAcl } from './global-changes.ts';
import { LeaderContact } from './leadership/leader-contact.ts';
import { passedOn } from './pass-on.ts';
import { isGone, type Peer, type Peers } from './peers.ts';
import { pipe } from './pipe.ts';
import { placeOf } from './place.ts';
import { noLeader, ReadIndex, readIndexTimeoutMs } from './read-index.ts';
import type { ServerCalls } from './server-calls.ts';

/** How long a call waits for a leader, in milliseconds. */
export const leaderHoldMs = 5_000;
/** How long a forwarded call waits for a leader, in milliseconds. The sender retries by itself. */
const forwardedHoldMs = 500;
/** Interval for polling for a leader, in milliseconds. */
const leaderPollMs = 50;
/** How long a read waits for this server's etcd before it is forwarded to the leader, in milliseconds. */
const stateMs = 2_000;
/** How long a read waits for this server's etcd if the previous request timed out, in milliseconds. */
const silentStateMs = 250;
/** Timeout for querying whether a server holds a node's connection, in milliseconds. */
const askNodeTimeoutMs = 3_000;

/** Services that `RegionServers` needs. */
export interface RegionServersDependencies {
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
  readonly Region?: string;
  readonly AllowStale?: boolean;
  readonly Forwarded?: boolean;
  readonly PassedOn?: boolean;
  readonly NodeID?: string;
  readonly Node?: { readonly ID: string } | null;
}

type Self = Pick<CoreOptions, 'region' | 'serverId'> & { readonly acl?: CoreOptions['acl'] };

/** Tracks the region's servers and forwards calls to the leader or to another region. */
export class RegionServers {
  readonly contact: LeaderContact;
  readonly #self: Self;
  readonly #with: RegionServersDependencies;
  readonly #readIndex: ReadIndex;
  readonly #since = new Map<string, { readonly status: string; readonly sinceIso: string }>();
  #startedIso = '';
  #replacing = false;
  #unsubscribe = (): void => {};

  constructor(self: Self, dependencies: RegionServersDependencies) {
    this.#self = self;
    this.#with = dependencies;
    this.#readIndex = new ReadIndex(dependencies);
    this.contact = new LeaderContact(self, {
      ...dependencies,
      neighbours: () => this.neighbours,
      onGone: ({ id }) => this.#replace(id),
    });
  }

  async start(): Promise<void> {
    const { peers, clock, engine } = this.#with;
    this.#startedIso = clock.nowIso();
    this.#unsubscribe = peers.onChange(() => this.#onPeers());
    this.#onPeers();
    if (engine.shared) await this.contact.start();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.contact.stop();
    await this.#with.calls.stop();
  }

  /** The other live servers of this region. */
  get neighbours(): readonly Peer[] {
    const { region } = this.#self;
    return this.#with.peers.others().filter((peer) => peer.region === region && peer.status === 'alive');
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
    return this.#with.peers.forget(name);
  }

  /** Returns when the server's status last changed, as seen from here, in RFC 3339. */
  stableSince(serverId: string): string {
    return this.#since.get(serverId)?.sinceIso ?? this.#startedIso;
  }

  /** All known regions, sorted. */
  get regions(): string[] {
    const others = this.#with.peers.others().filter(({ status }) => status !== 'left');
    return [...new Set([this.#self.region, ...others.map(({ region }) => region)])].sort();
  }

  /** Handles a call locally, or forwards it to the server that must handle it. */
  async answer(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { method, args, rpc } = call;
    if (placeOf(method) === 'self') return await local();
    const region = this.#otherRegion(args) ?? this.#authorityFor(method, args);
    if (region !== undefined)
      return await this.callRegion(
        region,
        method,
        { ...this.#abroad(args), Region: region } as never,
        rpc.signal,
      );
    switch (placeOf(method)) {
      case 'self':
      case 'here':
        return await local();
      case 'tables':
        return await this.#fromTables(call, local);
      case 'leader':
        return await this.atLeader(call, local);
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
    return await this.#eachOf(region, (peer) => this.#with.calls.to(peer).call(method, passed, { signal }));
  }

  async answerStream(
    call: IncomingCall<StreamMethod> & { readonly stream: RpcStream },
    local: () => Promise<void>,
  ): Promise<void> {
    const { method, args, rpc } = call;
    const { AllowStale: stale = false, Forwarded: forwarded = false } = args as CommonFields;
    const region = this.#otherRegion(args);
    const request = args as Record<string, unknown>;
    if (region !== undefined) {
      const wanted = this.#abroad(args);
      const remote = await this.#eachOf(region, (peer) =>
        this.#with.calls.to(peer).stream(method, { ...wanted, PassedOn: true }, { signal: rpc.signal }),
      );
      return await pipe(method, { caller: call.stream, remote, signal: rpc.signal });
    }
    const place = placeOf(method);
    if (place === 'tables') await this.#current(stale, rpc.signal);
    if (place !== 'leader' || this.#with.isLeader()) return await local();
    const leader = forwarded ? undefined : await this.#leaderSoon(rpc.signal);
    if (leader === 'self') return await local();
    if (!leader) throw noLeader();
    const remote = await this.#with.calls
      .to({ region: this.#self.region, address: leader })
      .stream(method, { ...request, Forwarded: true }, { signal: rpc.signal });
    await pipe(method, { caller: call.stream, remote, signal: rpc.signal });
  }

  /** Finds the server of this region that holds the node's connection. @throws AppError `not-found` */
  async holderOf(nodeId: string, signal: AbortSignal): Promise<Peer> {
    const { calls } = this.#with;
    const args = make(Status_HasNodeConn.request, {
      Region: this.#self.region,
      NodeID: nodeId,
      AllowStale: true,
    });
    const answers = await Promise.all(
      this.neighbours.map(async (peer) => {
        try {
          const options = { signal, timeoutMs: askNodeTimeoutMs };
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

  #ofRegion(is: (status: Peer['status']) => boolean): readonly Peer[] {
    const { region } = this.#self;
    return this.#with.peers.others().filter((peer) => peer.region === region && is(peer.status));
  }

  #onPeers(): void {
    const { clock } = this.#with;
    const sinceIso = clock.nowIso();
    for (const { id, status } of [...this.members, ...this.left]) {
      if (this.#since.get(id)?.status !== status) this.#since.set(id, { status, sinceIso });
    }
    const leader = this.contact.last;
    const gone = this.#with.peers.others().find((peer) => peer.id === leader?.id && isGone(peer));
    if (gone) void this.#replace(gone.id);
  }

  /** Replaces a dead leader without waiting for its lease. If it is still alive, its commits are fenced. */
  async #replace(id: string): Promise<void> {
    const { engine, log } = this.#with;
    if (!isShared(engine) || this.#replacing) return;
    this.#replacing = true;
    try {
      if (await engine.replaceLeader(id)) log.info('the leader is gone: this server is taking over', { id });
    } catch (error) {
      log.debug('leader not replaced', { id, error });
    } finally {
      this.#replacing = false;
    }
  }

  /** Returns the authoritative region if the call must go there. */
  #authorityFor(method: RpcMethod, args: unknown): string | undefined {
    const { acl, region } = this.#self;
    const authority = acl?.enabled ? (acl.authoritativeRegion ?? '') : '';
    if (authority === '' || authority === region) return undefined;
    return changesGlobalAcl(method, args, this.#with.store.snapshot()) ? authority : undefined;
  }

  /** Prepares a request for another region, replacing a web UI session secret with its token. */
  #abroad(args: unknown): Record<string, unknown> {
    const request = args as Record<string, unknown>;
    const { AuthToken: token } = request;
    return typeof token === 'string'
      ? { ...request, AuthToken: tokenBehind(this.#with.store.snapshot(), token) }
      : request;
  }

  /** Returns the request's region, or undefined if it is this one. */
  #otherRegion(args: unknown): string | undefined {
    const { Region: region, PassedOn: passedOn = false } = args as CommonFields;
    if (region === undefined || region === this.#self.region) return undefined;
    if (region === '') throw new AppError('invalid', 'missing region for target RPC', { status: 500 });
    // The sender still knows this server under its former region. Forwarding again would loop.
    if (passedOn) throw noPathTo(region, `the contacted server is now in region "${this.#self.region}"`);
    return region;
  }

  /** Calls a random server of the region, trying the next if it is unreachable. */
  async #eachOf<T>(region: string, call: (peer: Peer) => Promise<T>): Promise<T> {
    const { peers, random, metrics } = this.#with;
    const left = peers.others().filter((peer) => peer.region === region && peer.status === 'alive');
    metrics.incr('nomad.rpc.cross-region');
    for (;;) {
      const [peer] = left.splice(random.int(Math.max(1, left.length)), 1);
      if (!peer) throw new AppError('unavailable', 'No path to region');
      try {
        return await call(peer);
      } catch (error) {
        if (connectionFailure(error) !== 'dial') throw error;
        if (left.length === 0) throw outOfReach(region, error);
      }
    }
  }

  /** Serves a read locally. While this server's etcd is unreachable, user reads are forwarded to the leader. */
  async #fromTables(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { AllowStale: stale = false, Forwarded: forwarded = false } = call.args as CommonFields;
    const { signal } = call.rpc;
    const { engine, clock, stopping } = this.#with;
    const untilMs = clock.monotonicMs() + readIndexTimeoutMs;
    const mayPass = engine.shared && !stale && !forwarded && call.method.access.callers.includes('user');
    if (!mayPass) await this.#current(stale, signal);
    while (mayPass) {
      try {
        await this.#readIndex.caughtUp(signal, this.#readIndex.isSilent ? silentStateMs : stateMs);
        break;
      } catch (error) {
        if (signal.aborted) throw error;
        const passed = await this.#pass(call).catch((failed: unknown) => {
          if (!connectionFailure(failed)) throw failed;
        });
        if (passed) return passed.reply;
        if (clock.monotonicMs() >= untilMs) throw error;
        await clock.sleep(leaderPollMs, AbortSignal.any([signal, stopping]));
      }
    }
    return this.#honest(await local(), stale);
  }

  /** Waits until the tables are current, unless a stale read is allowed. */
  async #current(stale: boolean, signal: AbortSignal): Promise<void> {
    if (stale) return;
    if (this.#with.engine.shared) await this.#readIndex.caughtUp(signal);
    else if ((await this.#leaderSoon(signal)) === undefined) throw noLeader();
  }

  /** Adds KnownLeader and LastContact to a follower's response. */
  #honest(reply: unknown, stale: boolean): unknown {
    const { isLeader, engine } = this.#with;
    if (!engine.shared || isLeader() || !isMeta(reply)) return reply;
    const { known, silenceMs = 0 } = this.contact;
    return stale
      ? { ...reply, KnownLeader: known !== undefined, LastContact: Math.round(silenceMs * 1e6) }
      : { ...reply, KnownLeader: true, LastContact: 0 };
  }

  /** Handles a call locally on the leader, and otherwise forwards it, retrying across leader changes. */
  async atLeader(call: IncomingCall<RpcMethod>, local: () => Promise<unknown>): Promise<unknown> {
    const { clock, stopping, isLeader, engine } = this.#with;
    const { rpc } = call;
    const { Forwarded: forwarded = false } = call.args as CommonFields;
    const untilMs = clock.monotonicMs() + (forwarded && engine.shared ? forwardedHoldMs : leaderHoldMs);
    for (;;) {
      try {
        if (isLeader()) return await local();
        const passed = await this.#pass(call);
        if (passed) return passed.reply;
      } catch (error) {
        if (connectionFailure(error)) this.contact.doubt();
        if (!engine.shared || !mayTryAgain(call.method, error)) throw error;
        // Only this error tells another server that nothing was written, so that it may retry on the next leader.
        const isOver = stopping.aborted || clock.monotonicMs() >= untilMs;
        if (isOver) throw wasNotWritten(error) ? noLeader() : error;
      }
      if (clock.monotonicMs() >= untilMs || stopping.aborted) throw noLeader();
      await clock.sleep(leaderPollMs, AbortSignal.any([rpc.signal, stopping]));
    }
  }

  /** Forwards a call to the leader. Returns undefined if there is none yet. */
  async #pass(call: IncomingCall<RpcMethod>): Promise<{ readonly reply: unknown } | undefined> {
    const { Forwarded: forwarded = false, NodeID, Node } = call.args as CommonFields;
    const to = this.contact.answering;
    // The sender believes this server is the leader, and it may be about to be. Forwarding again could loop.
    if (forwarded || !to) return undefined;
    const { calls, metrics } = this.#with;
    metrics.incr('nomad.rpc.forwarded');
    const { method, args } = passedOn(call, this.#self.region);
    const signal = AbortSignal.any([call.rpc.signal, to.replaced]);
    const reply = await calls
      .to({ region: this.#self.region, address: to.leader.address })
      .call(method, args, { signal })
      .catch((error: unknown) => {
        throw to.replaced.aborted && !call.rpc.signal.aborted ? leaderReplaced(error) : error;
      });
    if (call.method.access.bindsNode) call.rpc.bindNode(Node?.ID ?? NodeID ?? '');
    return { reply };
  }

  /** Waits for a leader. Returns its address, `self`, or undefined on timeout. */
  async #leaderSoon(signal: AbortSignal): Promise<string | undefined> {
    const { clock, isLeader, stopping } = this.#with;
    if (isLeader()) return 'self';
    const untilMs = clock.monotonicMs() + leaderHoldMs;
    const either = AbortSignal.any([signal, stopping]);
    while (clock.monotonicMs() < untilMs && !stopping.aborted) {
      if (isLeader()) return 'self';
      if (this.contact.known) return this.contact.known.address;
      await clock.sleep(leaderPollMs, either);
    }
    return undefined;
  }
}

/** Whether a retry is safe: nothing was written, or the method is idempotent. */
function mayTryAgain(method: RpcMethod, error: unknown): boolean {
  if (wasNotWritten(error) || wasNotRecorded(error) || connectionFailure(error) === 'dial') return true;
  if (hasReason(error, 'no-leader')) return true;
  return connectionFailure(error) === 'lost' && method.access.repeatable === true;
}

function leaderReplaced(cause: unknown): AppError {
  return connectionError(
    'lost',
    'the leader changed during this call, so its outcome is unknown: check the result before you retry',
    { cause },
  );
}

function isMeta(reply: unknown): reply is QueryMeta {
  return typeof reply === 'object' && reply !== null && 'KnownLeader' in reply;
}

const noPathTo = (region: string, reason: string, cause?: unknown): AppError =>
  new AppError('unavailable', `No path to region "${region}": ${reason}`, { cause });

const outOfReach = (region: string, cause: unknown): AppError =>
  noPathTo(region, AppError.from(cause).message, cause);

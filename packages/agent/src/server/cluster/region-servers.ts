// SPDX-License-Identifier: MPL-2.0
// The servers together: which of them answers a call, and the way there. A call that is passed on brings no authority
// with it: who called was checked where it came in, and the token that it carries is checked again where it is answered.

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

/** How long a call waits for a leader that takes it. Milliseconds. */
export const leaderHoldMs = 5_000;
/** … when another server sent it, which will look again itself. */
const forwardedHoldMs = 500;
/** Between two looks for one. */
const leaderPollMs = 50;
/** For this server's own state, before the leader is asked to answer instead. Milliseconds. */
const stateMs = 2_000;
/** … when it did not answer the last time. */
const silentStateMs = 250;
/** For the answer whether a server has a node's connection. */
const askNodeTimeoutMs = 3_000;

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

  /** Other servers of this region that are there. */
  get neighbours(): readonly Peer[] {
    const { region } = this.#self;
    return this.#with.peers.others().filter((peer) => peer.region === region && peer.status === 'alive');
  }

  /** … and those that failed, until they are removed. */
  get members(): readonly Peer[] {
    return this.#ofRegion((status) => status === 'alive' || status === 'failed');
  }

  /** Those that said goodbye, or were told to go. */
  get left(): readonly Peer[] {
    return this.#ofRegion((status) => status === 'left');
  }

  forget(name: string): Promise<void> {
    return this.#with.peers.forget(name);
  }

  /** RFC 3339: since when the server is as it is, seen from here. */
  stableSince(serverId: string): string {
    return this.#since.get(serverId)?.sinceIso ?? this.#startedIso;
  }

  /** All regions that are known, sorted. */
  get regions(): string[] {
    const others = this.#with.peers.others().filter(({ status }) => status !== 'left');
    return [...new Set([this.#self.region, ...others.map(({ region }) => region)])].sort();
  }

  /** Answers here, or passes the call on to the server that has to. */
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

  /** To any server of another region. */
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

  /** The server of this region that has the node's connection. @throws AppError `not-found` when none has. */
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
          // A server that does not answer can't be the way either.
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

  /** Nobody has to wait until its lease ends. Harmless if it still lives: its commits are fenced. */
  async #replace(id: string): Promise<void> {
    const { engine, log } = this.#with;
    if (!isShared(engine) || this.#replacing) return;
    this.#replacing = true;
    try {
      if (await engine.replaceLeader(id)) log.info('the leader is gone: this server takes its place', { id });
    } catch (error) {
      log.debug('leader not replaced', { id, error });
    } finally {
      this.#replacing = false;
    }
  }

  /** undefined: this region decides about it itself. */
  #authorityFor(method: RpcMethod, args: unknown): string | undefined {
    const { acl, region } = this.#self;
    const authority = acl?.enabled ? (acl.authoritativeRegion ?? '') : '';
    if (authority === '' || authority === region) return undefined;
    return changesGlobalAcl(method, args, this.#with.store.snapshot()) ? authority : undefined;
  }

  /** A request for another region, which knows tokens, and no browser that is signed in here. */
  #abroad(args: unknown): Record<string, unknown> {
    const request = args as Record<string, unknown>;
    const { AuthToken: token } = request;
    return typeof token === 'string'
      ? { ...request, AuthToken: tokenBehind(this.#with.store.snapshot(), token) }
      : request;
  }

  /** undefined: it is for this region. */
  #otherRegion(args: unknown): string | undefined {
    const { Region: region, PassedOn: passedOn = false } = args as CommonFields;
    if (region === undefined || region === this.#self.region) return undefined;
    if (region === '') throw new AppError('invalid', 'missing region for target RPC', { status: 500 });
    // Who sent it thinks that this server is of that region: it was, before it was renamed. It must not go round.
    if (passedOn) throw noPathTo(region, `the server that was asked is of region "${this.#self.region}" now`);
    return region;
  }

  /** A server of the region at random; another one when it can't be reached. */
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

  /** While its own state is out of reach a server lets the leader answer, unless who calls has no token to show there. */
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

  /** What the tables hold is as new as the call asks for. */
  async #current(stale: boolean, signal: AbortSignal): Promise<void> {
    if (stale) return;
    if (this.#with.engine.shared) await this.#readIndex.caughtUp(signal);
    else if ((await this.#leaderSoon(signal)) === undefined) throw noLeader();
  }

  /** Answers of a follower say how old they may be. */
  #honest(reply: unknown, stale: boolean): unknown {
    const { isLeader, engine } = this.#with;
    if (!engine.shared || isLeader() || !isMeta(reply)) return reply;
    const { known, silenceMs = 0 } = this.contact;
    return stale
      ? { ...reply, KnownLeader: known !== undefined, LastContact: Math.round(silenceMs * 1e6) }
      : { ...reply, KnownLeader: true, LastContact: 0 };
  }

  /** Here, when this server leads; otherwise passed on to the leader, also to one that is elected meanwhile. */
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
        // Only these words tell another server that nothing was written, and that it may go on with the next leader.
        const isOver = stopping.aborted || clock.monotonicMs() >= untilMs;
        if (isOver) throw wasNotWritten(error) ? noLeader() : error;
      }
      if (clock.monotonicMs() >= untilMs || stopping.aborted) throw noLeader();
      await clock.sleep(leaderPollMs, AbortSignal.any([rpc.signal, stopping]));
    }
  }

  /** undefined: there is nobody to pass it to yet. */
  async #pass(call: IncomingCall<RpcMethod>): Promise<{ readonly reply: unknown } | undefined> {
    const { Forwarded: forwarded = false, NodeID, Node } = call.args as CommonFields;
    const to = this.contact.answering;
    // Who sent it thinks that this server leads. It may be about to; passing it on could go in circles.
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

  /** Address of the leader, `self`, or undefined when there is none in time. */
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

/** Nothing was done, or doing it again changes nothing. */
function mayTryAgain(method: RpcMethod, error: unknown): boolean {
  if (wasNotWritten(error) || wasNotRecorded(error) || connectionFailure(error) === 'dial') return true;
  if (hasReason(error, 'no-leader')) return true;
  return connectionFailure(error) === 'lost' && method.access.repeatable === true;
}

function leaderReplaced(cause: unknown): AppError {
  return connectionError(
    'lost',
    'the leader was replaced while it had this call: nobody knows whether it was done, so look before you try again',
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

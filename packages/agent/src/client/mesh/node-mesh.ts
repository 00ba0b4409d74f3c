// SPDX-License-Identifier: MPL-2.0
// The client's side of the service mesh: follows the servers' rules and endpoints, keeps the certificates of local
// services fresh, and feeds both to the proxy process and to native tasks. Without mesh allocations it makes no call,
// and without sidecars it runs no process.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Mesh_GetNodeView, Mesh_Report, Mesh_SignAlloc, make, type Node } from '@serai/api';
import {
  AppError,
  backoffMs,
  type Clock,
  installPaths,
  type Logger,
  type Metrics,
  Notifier,
  type Random,
  TaskSet,
  type Timer,
} from '#base';
import {
  type MeshAlloc,
  type MeshProxyConfig,
  type MeshProxyReport,
  maxMeshFlushMs,
  meshFlushMs,
  meshInstanceKey,
  meshProxySetup,
  meshRenewalMs,
  obtainMeshCredential,
  splitMeshKey,
} from '#mesh';
import type { RpcCaller } from '#rpc';
import { KeptProcess, readBootId } from '#supervisor';
import {
  emptyMeshState,
  isMeshUnused,
  loadMeshState,
  localMeshInstances,
  type MeshNodeState,
  saveMeshState,
} from './mesh-store.ts';
import { NodeMeshTraffic } from './mesh-traffic.ts';
import { NativeServices } from './native-services.ts';

/** The period in which a mesh proxy without sidecars delivers what the stopped allocations have already sent. */
export class ProxyFlush {
  readonly #clock: Clock;
  readonly #onDone: () => void;
  #timer: Timer | undefined;
  #deadlineMs = 0;

  constructor(clock: Clock, onDone: () => void) {
    this.#clock = clock;
    this.#onDone = onDone;
  }

  get isActive(): boolean {
    return this.#timer !== undefined;
  }

  start(): void {
    this.#deadlineMs = this.#clock.monotonicMs() + maxMeshFlushMs;
    this.#wait();
  }

  /** Extends the period. Call it whenever the proxy reports an open connection. */
  extend(): void {
    if (this.isActive && this.#clock.monotonicMs() <= this.#deadlineMs) this.#wait();
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wait(): void {
    this.cancel();
    this.#timer = this.#clock.after(meshFlushMs, () => {
      this.#timer = undefined;
      this.#onDone();
    });
  }
}

/** The user and group ID of the mesh proxy. It is outside the ranges that distributions and systemd assign. */
const proxyUid = 65_530;
/** The proxy trusts only the mesh's roots, so Node need not load the public CAs that it bundles. */
const nodeFlags = ['--use-openssl-ca'];
/** Time in milliseconds after which the servers confirm a node's mesh rules and endpoints even if nothing changed. */
const viewWaitMs = 30_000;
/** Timeout in milliseconds for a client's mesh RPCs, beyond the wait of a blocking query. Then the call is retried. */
const meshCallTimeoutMs = 10_000;
/** Interval in milliseconds at which changed traffic counts are reported. */
const tickMs = 1_000;
/** Time in milliseconds without traffic or changes after which reports pause. By then, all denials are audited. */
const quietMs = 15_000;
/** Maximum time in milliseconds between two checks of the mesh certificates, in case the wall clock jumps. */
const maxCertificateWaitMs = 60_000;
/** Minimum time in milliseconds between two mesh reports without new denials. */
const reportMs = 5_000;
/** Minimum time in milliseconds between two views, and between two writes of the mesh state. */
const paceMs = 50;
const denialsPerReport = 100;
const retry = { minMs: 250, maxMs: 2_000 };

/** The RPC client, clock, logger, metrics and node with which a client runs its part of the service mesh. */
export interface NodeMeshDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly node: () => Node;
}

/**
 * A client's part of the service mesh: keeps the rules, endpoints and certificates current for the one proxy that acts
 * as the sidecar of all allocations on the node.
 */
export class NodeMesh {
  readonly natives: NativeServices;
  readonly #region: string;
  readonly #path: string;
  readonly #deps: NodeMeshDependencies;
  readonly #work: TaskSet;
  readonly #proxy: KeptProcess<MeshProxyConfig, MeshProxyReport>;
  readonly #traffic: NodeMeshTraffic;
  readonly #flush: ProxyFlush;
  readonly #changed = new Notifier();
  readonly #activity = new Notifier();
  /** When there last was something to report. */
  #activeMs = 0;
  #state: MeshNodeState = emptyMeshState();
  /** Aborted when the set of allocations changes. */
  #allocsChanged = new AbortController();
  #isStarted = false;
  #revision = 0;
  /** The last error of each kind of call, until it succeeds again. */
  readonly #failures = new Map<string, string>();

  constructor(
    { region, stateDir }: { readonly region: string; readonly stateDir: string },
    dependencies: NodeMeshDependencies,
  ) {
    const { clock, log } = dependencies;
    this.#region = region;
    this.#path = join(stateDir, 'mesh', 'state.json');
    this.#deps = dependencies;
    this.#work = new TaskSet(log);
    this.#traffic = new NodeMeshTraffic(dependencies);
    this.#flush = new ProxyFlush(clock, () => this.#update());
    this.natives = new NativeServices({
      rpc: dependencies.rpc,
      clock,
      region,
      changed: this.#changed,
      state: () => this.#state,
      onTasksChanged: () => this.#onAllocsChanged(),
      count: (traffic) => {
        this.#traffic.count(traffic);
        this.#noteActivity();
      },
    });
    const entry = fileURLToPath(installPaths.worker('mesh/proxy/mesh-worker'));
    this.#proxy = new KeptProcess(
      { name: 'mesh', directory: join(stateDir, 'mesh', 'proxy'), entry, uid: proxyUid, nodeFlags },
      {
        clock,
        random: dependencies.random,
        log,
        onReport: (report, pid) => {
          this.#traffic.add(report, { pid, nowMs: clock.monotonicMs(), local: this.#identities() });
          if (report.some(({ Open }) => Open > 0)) this.#flush.extend();
          this.#noteActivity();
        },
        onChange: () => this.#noteActivity(),
      },
    );
  }

  /** Resumes from the stored state. Call it before allocations are restored. */
  async start(): Promise<void> {
    if (!existsSync(dirname(this.#path))) return;
    this.#state = await loadMeshState(this.#path, readBootId(), this.#deps.log);
    this.#update();
  }

  /** Leaves the proxy running, unless no allocation needs it. */
  async stop(): Promise<void> {
    await this.#work.stop();
    this.#flush.cancel();
    if (this.#isStarted) {
      await this.#attempt('save the mesh state', () => saveMeshState(this.#path, readBootId(), this.#state));
      if (this.#state.allocs.size === 0) {
        this.#proxy.set(null);
        await this.#attempt('stop the mesh proxy', () => this.#proxy.applied());
      }
    }
    await this.#proxy.stop();
  }

  /** Whether exactly these sidecars of an allocation are served already, as after a restart of the agent. */
  serves(allocId: string, alloc: MeshAlloc): boolean {
    return JSON.stringify(this.#state.allocs.get(allocId)) === JSON.stringify(alloc);
  }

  /** Starts serving an allocation's sidecars. */
  add(allocId: string, alloc: MeshAlloc): void {
    this.#state.allocs.set(allocId, alloc);
    this.#onAllocsChanged();
  }

  /**
   * Waits until an allocation's sidecars have certificates and rules, and listen. `onWaiting` gets each new obstacle.
   * @throws AppError if the proxy can't listen for it
   */
  async untilReady(allocId: string, signal: AbortSignal, onWaiting: (reason: string) => void): Promise<void> {
    const isReady = ({ identity }: { readonly identity: string }): boolean =>
      (this.#state.credentials.get(identity)?.leaf.NotAfterMs ?? 0) > this.#deps.clock.nowMs() &&
      this.#state.view?.Sources?.[meshInstanceKey({ allocId, identity })] !== undefined;
    for (
      let told = '';
      this.#state.allocs.get(allocId)?.sidecars.every(isReady) === false;
      await this.#changed.next(signal)
    ) {
      const [reason = told] = this.#failures.values();
      if (reason !== told) onWaiting(reason);
      told = reason;
    }
    const problem = (await this.#proxy.applied(signal))[allocId];
    if (problem !== undefined) throw new AppError('unavailable', `the mesh proxy ${problem}`);
  }

  /** Stops serving the allocations for which `isGone` is true. */
  remove(isGone: (allocId: string) => boolean): void {
    const { allocs, natives } = this.#state;
    const gone = new Set(this.#allocIds().filter(isGone));
    if (gone.size === 0) return;
    const hadSidecars = allocs.size > 0;
    for (const allocId of gone) allocs.delete(allocId);
    if (hadSidecars && allocs.size === 0) this.#flush.start();
    for (const [key, { AllocID }] of natives) if (gone.has(AllocID)) natives.delete(key);
    const local = this.#identities();
    for (const identity of this.#state.credentials.keys())
      if (!local.has(identity)) this.#state.credentials.delete(identity);
    this.#onAllocsChanged();
  }

  /** Whether an allocation of this node is in the mesh. */
  get isUsed(): boolean {
    return this.#identities().size > 0;
  }

  get #stateAgeMs(): number {
    const { viewMs } = this.#state;
    return viewMs === 0 ? 0 : Math.max(0, this.#deps.clock.nowMs() - viewMs);
  }

  #identities(): Set<string> {
    return new Set(localMeshInstances(this.#state).map(({ identity }) => identity));
  }

  #allocIds(): string[] {
    return [...new Set(localMeshInstances(this.#state).map(({ allocId }) => allocId))];
  }

  #onAllocsChanged(): void {
    this.#allocsChanged.abort();
    this.#allocsChanged = new AbortController();
    this.#update();
  }

  #update(): void {
    const { allocs, view, credentials } = this.#state;
    if (allocs.size === 0 && !this.#flush.isActive) this.#proxy.set(null);
    else if (view) this.#proxy.set(meshProxySetup(allocs, view, credentials));
    this.#revision += 1;
    this.#changed.notify();
    this.#noteActivity();
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { metrics } = this.#deps;
    const unregister = metrics.onRead(() => {
      if (this.isUsed)
        metrics.gauge('nomad.client.mesh.state_age_seconds', Math.round(this.#stateAgeMs / 1000));
    });
    this.#work.signal.addEventListener('abort', unregister);
    this.#work.run('mesh view', (signal) => this.#followView(signal));
    this.#work.run('mesh certificates', (signal) => this.#renewCertificates(signal));
    this.#work.run('mesh reports', (signal) => this.#report(signal));
    this.#work.run('mesh state', (signal) => this.#save(signal));
  }

  #noteActivity(): void {
    this.#activeMs = this.#deps.clock.monotonicMs();
    this.#activity.notify();
  }

  /** Returns whether it succeeded. A failure is logged once. */
  async #attempt(what: string, work: () => Promise<unknown>, signal?: AbortSignal): Promise<boolean> {
    try {
      await work();
      this.#failures.delete(what);
      return true;
    } catch (error) {
      if (signal?.aborted) return true;
      const { message } = AppError.from(error);
      if (!this.#failures.has(what)) this.#deps.log.warn(`failed to ${what}`, { error: message });
      this.#failures.set(what, `failed to ${what}: ${message}`);
      this.#changed.notify();
      this.#noteActivity();
      return false;
    }
  }

  #credentials(): { Region: string; NodeID: string; AuthToken: string } {
    const { ID, SecretID } = this.#deps.node();
    return { Region: this.#region, NodeID: ID, AuthToken: SecretID };
  }

  async #followView(stopping: AbortSignal): Promise<void> {
    const { rpc, clock } = this.#deps;
    let Digest = '';
    let failures = 0;
    let askedFor = this.#allocsChanged;
    for (;;) {
      while (isMeshUnused(this.#state)) await this.#changed.next(stopping);
      if (askedFor !== this.#allocsChanged || failures > 0) Digest = '';
      askedFor = this.#allocsChanged;
      // Only a waiting query is given up, so that constant changes can't keep every response away.
      const signal = Digest === '' ? stopping : AbortSignal.any([stopping, askedFor.signal]);
      const own = {
        AllocIDs: this.#allocIds(),
        Digest,
        MinQueryIndex: Digest === '' ? 0 : 1,
        MaxQueryTime: viewWaitMs * 1e6,
      };
      const fetchView = async (): Promise<void> => {
        const args = make(Mesh_GetNodeView.request, { ...this.#credentials(), ...own });
        const reply = await rpc.call(Mesh_GetNodeView, args, {
          signal,
          timeoutMs: viewWaitMs + meshCallTimeoutMs,
        });
        this.#state.viewMs = clock.nowMs();
        if (reply.Digest === Digest) return;
        [Digest, this.#state.view] = [reply.Digest, reply.View];
        this.#update();
      };
      failures = (await this.#attempt('fetch the mesh rules', fetchView, signal)) ? 0 : failures + 1;
      await clock.sleep(failures === 0 ? paceMs : backoffMs(retry, failures - 1), stopping);
    }
  }

  async #renewCertificates(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    /** When each identity may be signed again. A new certificate can precede the view that has its root. */
    const pausedUntilMs = new Map<string, number>();
    const dueInMs = (identity: string): number => {
      const known = this.#state.credentials.get(identity);
      const trust = this.#state.view?.Trust;
      if (known && !trust) return Number.POSITIVE_INFINITY;
      const renewalMs = known && trust ? meshRenewalMs(known.leaf, trust) - clock.nowMs() : 0;
      return Math.max(renewalMs, (pausedUntilMs.get(identity) ?? 0) - clock.monotonicMs());
    };
    for (;;) {
      const revision = this.#revision;
      const local = this.#identities();
      for (const identity of local) {
        if (dueInMs(identity) > 0) continue;
        await this.#attempt(
          `get a mesh certificate for ${identity}`,
          () => this.#sign(identity, signal),
          signal,
        );
        pausedUntilMs.set(identity, clock.monotonicMs() + retry.maxMs);
      }
      for (const identity of pausedUntilMs.keys()) {
        if (local.has(identity)) continue;
        pausedUntilMs.delete(identity);
        this.#failures.delete(`get a mesh certificate for ${identity}`);
      }
      signal.throwIfAborted();
      const waitMs = Math.min(maxCertificateWaitMs, ...local.values().map(dueInMs));
      if (revision === this.#revision) await Notifier.anyWithin([this.#changed], waitMs, { clock, signal });
    }
  }

  async #sign(identity: string, signal: AbortSignal): Promise<void> {
    const instances = localMeshInstances(this.#state).filter((each) => each.identity === identity);
    // The servers certify only allocations that have not ended. The newest one with rules is the least likely to have.
    const AllocID = (
      instances.findLast((each) => this.#state.view?.Sources?.[meshInstanceKey(each)]) ?? instances.at(-1)
    )?.allocId;
    if (AllocID === undefined) return;
    const credential = await obtainMeshCredential(async (RequestPEM) => {
      const args = make(Mesh_SignAlloc.request, {
        ...this.#credentials(),
        AllocID,
        Name: splitMeshKey(identity).name,
        RequestPEM,
      });
      return (await this.#deps.rpc.call(Mesh_SignAlloc, args, { signal, timeoutMs: meshCallTimeoutMs })).Leaf;
    });
    if (!this.#identities().has(identity)) return;
    this.#state.credentials.set(identity, credential);
    this.#update();
  }

  async #report(signal: AbortSignal): Promise<void> {
    const { rpc, clock } = this.#deps;
    for (let sent = { text: '', atMs: -viewWaitMs, allocs: 0 }; ; await clock.sleep(tickMs, signal)) {
      while (isMeshUnused(this.#state) && sent.allocs === 0) await this.#changed.next(signal);
      const dueInMs = sent.atMs + viewWaitMs - clock.monotonicMs();
      if (clock.monotonicMs() - this.#activeMs > quietMs)
        await Notifier.anyWithin([this.#activity], dueInMs, { clock, signal });
      const { credentials } = this.#state;
      const nowMs = clock.monotonicMs();
      const content = {
        Allocations: this.#allocIds().length,
        RootIDs: [...credentials.values()].map(({ leaf }) => leaf.RootID),
        Problem:
          [...this.#failures].find(([what]) => what !== 'report to the servers')?.[1] ?? this.#proxy.problem,
        Traffic: this.#traffic.publish({ nowMs, local: this.#identities() }),
      };
      const { due: Denials, recorded } = this.#traffic.denials(nowMs, denialsPerReport);
      const text = JSON.stringify(content);
      if (Denials.length === 0 && nowMs - sent.atMs < (text === sent.text ? viewWaitMs : reportMs)) continue;
      const send = async (): Promise<void> => {
        const args = make(Mesh_Report.request, {
          ...this.#credentials(),
          ...content,
          Denials,
          StateAge: this.#stateAgeMs * 1e6,
        });
        await rpc.call(Mesh_Report, args, { signal, timeoutMs: meshCallTimeoutMs });
        recorded();
        sent = { text, atMs: nowMs, allocs: content.Allocations };
      };
      await this.#attempt('report to the servers', send, signal);
    }
  }

  async #save(signal: AbortSignal): Promise<void> {
    for (let saved = isMeshUnused(this.#state) ? this.#revision : 0; ; ) {
      while (saved === this.#revision) await this.#changed.next(signal);
      const revision = this.#revision;
      const isSaved = await this.#attempt('save the mesh state', () =>
        saveMeshState(this.#path, readBootId(), this.#state),
      );
      if (isSaved) saved = revision;
      await this.#deps.clock.sleep(isSaved ? paceMs : retry.maxMs, signal);
    }
  }
}

// SPDX-License-Identifier: MPL-2.0
// The leader-only services. Each commit's changed rows are passed to the interested queues, so writes need not know them.

import type { Allocation, Evaluation, Node } from '@serai/api';
import { minuteMs, TaskSet, type Timer } from '#base';
import { hasQuotaUsageDropped, isClientTerminal, isNomadNode } from '#model';
import {
  type CommitListener,
  endSession,
  initializeState,
  type QuotaUsageRow,
  type RowChange,
  raiseSchemaVersion,
  recordLeader,
  type StateSnapshot,
  schedulerConfigKey,
  silentNodes,
} from '#state';
import { replicateFromAuthoritativeRegion } from '../acl/regions/replication.ts';
import { GitSourceSync } from '../apply/git-sync.ts';
import { watchForSuccessor } from '../backup/target.ts';
import { GossipKeyRotator } from '../cluster/gossip/key-rotation.ts';
import { serverIdOf } from '../cluster/node-server.ts';
import { makeInitialToken } from '../consul/acl/token-writes.ts';
import { CatalogMirror } from '../consul/catalog-mirror.ts';
import { isRebooting } from '../core/reboot-turn.ts';
import { stampFor } from '../core/stamp.ts';
import { DeploymentWatcher } from '../deployments/deployment-watcher.ts';
import { ImagePuller } from '../deployments/image-puller.ts';
import { RestartWatcher } from '../deployments/restart-watcher.ts';
import { Drainer } from '../drain/drainer.ts';
import { collectImages } from '../images/collect.ts';
import { IngressController } from '../ingress/controller.ts';
import { releaseIngressPorts } from '../ingress/port-holds.ts';
import { PeriodicDispatcher } from '../jobs/launch/periodic.ts';
import { MachineReconciler } from '../machines/reconciler.ts';
import type { LiveNode, NodeKind } from '../nodes/heartbeats.ts';
import { nodeDescriptions } from '../nodes/node-descriptions.ts';
import { acceptsAllocs, changesPlacement, statusAfterMissedHeartbeat } from '../nodes/node-evaluations.ts';
import { changeNodeStatus } from '../nodes/node-status.ts';
import { NotificationService } from '../notify/notifier.ts';
import type { Activity } from '../operations/context.ts';
import { OperationDriver } from '../operations/driver.ts';
import { followUpProjects } from '../projects/follow-up.ts';
import { serviceSchedules } from '../projects/schedule.ts';
import { replaceGossipKey } from '../stolen/server-keys.ts';
import { expireVariableLock } from '../variables/variable-endpoints.ts';
import type { LostLock } from '../variables/variable-locks.ts';
import { VaultKeyPublisher } from '../vault/key-publisher.ts';
import { VaultRevoker } from '../vault/revoker.ts';
import { CsiClaimWatcher } from '../volumes/csi/claim-watcher.ts';
import { releaseVolumes, vanishedHolders } from '../volumes/holds.ts';
import { VolumeFinisher } from '../volumes/volume-finisher.ts';
import { GarbageCollector } from './collector.ts';
import type { LeaderContext } from './context.ts';
import { Duties } from './duties.ts';
import { leaderDuties } from './duty-list.ts';
import { offerLeaderGauges } from './gauges.ts';
import { finishMigrations, migrateState } from './migrations.ts';
import { WorkerPool } from './workers.ts';

/** The services and timers of one leadership term. */
interface Term {
  readonly tasks: TaskSet;
  readonly deployments: DeploymentWatcher;
  readonly images: ImagePuller;
  readonly restarts: RestartWatcher;
  readonly drainer: Drainer;
  readonly periodic: PeriodicDispatcher;
  readonly revoker: VaultRevoker;
  readonly vaultKeys: VaultKeyPublisher;
  readonly catalog: CatalogMirror;
  readonly csiClaims: CsiClaimWatcher;
  readonly volumes: VolumeFinisher;
  readonly machines: MachineReconciler;
  readonly operations: OperationDriver;
  readonly timers: Timer[];
  /** The functions that end the term's subscriptions. */
  readonly subscriptions: (() => void)[];
  duties?: Duties;
}

/** Starts and stops the leader-only services: scheduling, heartbeats, deployments, drains and garbage collection. */
export class Leader {
  readonly #context: LeaderContext;
  readonly #collector: GarbageCollector;
  readonly #notifications: NotificationService;
  readonly gitSources: GitSourceSync;
  /** This server's scheduler workers. */
  readonly workers: WorkerPool;
  #term: Term | undefined;
  #leading = false;

  constructor(context: LeaderContext) {
    this.#context = context;
    this.#collector = new GarbageCollector(context);
    this.#notifications = new NotificationService(context);
    this.gitSources = new GitSourceSync(context);
    this.workers = new WorkerPool(context);
  }

  get leading(): boolean {
    return this.#leading;
  }

  /** Number of Vault tokens waiting to be revoked. */
  get revoking(): number {
    return this.#term?.revoker.waiting ?? 0;
  }

  /** Returns what an operation is doing, if this server is carrying it out. */
  operationActivity(id: string): Activity | undefined {
    return this.#term?.operations.activityOf(id);
  }

  /** Starts the leader's services. The tables must be current and the write loop running. */
  async establish(): Promise<void> {
    if (this.#term) return;
    const { store, broker, blocked, log } = this.#context;
    const tasks = new TaskSet(log);
    const term: Term = {
      tasks,
      deployments: new DeploymentWatcher(this.#context, tasks),
      images: new ImagePuller(this.#context, tasks),
      restarts: new RestartWatcher(this.#context, tasks),
      drainer: new Drainer(this.#context, tasks),
      periodic: new PeriodicDispatcher(this.#context, tasks, serviceSchedules),
      revoker: new VaultRevoker(this.#context, tasks),
      vaultKeys: new VaultKeyPublisher(this.#context),
      catalog: new CatalogMirror(this.#context, tasks),
      csiClaims: new CsiClaimWatcher(this.#context, tasks),
      volumes: new VolumeFinisher(this.#context, tasks),
      machines: new MachineReconciler(this.#context, tasks),
      operations: new OperationDriver(this.#context, tasks),
      timers: [],
      subscriptions: [],
    };
    this.#term = term;
    await this.#initialize();
    // This server stepped down during the write.
    if (this.#term !== term) return;
    term.subscriptions.push(store.onCommit(this.#onCommit), offerLeaderGauges(this.#context));
    broker.setEnabled(true);
    blocked.setEnabled(true);
    this.#restore(term, store.snapshot());
    this.workers.start(tasks);
    term.vaultKeys.start(tasks);
    this.#startDuties(term);
    this.#startTimers(term);
    tasks.run('global ACLs', (signal) => replicateFromAuthoritativeRegion(this.#context, signal));
    tasks.run('backup target', (signal) => watchForSuccessor(this.#context, signal));
    tasks.run('ingress ports', (signal) => releaseIngressPorts(this.#context, signal));
    tasks.run('ingress', (signal) => new IngressController(this.#context, tasks).run(signal));
    this.#leading = true;
    log.info('cluster leadership acquired', { index: store.index });
  }

  /** Writes the initial state and the leader row that other servers read, and migrates old data. */
  async #initialize(): Promise<void> {
    const { writes, options, rpcAddress, engine } = this.#context;
    const self = {
      ServerID: options.serverId,
      Name: `${options.name}.${options.region}`,
      Address: rpcAddress(),
    };
    const nowMs = this.#context.clock.nowMs();
    await writes.write('initialize state', (tx) => {
      const isNew = !tx.get('schedulerConfig', schedulerConfigKey);
      if (isNew) raiseSchemaVersion(tx, options.version.serai);
      initializeState(tx, options.defaultSchedulerConfig);
      if (engine.shared) recordLeader(tx, self, nowMs);
    });
    await migrateState(this.#context);
    // With a shared engine, a duty finishes them, once gossip has had time to find the other servers.
    if (!engine.shared) await finishMigrations(this.#context);
  }

  async stop(): Promise<void> {
    const term = this.#term;
    if (!term) return;
    const { broker, blocked, heartbeats, log } = this.#context;
    if (this.#leading) log.info('cluster leadership lost');
    this.#leading = false;
    this.#term = undefined;
    for (const unsubscribe of term.subscriptions) unsubscribe();
    for (const timer of term.timers) timer.cancel();
    broker.setEnabled(false);
    blocked.setEnabled(false);
    heartbeats.disable();
    this.#context.locks.disable();
    this.#context.sessions.disable();
    term.deployments.stop();
    term.restarts.stop();
    term.drainer.stop();
    term.periodic.stop();
    this.workers.stopped();
    await term.tasks.stop();
  }

  /** Collects everything terminal regardless of age (`system gc`). */
  collectAll(): Promise<void> {
    return this.#collect({ force: true });
  }

  /** Images come last, because collecting jobs releases them. */
  async #collect(options: { readonly force: boolean }): Promise<void> {
    await this.#collector.collect(options);
    await collectImages(this.#context, options);
  }

  /** Handles a client's missed heartbeat. */
  readonly onNodeSilent = (nodeId: string): void => {
    const { store, heartbeats } = this.#context;
    // What a reboot has left on the node must not be replaced on another, away from its data.
    if (isRebooting(store.snapshot(), nodeId)) heartbeats.watchAgain(nodeId);
    else this.#term?.tasks.run('node silent', () => this.#markSilent(nodeId));
  };

  /** Retries the evaluations that may be waiting for a node that was absent. */
  readonly onNodePresent = (nodeId: string): void => {
    const { store, blocked } = this.#context;
    const node = store.snapshot().node(nodeId);
    // Nothing was written, so an evaluation that skipped the node may have the current index.
    if (node && acceptsAllocs(node)) blocked.unblock(node.ComputedClass, store.index + 1);
  };

  /** Handles a variable lock whose TTL expired. */
  readonly onLockLost = (lock: LostLock): void => {
    this.#term?.tasks.run('variable lock lost', () => expireVariableLock(this.#context, lock));
  };

  /** Called when a catalog session's TTL expires. */
  readonly onSessionExpired = (id: string): void => {
    const { writes, clock } = this.#context;
    this.#term?.tasks.run('session expired', async () => {
      const nowMs = clock.nowMs();
      await writes.write('end session', (tx) => endSession(tx, id, nowMs));
    });
  };

  /** Requeues evaluations that were blocked on capacity. */
  readonly onUnblock = (evaluations: readonly Evaluation[]): void => {
    const { broker } = this.#context;
    broker.batch(() => {
      for (const evaluation of evaluations) broker.enqueue(evaluation);
    });
    this.#term?.duties?.wake();
  };

  #startDuties(term: Term): void {
    const { clock, store, conditions } = this.#context;
    const services = { ...term, notifications: this.#notifications, gitSources: this.gitSources };
    const duties = new Duties(leaderDuties(this.#context, services), { clock, tasks: term.tasks });
    const wake = (): void => duties.wake();
    term.duties = duties;
    term.timers.push(duties);
    term.subscriptions.push(store.onCommit(wake), conditions.onChange(wake));
  }

  /** Starts the work that is due after a fixed time, whatever happens meanwhile. */
  #startTimers(term: Term): void {
    const { clock, blocked, options } = this.#context;
    const every = (intervalMs: number, callback: () => void): void => {
      term.timers.push(clock.every(intervalMs, callback, { unref: true }));
    };
    every(minuteMs, () => {
      this.#collector.tick();
      blocked.unblockConflicts();
    });
    const rotation = new GossipKeyRotator(this.#context, (signal) => replaceGossipKey(this.#context, signal));
    every(minuteMs, () => term.tasks.run('gossip key', (signal) => rotation.run(signal)));
    const { keyring } = this.#context;
    every(keyring.options.gcIntervalMs, () => term.tasks.run('root keys', () => keyring.maintain()));
    every(options.gc.intervalMs, () => term.tasks.run('collect', () => this.#collect({ force: false })));
    every(options.gc.csiClaimIntervalMs, () =>
      term.tasks.run('collect CSI claims', (signal) => term.csiClaims.collect(signal)),
    );
  }

  #restore(term: Term, snapshot: StateSnapshot, isRestored = false): void {
    const { broker, blocked, heartbeats } = this.#context;
    broker.setPaused(snapshot.schedulerConfig().PauseEvalBroker);
    for (const evaluation of snapshot.openEvals('pending')) broker.enqueue(evaluation);
    for (const evaluation of snapshot.openEvals('blocked')) blocked.block(evaluation);
    // Capacity may have changed while there was no leader, so each gets one retry.
    blocked.unblockAll(snapshot.index);
    heartbeats.enable(liveNodes(snapshot), { isRestored });
    term.machines.reconcile();
    this.#context.locks.enable(snapshot);
    this.#context.sessions.enable(snapshot);
    this.#collector.restore();
    this.#notifications.reset();
    term.deployments.restore(snapshot);
    term.images.restore(snapshot);
    term.restarts.restore(snapshot);
    term.drainer.restore(snapshot);
    term.periodic.restore(snapshot);
    term.revoker.restore(snapshot);
    term.catalog.restore(snapshot);
    term.tasks.run('first token of the catalog', () => makeInitialToken(this.#context));
    term.csiClaims.restore(snapshot);
    term.volumes.restore(snapshot);
    term.tasks.run('volume holds', () => this.#releaseOwnerlessHolds());
    term.operations.reconcile();
    followUpProjects(this.#context, term.tasks);
  }

  /** Releases the volumes that are held by operations that a snapshot restore has removed. */
  async #releaseOwnerlessHolds(): Promise<void> {
    const { store, writes } = this.#context;
    for (const id of vanishedHolders(store.snapshot())) {
      const stamp = stampFor(this.#context);
      await writes.write('release volumes', (tx) => releaseVolumes(tx, id, stamp()));
    }
  }

  readonly #onCommit: CommitListener = ({ index, changes, reset, snapshot }) => {
    const term = this.#term;
    if (!term) return;
    if (reset) {
      // The snapshot contains the leader row of its own time and cluster.
      term.tasks.run('state after a restore', () => this.#initialize());
      const { broker, blocked, heartbeats } = this.#context;
      broker.setEnabled(false);
      blocked.setEnabled(false);
      heartbeats.disable();
      broker.setEnabled(true);
      blocked.setEnabled(true);
      broker.batch(() => this.#restore(term, snapshot, true));
      return;
    }
    this.#context.broker.batch(() => {
      for (const change of changes) this.#onChange(change, { index, snapshot });
    });
    this.#context.locks.onCommit(changes);
    this.#context.sessions.onCommit(changes);
    term.deployments.onCommit(changes);
    term.images.onCommit(changes, snapshot);
    term.restarts.onCommit(changes);
    term.drainer.onCommit(changes);
    term.periodic.onCommit(changes, snapshot);
    term.revoker.onCommit(changes, snapshot);
    term.vaultKeys.onCommit(changes);
    term.catalog.onCommit(changes, snapshot);
    term.csiClaims.onCommit(changes, snapshot);
    term.volumes.onCommit(changes);
    term.operations.onCommit(changes);
    followUpProjects(this.#context, term.tasks, changes);
  };

  #onChange(change: RowChange, at: { index: number; snapshot: StateSnapshot }): void {
    switch (change.table) {
      case 'evals':
        this.#onEvaluation(change.before as Evaluation | undefined, change.after as Evaluation | undefined);
        return;
      case 'nodes':
        this.#onNode(change.before as Node | undefined, change.after as Node | undefined, at.index);
        return;
      case 'allocs':
        this.#onAllocation(
          change.before as Allocation | undefined,
          change.after as Allocation | undefined,
          at,
        );
        return;
      case 'schedulerConfig':
        this.#context.broker.setPaused(at.snapshot.schedulerConfig().PauseEvalBroker);
        this.#context.blocked.unblockAll(at.index);
        return;
      case 'nodePools':
      case 'namespaces':
      case 'csiVolumes':
      case 'hostVolumes':
        this.#context.blocked.unblockAll(at.index);
        return;
      case 'csiClaims':
      case 'volumeClaims':
      case 'ingressPorts':
        if (!change.after) this.#context.blocked.unblockAll(at.index);
        return;
      case 'quotaSpecs':
      case 'quotaUsages':
        this.#onQuota(change, at.index);
        return;
      default:
        return;
    }
  }

  #onQuota({ key, before, after }: RowChange, index: number): void {
    const { blocked } = this.#context;
    if (!after) {
      blocked.forgetQuota(key);
      return;
    }
    const [was, is] = [before, after].map((row) => (row as QuotaUsageRow | undefined)?.Use);
    if (!was || !is || hasQuotaUsageDropped(was, is)) blocked.unblockQuota(key, index);
  }

  #onEvaluation(before: Evaluation | undefined, after: Evaluation | undefined): void {
    const { broker, blocked } = this.#context;
    // If only its index changed, because its plan was committed, its worker is still processing it.
    if (before && before.Status === after?.Status) return;
    if (after?.Status === 'pending') broker.enqueue(after);
    else if (after?.Status === 'blocked') blocked.block(after);
    else if (before) blocked.remove(before.ID);
  }

  #onNode(before: Node | undefined, after: Node | undefined, index: number): void {
    const { blocked, heartbeats } = this.#context;
    // A drained allocation may have been waiting for it.
    if (
      before &&
      acceptsAllocs(before) &&
      !(after && acceptsAllocs(after)) &&
      heartbeats.absent.has(before.ID)
    )
      blocked.unblock(before.ComputedClass, index);
    if (!after || after.Status === 'down') heartbeats.clear((after ?? before)?.ID ?? '');
    if (!after || !acceptsAllocs(after)) return;
    if (before && acceptsAllocs(before) && !changesPlacement(before, after)) return;
    blocked.unblock(after.ComputedClass, index);
    blocked.unblockNode(after.ID);
  }

  #onAllocation(
    before: Allocation | undefined,
    after: Allocation | undefined,
    at: { index: number; snapshot: StateSnapshot },
  ): void {
    if (!before || isClientTerminal(before)) return;
    if (after && !isClientTerminal(after)) return;
    const node = at.snapshot.node(before.NodeID);
    if (!node) return;
    this.#context.blocked.unblock(node.ComputedClass, at.index);
    this.#context.blocked.unblockNode(node.ID);
  }

  async #markSilent(nodeId: string): Promise<void> {
    const { heartbeats, log } = this.#context;
    let status: string | undefined;
    try {
      status = await this.#writeSilent(nodeId);
    } catch (error) {
      // The server is overloaded, so reset the timer to retry later.
      heartbeats.watchAgain(nodeId);
      throw error;
    }
    if (status === undefined) return;
    log.warn('node missed its heartbeat', { node_id: nodeId, status });
    // Keep a timer on a disconnected node. It is marked down once no allocation awaits its reconnection.
    if (status === 'disconnected') heartbeats.watchAgain(nodeId);
  }

  /** Marks a node down or disconnected and returns its status, or undefined if it has returned or was deleted. */
  async #writeSilent(nodeId: string): Promise<string | undefined> {
    const { writes, heartbeats } = this.#context;
    const stamp = stampFor(this.#context);
    const { result } = await writes.write('mark node silent', (tx) => {
      const node = tx.node(nodeId);
      // The node may have sent a heartbeat while this write was queued.
      if (!node || node.Status === 'down' || heartbeats.isTracking(nodeId)) return undefined;
      const at = stamp();
      const next = statusAfterMissedHeartbeat(tx, node, at.nowMs);
      if (next === node.Status) return next;
      const event = { message: 'Node heartbeat missed', subsystem: 'Cluster', timestamp: at.nowIso };
      const wasStopped = node.StatusDescription === nodeDescriptions.restarting;
      const description = wasStopped ? nodeDescriptions.stopped : node.StatusDescription;
      changeNodeStatus(tx, { nodeId, status: next, description, event }, at);
      return next;
    });
    return result;
  }
}

/** Lists the nodes that are not down. Disconnected ones count as long overdue. */
function* liveNodes(snapshot: StateSnapshot): Generator<LiveNode> {
  const silent = silentNodes(snapshot);
  for (const node of snapshot.nodes()) {
    const { ID: id, Status: status } = node;
    if (status === 'down') continue;
    const silentMs = status === 'disconnected' ? Number.MAX_SAFE_INTEGER : (silent[id] ?? 0);
    yield { id, silentMs, kind: kindOf(snapshot, node) };
  }
}

function kindOf(state: StateSnapshot, node: Node): NodeKind {
  if (node.StatusDescription === nodeDescriptions.restarting) return 'restarting';
  if (isNomadNode(node)) return 'nomad';
  return serverIdOf(state, node) === undefined ? 'client' : 'server';
}

// SPDX-License-Identifier: MPL-2.0
// The leader's recurring duties, and how long each may rest. Commits and changed conditions wake them all, so a duty
// needs to stay awake only for what neither announces.

import type { TaskSet } from '#base';
import { lastLeader, recordSilentNodes, silentNodes } from '#state';
import type { GitSourceSync } from '../apply/git-sync.ts';
import { BackupScheduler } from '../backup/scheduler.ts';
import { LeadershipTransfer } from '../cluster/leadership/transfer.ts';
import { publishServerHealth } from '../cluster/server-health.ts';
import type { CatalogMirror } from '../consul/catalog-mirror.ts';
import type { MachineReconciler } from '../machines/reconciler.ts';
import { probeTaskAddresses } from '../machines/task-addresses.ts';
import { retireMeshRoots } from '../mesh/retirement.ts';
import { ReplicaRebuilder } from '../moves/rebuilder.ts';
import { MoveScheduler } from '../moves/scheduler.ts';
import type { NotificationService } from '../notify/notifier.ts';
import { rebalanceAutomatically } from '../rebalance/step.ts';
import type { LeaderContext } from './context.ts';
import type { Duty } from './duties.ts';
import { Housekeeping } from './housekeeping.ts';
import { finishMigrations } from './migrations.ts';

/** Interval of probes, housekeeping, notifications and Git sources while they have work, in milliseconds. */
const promptMs = 1_000;
/** Interval at which backups and kept copies that are due are started, in milliseconds. */
const backupsMs = 5_000;
/** Interval between the rounds that probe task addresses, in milliseconds. */
const taskAddressesMs = 15_000;
/** Interval for the upkeep of the servers' records and health gauges, in milliseconds. */
const serversMs = 10_000;
/** Interval between the steps of an automatic rebalancing, in milliseconds. */
const rebalanceMs = 10_000;
/** Interval at which a replaced mesh root's holders are checked, in milliseconds. */
const meshRootsMs = 10_000;
/** Interval for recording which nodes have overdue heartbeats, in milliseconds. */
const silenceMs = 15_000;
/** Interval at which an unhealthy leader looks for a healthier server, in milliseconds. */
const handOverMs = 500;
/** Interval at which a healthy leader checks whether its followers reach it, in milliseconds. */
const reachabilityMs = 2_000;

/** The services of a leadership term that have recurring work. */
interface DutyServices {
  readonly tasks: TaskSet;
  readonly machines: MachineReconciler;
  readonly catalog: CatalogMirror;
  readonly notifications: NotificationService;
  readonly gitSources: GitSourceSync;
}

const restUnless = (hasWork: boolean): number => (hasWork ? 0 : Number.POSITIVE_INFINITY);

/** Returns the recurring duties of one leadership term. */
export function leaderDuties(context: LeaderContext, services: DutyServices): Duty[] {
  const { tasks, machines, notifications, gitSources } = services;
  const moves = new MoveScheduler(context);
  const backups = new BackupScheduler(context);
  const replicas = new ReplicaRebuilder(context);
  const housekeeping = new Housekeeping(context);
  // The probes of an earlier term are out of date.
  context.taskAddresses.clear();
  return [
    { name: 'machines', intervalMs: promptMs, run: () => machines.tick() },
    { name: 'notifications', intervalMs: promptMs, run: () => notifications.tick(tasks) },
    { name: 'housekeeping', intervalMs: promptMs, run: () => housekeeping.run().then(restUnless) },
    { name: 'Git sources', intervalMs: promptMs, run: () => gitSources.tick(tasks) },
    // Moves and restores go first, so that a backup that is due does not take their turn.
    {
      name: 'backups',
      intervalMs: backupsMs,
      run: async () => Math.min(await moves.tick(), await backups.tick()),
    },
    { name: 'replicated volumes', intervalMs: backupsMs, run: () => replicas.tick() },
    ...serverDuties(context, services),
    // No event announces a heartbeat that fails to arrive, so this duty never rests.
    { name: 'silent nodes', intervalMs: silenceMs, run: () => recordSilence(context).then(() => 0) },
    {
      name: 'task addresses',
      intervalMs: taskAddressesMs,
      run: (signal) => probeTaskAddresses(context, signal).then(restUnless),
    },
    {
      name: 'rebalance',
      intervalMs: rebalanceMs,
      run: (signal) => rebalanceAutomatically(context, signal).then(restUnless),
    },
    { name: 'mesh roots', intervalMs: meshRootsMs, run: () => retireMeshRoots(context).then(restUnless) },
  ];
}

function serverDuties(context: LeaderContext, { tasks, machines, catalog }: DutyServices): Duty[] {
  const { engine, servers, selfCheck, store } = context;
  const handOver = new LeadershipTransfer(context, () => lastLeader(store.snapshot())?.Term ?? 1);
  // Other servers come, go and fall behind without a commit.
  const mayHavePeers = (): boolean => Boolean(engine.shared) || servers.members.length > 0;
  return [
    {
      name: 'autopilot gauges',
      intervalMs: serversMs,
      run: (signal) => publishServerHealth(context, signal).then(() => restUnless(mayHavePeers())),
    },
    {
      name: 'hand over',
      // A single server has nobody to hand over to, and only logs its condition.
      intervalMs: engine.shared ? handOverMs : serversMs,
      run: () => {
        // A transfer that hangs must not delay the next attempt.
        tasks.run('hand over', (signal) => handOver.check(signal));
        // No event announces that the followers can't reach this server.
        return Math.min(
          restUnless(selfCheck.conditions.length > 0),
          engine.shared ? reachabilityMs : Infinity,
        );
      },
    },
    {
      name: 'server records',
      intervalMs: serversMs,
      run: () => {
        machines.tidyServers();
        return restUnless(mayHavePeers());
      },
    },
    { name: 'schema version', intervalMs: serversMs, run: () => finishMigrations(context).then(restUnless) },
    {
      name: 'catalog',
      intervalMs: serversMs,
      run: () => catalog.tick().then(() => restUnless(mayHavePeers() || catalog.hasExpiringRows)),
    },
  ];
}

/** Stores overdue heartbeats for the next leader. Usually there is nothing to write. */
async function recordSilence({ heartbeats, store, writes }: LeaderContext): Promise<void> {
  const state = store.snapshot();
  const overdue = Object.entries(heartbeats.overdue());
  const silent = overdue.filter(([id]) => state.node(id)?.Status !== 'disconnected');
  if (silent.length === 0 && Object.keys(silentNodes(state)).length === 0) return;
  await writes.write('silent nodes', (tx) => recordSilentNodes(tx, Object.fromEntries(silent)));
}

// SPDX-License-Identifier: MPL-2.0
// Prepares a backup of the state for a new machine: the old machines are lost, and nothing waits for them.

import type { BackupEntry, Node } from '@serai/api';
import { recoveryKeyId } from '#backup';
import { AppError } from '#base';
import { isClientTerminal } from '#model';
import type { Sealer } from '#secrets';
import {
  backupSettings,
  deleteNodes,
  markExposureGap,
  recordNewGossipKey,
  revokeCertSubject,
  rewrapRootKey,
  type Tx,
  updateBackupSettings,
  updateBackupSource,
} from '#state';
import { sealTarget, type TargetSecrets, unsealTarget } from '../backup/target.ts';
import type { Stamp } from '../core/stamp.ts';
import { nodeEvaluations } from '../nodes/node-evaluations.ts';
import { staysHeld, stopUnreachableAllocs } from '../volumes/holds.ts';
import { stateSourceRow } from '../volumes/sources.ts';
import { missingVolumes, startClusterRestore } from './cluster-restore.ts';
import { stopForTrial } from './trial-jobs.ts';

/** What `serai restore` knows besides the state. */
export interface Recovery extends TargetSecrets {
  /** The backup that is restored. */
  readonly backup: BackupEntry;
  /** The epoch of the restored cluster, or 0 if it must not write to the target. */
  readonly epoch: number;
  /** The names of the nodes that still run. */
  readonly surviving: readonly string[];
  /** Each root key, wrapped with the new server's sealing key. */
  readonly wrapped: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly sealer: Sealer;
}

/** Milliseconds after a restore at which backups resume even if some volumes are not restored yet. */
const firstBackupMs = 600_000;

/** Changes a restored state so that its jobs start on the new machine at once. Returns the lost nodes. */
export function adoptRecoveredState(tx: Tx, recovery: Recovery, stamp: Stamp): Node[] {
  const { target, surviving } = recovery;
  const nodes = [...tx.nodes()];
  const unknown = surviving.find((name) => !nodes.some(({ Name }) => Name === name));
  if (unknown !== undefined)
    throw new AppError(
      'invalid',
      `the backup has no node named ${JSON.stringify(unknown)}: it has ${nodes.map(({ Name }) => Name).join(', ')}`,
    );

  for (const [id, Wrapped] of recovery.wrapped)
    rewrapRootKey(tx, id, { Wrapped, SealingKeyMs: stamp.nowNs / 1e6 });
  const lost = nodes.filter(({ Name }) => !surviving.includes(Name));
  removeNodes(tx, lost, stamp);
  replaceCredentials(tx, stamp);
  adoptTarget(tx, recovery, stamp);
  dropOperations(tx);
  markExposureGap(tx);

  // Their jobs must wait for the data, instead of starting on an empty Docker volume.
  for (const { row, isLost } of missingVolumes(tx))
    if (isLost) updateBackupSource(tx, row, { Generation: row.Generation + 1 });
  const Trial = recovery.epoch === 0;
  if (Trial) stopForTrial(tx, stamp);
  startClusterRestore(
    tx,
    { URL: target.URL, Backup: recovery.backup.ID, Trial, Surviving: surviving },
    stamp,
  );
  updateBackupSource(tx, stateSourceRow(tx), ({ Backups }) => ({
    Backups: [recovery.backup, ...Backups],
    CleanedMs: stamp.nowMs,
  }));
  return lost;
}

/** Revokes the lost servers' certificates and machine tokens, and records a new gossip key. */
function replaceCredentials(tx: Tx, stamp: Stamp): void {
  for (const { Role, Holder } of [...tx.list('pkiHolders', { prefix: 'server/' })])
    revokeCertSubject(tx, Role, Holder, { at: stamp.nowIso, reason: 'lost before a restore' });
  recordNewGossipKey(tx, stamp.nowNs);
}

/** Makes the target that was restored from this cluster's own, and postpones its first backup. */
function adoptTarget(tx: Tx, recovery: Recovery, stamp: Stamp): void {
  const { target, key, sealer } = recovery;
  const before = backupSettings(tx);
  const nodeTarget = before?.URL === target.URL ? unsealTarget(sealer, before).nodeTarget : undefined;
  // The credentials in the backup may have been replaced since, and the target may be a copy.
  updateBackupSettings(tx, {
    URL: target.URL,
    KeyID: recoveryKeyId(key),
    Sealed: sealTarget(sealer, { target, nodeTarget, key }),
    NodeURL: nodeTarget?.URL ?? '',
    SupersededMs: 0,
    Epoch: recovery.epoch,
    IsMuted: recovery.epoch === 0,
    Writer: stamp.uuid(),
    RoundMs: 0,
    QuietUntilMs: stamp.nowMs + firstBackupMs,
    NextRun: new Date(stamp.nowMs + firstBackupMs).toISOString(),
  });
}

/** Deletes the lost cluster's operations, with their holds on usable volumes and their backup errors. */
function dropOperations(tx: Tx): void {
  for (const { ID } of [...tx.list('operations')]) tx.delete('operations', ID);
  for (const { OperationID } of [...tx.list('releaseDrafts')]) tx.delete('releaseDrafts', OperationID);
  for (const row of [...tx.list('backupSources')])
    updateBackupSource(tx, row, {
      ...(!staysHeld(row) && { HeldBy: '' }),
      Error: '',
      FailingSinceMs: 0,
    });
}

function removeNodes(tx: Tx, nodes: readonly Node[], stamp: Stamp): void {
  const evals = nodes.flatMap((node) => nodeEvaluations(tx, node, stamp));
  const allocs = nodes.flatMap(({ ID }) => tx.allocsByNode(ID)).filter((alloc) => !isClientTerminal(alloc));
  stopUnreachableAllocs(tx, allocs, 'its machine was lost before the cluster was restored', stamp);
  const oncePerJob = new Map(evals.map((each) => [`${each.Namespace}\0${each.JobID}`, each]));
  const ids = nodes.map(({ ID }) => ID);
  deleteNodes(tx, ids, [...oncePerJob.values()]);
}

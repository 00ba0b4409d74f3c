// SPDX-License-Identifier: MPL-2.0
// The backup target of a cluster: storing it, opening it, and making sure that it is still this cluster's.

import { type BackupSettings, BackupTargetSpec, decode, opt, str, struct } from '@serai/api';
import { chooseStateSnapshot, lineageOf, repositoryAt, type Snapshot } from '#backup';
import { AppError, dayMs, Secret } from '#base';
import type { Sealer } from '#secrets';
import {
  type BackupSettingsRow,
  backupSettings,
  isTrialCluster,
  type StateReader,
  stateSourceId,
  updateBackupSettings,
} from '#state';
import { backupTargetPurpose } from '../keyring/sealed-fields.ts';
import type { BackupContext, BackupTools } from './context.ts';
import { redactingRestic } from './redact.ts';

/** A backup target with its credentials, and the recovery key. */
export interface TargetSecrets {
  readonly target: BackupTargetSpec;
  /** The REST server that nodes use instead, so that they never get the credentials of the target. */
  readonly nodeTarget?: BackupTargetSpec | undefined;
  readonly key: Secret;
}

/** The cluster's backup target, ready for use. */
export interface OpenTarget extends TargetSecrets, BackupTools {
  readonly settings: BackupSettingsRow;
}

/** The pauses between a new leader's looks at the target. A successor shows there only with its first backup. */
const successorPauseSeconds = [1, 30, 150, 240, 300, 600];

const Stored = struct('BackupSecrets', {
  Target: BackupTargetSpec,
  NodeTarget: opt(BackupTargetSpec),
  RecoveryKey: str,
});

/** Encrypts a target's secrets for the state. */
export const sealTarget = (sealer: Sealer, { target, nodeTarget, key }: TargetSecrets): string =>
  sealer.seal(
    JSON.stringify({ Target: target, NodeTarget: nodeTarget, RecoveryKey: key.reveal() }),
    backupTargetPurpose,
  );

/** Decrypts a target's secrets. */
export function unsealTarget(sealer: Sealer, { Sealed }: BackupSettingsRow): TargetSecrets {
  const { Target, NodeTarget, RecoveryKey } = decode(
    Stored,
    JSON.parse(sealer.open(Sealed, backupTargetPurpose)),
  );
  return { target: Target, nodeTarget: NodeTarget ?? undefined, key: new Secret(RecoveryKey) };
}

/** Returns the nanoseconds between the rehearsals of a volume, by default a week, or 0 if they are off. */
export const rehearsalIntervalOf = ({ SkipsRehearsals, RehearsalInterval }: BackupSettingsRow): number =>
  SkipsRehearsals ? 0 : RehearsalInterval || 7 * dayMs * 1e6;

/** Returns the backup settings without what only the servers need. */
export function publicSettings(row: BackupSettingsRow): BackupSettings {
  const { URL, KeyID, Interval, KeepLast, KeepDaily, KeepWeekly, NextRun, NodeURL } = row;
  const RehearsalInterval = rehearsalIntervalOf(row);
  return {
    URL,
    KeyID,
    Interval,
    KeepLast,
    KeepDaily,
    KeepWeekly,
    NextRun,
    ...(NodeURL && { NodeURL }),
    ...(RehearsalInterval && { RehearsalInterval }),
  };
}

/** Returns what a server needs to use a target. */
export function toolsOf({ backupTools }: BackupContext): BackupTools {
  if (backupTools) return backupTools;
  throw new AppError('unsupported', 'this server has no data directory, so it cannot use a backup target');
}

/** Returns the cluster's backup target. @throws AppError `invalid` if it has none */
export function openTarget(context: BackupContext): OpenTarget {
  const settings = backupSettings(context.store.snapshot());
  if (!settings)
    throw new AppError('invalid', 'the cluster has no backup target: add one with "serai backup setup"');
  const { restic, directory } = toolsOf(context);
  return { ...unsealTarget(context.keyring, settings), restic: redactingRestic(restic), directory, settings };
}

/** Returns the address and credentials that a node gets. */
export const targetForNodes = ({ target, nodeTarget }: TargetSecrets): BackupTargetSpec =>
  nodeTarget ?? target;

/** Throws if the cluster is a trial restore. @throws AppError `conflict` */
export function requireNoTrial(state: StateReader): void {
  if (isTrialCluster(state))
    throw new AppError(
      'conflict',
      'this cluster is a trial restore, so it makes no backups. Only if it is to replace the original cluster, run "serai backup setup -take-over" with the target: the original can then no longer back up to it',
    );
}

/** Returns the backup of the state that `serai restore` would take, if another cluster has made it. */
export function foreignBackup(
  snapshots: readonly Snapshot[],
  writer: string | undefined,
): Snapshot | undefined {
  const newest = snapshots.length > 0 ? chooseStateSnapshot(snapshots, '') : undefined;
  return newest && lineageOf(newest).Writer !== writer ? newest : undefined;
}

/** Reads from the target whether another cluster has taken it over, and records that. @throws AppError if it is unreachable */
export async function isTakenOver(context: BackupContext, signal: AbortSignal): Promise<boolean> {
  const open = openTarget(context);
  const { URL, Epoch, Writer, SupersededMs } = open.settings;
  const foreign = foreignBackup(
    await open.restic.snapshots(repositoryAt(open, stateSourceId), signal),
    Writer,
  );
  const isTaken = foreign !== undefined && lineageOf(foreign).Epoch >= Epoch;
  const nowMs = context.clock.nowMs();
  if (isTaken !== Boolean(SupersededMs))
    await context.writes.write('record owner of backup target', (tx) => {
      const now = backupSettings(tx);
      if (now?.URL === URL && now.Epoch === Epoch)
        updateBackupSettings(tx, { SupersededMs: isTaken ? nowMs : 0 });
    });
  return isTaken;
}

/** Checks that the target is reachable, and that no cluster restored from it has taken over. @throws AppError */
export async function requireOwnTarget(context: BackupContext, signal: AbortSignal): Promise<void> {
  requireNoTrial(context.store.snapshot());
  if (await isTakenOver(context, signal))
    throw new AppError(
      'conflict',
      'another cluster has taken over the backup target. If this is the cluster in use, stop the other one, and run "serai backup setup -take-over" with the target',
    );
}

/** Checks several times early in a leadership term whether a restored cluster has taken over the target. */
export async function watchForSuccessor(context: BackupContext, signal: AbortSignal): Promise<void> {
  const { store, clock, log } = context;
  if (!backupSettings(store.snapshot()) || isTrialCluster(store.snapshot())) return;
  for (const seconds of successorPauseSeconds) {
    await clock.sleep(seconds * 1_000, signal);
    await isTakenOver(context, signal).catch((error: unknown) =>
      log.debug('could not read the backup target', { error }),
    );
  }
}

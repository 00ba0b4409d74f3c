// SPDX-License-Identifier: MPL-2.0
// Backups with restic: targets, keys and retention, running restic and tar confined to one volume, freezing tasks, and
// replacing a volume's contents. Must not know about the cluster state, RPC or task runners.

export { type ChangeMark, exposeChanges, isUnchanged, markSettled } from './change-mark.ts';
export type { VolumeRun } from './command.ts';
export { measureVolume, receivePass, sendAhead, sendRest } from './copy-pass.ts';
export { backupError, backupFaultOf } from './faults.ts';
export { Freezer } from './freezer.ts';
export {
  newRecoveryKey,
  parseRecoveryKey,
  recoveryKeyId,
  recoverySealingKey,
  repositoryAt,
} from './keys.ts';
export { initializingExitCode, recipeCommands, recipeScript } from './recipes/commands.ts';
export { type Repository, Restic, type ResticGate, type ResticProgress, type Snapshot } from './restic.ts';
export { hasResticFault } from './restic-errors.ts';
export {
  applyRetention,
  defaultRetention,
  incompleteTag,
  retentionHorizonMs,
  snapshotsToForget,
} from './retention.ts';
export {
  chooseStateSnapshot,
  imagesDirectory,
  lineageOf,
  lineageTags,
  RecoveryManifest,
  recoveryFiles,
} from './state-backup.ts';
export { checkNodeTarget, checkTarget, normalTargetUrl, targetKind } from './target.ts';
export { hasFiles, stageRecordName, storeDirectories, VolumeStore } from './volume-store.ts';

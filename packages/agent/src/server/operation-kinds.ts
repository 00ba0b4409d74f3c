// SPDX-License-Identifier: MPL-2.0
// All kinds of operation, in one list.

import { personCascadeKind } from './acl/off-boarding.ts';
import { sourceBackup } from './backup/back-up.ts';
import type { BackupKind } from './backup/operation.ts';
import { rehearsal } from './backup/rehearsal.ts';
import { repositoryCheck } from './backup/repositories.ts';
import { backupRun, backupVerify } from './backup/requested.ts';
import type { ServerContext } from './context.ts';
import { volumeDrain } from './drain/volume-drain.ts';
import { clusterRestore } from './moves/cluster-restore.ts';
import { copyCleanup } from './moves/kept-copies.ts';
import { volumeMove, volumeRestore } from './moves/relocate.ts';
import { namespaceCascadeKind } from './namespaces/cascade.ts';
import type { OperationKind } from './operations/kind.ts';
import { controlKind } from './projects/control.ts';
import { downKind } from './projects/down.ts';
import { environmentKind } from './projects/environment.ts';
import { releaseKind } from './projects/release.ts';
import { rollbackKind } from './projects/rollback.ts';
import { scaleKind } from './projects/scale.ts';
import { machineReboot } from './reboot/operation.ts';
import { machineLockoutKind } from './stolen/steps.ts';

/** The kinds of operation on backups and volumes. A snapshot restore keeps the records of both. */
const backupKinds: readonly BackupKind<unknown, unknown>[] = [
  sourceBackup,
  repositoryCheck,
  backupRun,
  backupVerify,
  rehearsal,
  volumeRestore,
  volumeMove,
  copyCleanup,
  volumeDrain,
  clusterRestore,
].map((kind) => ({ ...kind, outlivesSnapshotRestore: true as const }));

/** A kind's steps are only ever run with its own arguments and data. */
const listed = <Args, Data>(kind: OperationKind<ServerContext, Args, Data>): OperationKind<ServerContext> =>
  kind as unknown as OperationKind<ServerContext>;

/** The kinds of operation that a leader carries out. Each needs a case in `test/conformance/operations`. */
export const operationKinds: readonly OperationKind<ServerContext>[] = [
  listed(releaseKind),
  listed(rollbackKind),
  listed(scaleKind),
  listed(controlKind),
  listed(environmentKind),
  listed(downKind),
  listed(machineLockoutKind),
  listed(machineReboot),
  listed(personCascadeKind),
  listed(namespaceCascadeKind),
  ...backupKinds,
];

// SPDX-License-Identifier: MPL-2.0

import type { Restic } from '#backup';
import type { ServerReports } from '../cluster/server-reports.ts';
import type { ImageReplica } from '../images/replica.ts';
import type { OperationContext } from '../operations/context.ts';
import type { VolumeContext } from '../volumes/context.ts';

/** The files of a state backup, relative to the server's directory. Disposing it removes the temporary ones. */
export interface StateFiles extends AsyncDisposable {
  readonly paths: readonly string[];
}

/** What the agent provides for a server's part in backups. */
export interface BackupTools {
  readonly restic: Pick<Restic, 'init' | 'snapshots' | 'backup' | 'forget' | 'check' | 'pack'>;
  /** The server's directory. A backup of the state is prepared in it. */
  readonly directory: string;
  /** Replaces the writing of a state backup's files, where real I/O can't be used, as on virtual time. */
  readonly prepareState?: () => Promise<StateFiles>;
}

/** The server's services that backups, restores and moves use. */
export interface BackupContext
  extends VolumeContext,
    Pick<OperationContext, 'operationActivity' | 'authorizer'> {
  /** Undefined for a server without a directory. It can move volumes, but can't use a backup target. */
  readonly backupTools: BackupTools | undefined;
  readonly images: ImageReplica;
  readonly serverReports: ServerReports;
}

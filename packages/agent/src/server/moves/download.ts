// SPDX-License-Identifier: MPL-2.0
// Backup.Download: the leader reads files from the backup target, so the volume's node is not needed.

import { Backup_Download } from '@serai/api';
import { repositoryAt } from '#backup';
import { AppError } from '#base';
import type { BackupContext } from '../backup/context.ts';
import { openTarget } from '../backup/target.ts';
import { type StreamEndpoint, streamEndpoint } from '../core/endpoint.ts';
import { findBackup, findCopyable } from './requests.ts';

/** Maximum number of `backup cp` commands at once, each of which runs restic on the leader. Further ones fail. */
const maxBackupDownloads = 4;

/** Returns the endpoint that streams a file or directory of a backup. */
export function downloadEndpoint(context: BackupContext): StreamEndpoint {
  let running = 0;
  return streamEndpoint(Backup_Download, async (args, stream, { guard, signal }) => {
    const source = findCopyable(context.store.snapshot(), guard, args);
    const id = findBackup(source, args.Backup);
    const backup = source.row.Backups.find(({ ID }) => ID === id);
    if (!backup)
      throw new AppError(
        'invalid',
        `${id} is not a backup: open a kept copy with "serai volume restore -as"`,
      );
    if (running >= maxBackupDownloads)
      throw new AppError('limit', `${running} copies from backups are running: try again when one has ended`);

    const open = openTarget(context);
    const wanted = { id, isDump: backup.Mode === 'dump', path: args.Path };
    const send = (Payload: Buffer): Promise<void> => stream.send({ Error: null, Payload });
    running++;
    try {
      await open.restic.pack(repositoryAt(open, source.row.Repository), wanted, { send, signal });
    } catch (error) {
      // An HTTP response that has begun can't carry the reason.
      if (!signal.aborted) context.log.warn('a copy from a backup failed', { backup: id, error });
      throw error;
    } finally {
      running--;
    }
  });
}

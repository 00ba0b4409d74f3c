// SPDX-License-Identifier: MPL-2.0
import { Backup_Download, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { streamed, tarType } from './fs.ts';

/** HTTP handler for downloading files from a backup. */
export const backupHandlers: HandlersOf<typeof routes.backup> = {
  download: (call) =>
    streamed(call, Backup_Download, { ...call.body, ...call.write(), VolumeID: call.params.id }, tarType),
};

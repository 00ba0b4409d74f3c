// SPDX-License-Identifier: MPL-2.0
// Validates a request for an agent's stored log.

import { type Agent_MonitorExport, parseDuration, type RequestOf } from '@serai/api';
import { AppError } from '#base';

/** The stored log that an agent exports: its log file, or a systemd unit's journal. */
export type LogExportSource =
  | { readonly kind: 'file' }
  | {
      readonly kind: 'journal';
      readonly unit: string;
      readonly sinceSeconds: number;
      readonly follow: boolean;
    };

/** Other unit types, such as slices and scopes, can contain tasks. */
const otherUnitType = /\.(socket|device|mount|automount|swap|target|path|timer|slice|scope)$/;

/** Returns the stored log that a request selects. @throws AppError `invalid` */
export function logExportSource({
  OnDisk,
  ServiceName,
  LogsSince,
  Follow,
}: RequestOf<typeof Agent_MonitorExport>): LogExportSource {
  if (OnDisk === (ServiceName !== ''))
    throw new AppError(
      'invalid',
      'set either -on-disk (on_disk) for the log file or -service-name (service_name) for the journal',
    );
  if (OnDisk && Follow)
    throw new AppError('invalid', 'Cannot follow log file: use "serai monitor" for new lines');
  if (OnDisk) return { kind: 'file' };
  // journalctl expands globs and paths, with which agent:read would open the logs of the whole host.
  if (
    !/^\w[\w:@.-]{0,246}$/.test(ServiceName) ||
    !/^[^@]*(serai|nomad)/.test(ServiceName) ||
    otherUnitType.test(ServiceName)
  )
    throw new AppError(
      'invalid',
      'the service name must be that of a systemd service, and include "serai" or "nomad"',
    );
  const sinceNs = parseDuration(LogsSince || '72h');
  if (sinceNs === undefined || sinceNs <= 0)
    throw new AppError('invalid', '-logs-since (logs_since) must be a positive duration, such as "2h"');
  const unit = `${ServiceName.replace(/\.service$/, '')}.service`;
  return { kind: 'journal', unit, sinceSeconds: Math.ceil(sinceNs / 1e9), follow: Follow };
}

// SPDX-License-Identifier: MPL-2.0

import {
  BackupDownload,
  BackupOperation,
  BackupOverview,
  BackupSelection,
  BackupSettings,
  BackupSetup,
  ClusterRestore,
  VolumeClone,
  VolumeDismissal,
  VolumeDrain,
  VolumeMove,
  VolumeRestore,
} from '../objects/backup.ts';
import { Operation } from '../objects/operation.ts';
import {
  Backup_Clone,
  Backup_Dismiss,
  Backup_Download,
  Backup_Drain,
  Backup_GetOperation,
  Backup_List,
  Backup_MoveVolume,
  Backup_Rehearse,
  Backup_RestoreVolume,
  Backup_Resume,
  Backup_Run,
  Backup_Setup,
  Backup_Verify,
} from '../rpc/backup.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { body, byteResponse, json, policyBodyBytes } from './route.ts';

/** HTTP route declarations for backups, and for restoring and moving volumes. */
export const backupRoutes = routeGroup('backup', {
  list: forward({
    by: Backup_List,
    path: '/v1/backups',
    response: json(BackupOverview),
    result: (reply) => reply.Overview,
  }),
  operation: forward({
    by: Backup_GetOperation,
    path: '/v1/backup/operation/:id',
    response: json(BackupOperation),
    args: ({ params }) => ({ ID: params.id }),
    result: (reply) => found(reply.Operation, 'backup operation not found'),
  }),
  setup: forward({
    by: Backup_Setup,
    path: '/v1/backup/setup',
    request: body(BackupSetup),
    response: json(BackupSettings),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ body }) => ({ Setup: body }),
    result: (reply) => reply.Settings,
  }),
  run: forward({
    by: Backup_Run,
    path: '/v1/backup/run',
    request: body(BackupSelection),
    response: json(BackupOperation),
    args: ({ body }) => ({ Selection: body }),
    result: (reply) => reply.Operation,
  }),
  verify: forward({
    by: Backup_Verify,
    path: '/v1/backup/verify',
    request: body(BackupSelection),
    response: json(BackupOperation),
    args: ({ body }) => ({ Selection: body }),
    result: (reply) => reply.Operation,
  }),
  rehearse: forward({
    by: Backup_Rehearse,
    path: '/v1/backup/rehearse',
    request: body(BackupSelection),
    response: json(BackupOperation),
    args: ({ body }) => ({ Selection: body }),
    result: (reply) => reply.Operation,
  }),
  restore: forward({
    by: Backup_RestoreVolume,
    path: '/v1/backup/restore',
    request: body(VolumeRestore),
    response: json(BackupOperation),
    args: ({ body }) => ({ Restore: body }),
    result: (reply) => reply.Operation,
  }),
  clone: forward({
    by: Backup_Clone,
    path: '/v1/backup/clone',
    request: body(VolumeClone),
    response: json(BackupOperation),
    args: ({ body }) => ({ Clone: body }),
    result: (reply) => reply.Operation,
  }),
  download: route({
    by: Backup_Download,
    path: '/v1/backup/download/:id',
    request: body(BackupDownload),
    response: byteResponse,
    security: { audit: 'critical' },
  }),
  drain: forward({
    by: Backup_Drain,
    path: '/v1/backup/drain',
    request: body(VolumeDrain),
    response: json(Operation),
    args: ({ body }) => ({ Drain: body }),
    result: (reply) => reply.Operation,
  }),
  resume: forward({
    by: Backup_Resume,
    path: '/v1/backup/resume',
    request: body(ClusterRestore),
    response: json(Operation),
    args: ({ body }) => ({ Restore: body }),
    result: (reply) => reply.Operation,
  }),
  dismiss: forward({
    by: Backup_Dismiss,
    path: '/v1/backup/dismiss',
    request: body(VolumeDismissal),
    response: json(Backup_Dismiss.reply),
    args: ({ body }) => body,
  }),
  move: forward({
    by: Backup_MoveVolume,
    path: '/v1/backup/move',
    request: body(VolumeMove),
    response: json(BackupOperation),
    args: ({ body }) => ({ Move: body }),
    result: (reply) => reply.Operation,
  }),
});

// SPDX-License-Identifier: MPL-2.0
// Backup.*: lists backups, and sets up, runs and verifies them.

import {
  Backup_GetOperation,
  Backup_List,
  Backup_Rehearse,
  Backup_Run,
  Backup_Setup,
  Backup_Verify,
  type BackupOperation,
  backupPermissions,
  ClientBackup_Run,
} from '@serai/api';
import { AppError } from '#base';
import type { AccessGuard } from '../authz/guard.ts';
import { pipeStreams } from '../cluster/pipe.ts';
import { streamNode } from '../cluster/to-node.ts';
import { type Endpoint, endpoint, type StreamEndpoint, streamEndpoint } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { noteReader } from '../operations/unseen.ts';
import { backupOwnerOf, siblingsOf } from '../volumes/replicas/replica-set.ts';
import { isBackedUp, labelOf, volumeSources } from '../volumes/sources.ts';
import type { BackupContext } from './context.ts';
import { coverageOf, withBackupName } from './operation.ts';
import { findOperation, findSource, mayRead, overviewOf } from './overview.ts';
import { startRequested } from './requested.ts';
import { setUpBackups } from './setup.ts';
import { openTarget, requireNoTrial } from './target.ts';
import { type Started, startListed } from './writes.ts';

/** Returns the endpoints that list, set up, run and verify backups. */
export function backupEndpoints(context: BackupContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Backup_List, (args, { guard }) => ({
      Overview: overviewOf(context, guard, namespaceOf(args)),
      ...queryMetaAt(store.index),
    })),
    endpoint(Backup_GetOperation, async ({ ID }, { guard }) => {
      const found = findOperation(context, ID);
      const isReadable = found && (mayRead(guard, found.Namespace) || mayRead(guard, ''));
      if (isReadable) await noteReader(context, ID, guard.caller);
      return {
        Operation: guard.ifVisible(isReadable ? found : undefined) ?? null,
        ...queryMetaAt(store.index),
      };
    }),
    endpoint(Backup_Setup, ({ Setup }, { signal }) => setUpBackups(context, Setup, signal)),
    endpoint(Backup_Run, ({ Selection }, { guard }) => startOnSelection(context, guard, 'backup', Selection)),
    endpoint(Backup_Verify, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, 'verify', Selection),
    ),
    endpoint(Backup_Rehearse, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, 'rehearsal', Selection),
    ),
  ];
}

/** Returns the endpoint that passes the leader's backup request on to a node that is connected to this server. */
export function backupStream(context: BackupContext): StreamEndpoint {
  const method = ClientBackup_Run;
  return streamEndpoint(method, async (args, caller, rpc) => {
    const remote = await streamNode(context, { nodeId: args.NodeID, from: method, to: method, args, rpc });
    await pipeStreams(method, { caller, remote, signal: rpc.signal });
  });
}

/** Authorizes and starts the backup, verification or rehearsal of some volumes, or without IDs of the cluster. */
async function startOnSelection(
  context: BackupContext,
  guard: AccessGuard,
  Kind: 'backup' | 'verify' | 'rehearsal',
  selection: Pick<BackupOperation, 'VolumeIDs'>,
): Promise<Started> {
  const ids = selection.VolumeIDs ?? [];
  if (ids.length === 0) guard.require(backupPermissions.runCluster);
  const state = context.store.snapshot();
  const all = volumeSources(state);
  const covering = ids
    .map((id) => findSource(guard, all, id).row)
    .flatMap((row) => (Kind === 'backup' ? backupOwnerOf(state, row) : [row, ...siblingsOf(state, row)]));
  const sources = [...new Set(covering.map(({ ID }) => ID))].map((id) => findSource(guard, all, id));
  if (new Set(sources.map(({ row }) => row.Namespace)).size > 1)
    throw new AppError('invalid', 'the volumes must be of one namespace');

  // The CLI selects all of a namespace's volumes, including lost ones.
  const wanted = sources.filter(({ isLost }) => Kind !== 'backup' || !isLost || !sources.some(isBackedUp));
  const skipped = Kind === 'backup' ? wanted.find((source) => !isBackedUp(source)) : undefined;
  if (skipped)
    throw new AppError(
      'invalid',
      `${labelOf(skipped.row)} ${skipped.nodeId === '' || skipped.isLost ? 'no longer exists' : 'has the backup mode "off"'}`,
    );

  const covered = ids.length > 0 ? sources : all.filter(isBackedUp);
  const Namespaces = Kind === 'rehearsal' ? [...new Set(covered.map(({ row }) => row.Namespace))] : [];
  for (const namespace of Namespaces) guard.require(backupPermissions.runJob, namespace);

  openTarget(context);
  if (Kind === 'backup') requireNoTrial(context.store.snapshot());
  const Listing = { ...coverageOf(wanted.map(({ row }) => withBackupName(row))), Kind };
  return await startListed(context, (tx, stamp) =>
    startRequested(tx, { Listing, Namespaces, by: guard.caller }, stamp),
  );
}

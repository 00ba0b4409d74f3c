// SPDX-License-Identifier: MPL-2.0
// The volumes' part in `node drain -move-volumes`.

import { type BackupSource, routes, type VolumeDrain } from '@serai/api';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { followOperation } from '../../operations/follow.ts';
import { readOverview } from './operations.ts';

const notAllCanMove = 'The drain was not started, because not all volumes can move';

/** Returns the volumes that the servers must take along in a drain. */
export async function volumesToDrain(api: Api, nodeId: string): Promise<BackupSource[]> {
  const { Sources } = await readOverview({ ...api, namespaceGiven: false });
  return (Sources ?? []).filter(
    ({ NodeID, Kind, PerNode, Replicated }) =>
      NodeID === nodeId && Kind !== 'static' && !PerNode && !Replicated,
  );
}

/** Has the servers move a node's volumes and start its drain. @throws Error if that fails */
export async function drainWithVolumes(context: CommandContext, api: Api, body: VolumeDrain): Promise<void> {
  const operation = await attempting(notAllCanMove, api.client.value(routes.backup.drain, { body }));
  const ended = await followOperation(context, api, { operation, prefix: '==> ' });
  if (ended.Status !== 'succeeded') throw new Error(`The drain was not started, because ${ended.Error}`);
}

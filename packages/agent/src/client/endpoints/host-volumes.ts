// SPDX-License-Identifier: MPL-2.0

import { ClientHostVolume_CheckSeed, ClientHostVolume_Create, ClientHostVolume_Delete } from '@serai/api';
import { SafeDir } from '#base';
import type { Router } from '#rpc';
import type { HostVolumes } from '#volumes';
import { isUnwritten } from '../volumes/seed.ts';
import type { Timed } from './timed.ts';

/** Registers the client endpoints that create, check and delete dynamic host volumes. */
export function registerHostVolumes(
  router: Router,
  deps: {
    readonly timed: Timed;
    readonly checkNode: (nodeId: string) => void;
    readonly volumes: () => HostVolumes;
  },
): void {
  const { timed, checkNode } = deps;
  router
    .handle(ClientHostVolume_Create, (order) =>
      timed('host_volume.create', async () => {
        checkNode(order.NodeID);
        const { path, bytes } = await deps.volumes().put({ ...order, AuthToken: '' });
        return { HostPath: path, CapacityBytes: bytes };
      }),
    )
    .handle(ClientHostVolume_CheckSeed, async ({ NodeID, ID }, { signal }) => {
      checkNode(NodeID);
      const volume = deps.volumes().findDynamic(ID);
      return { IsUnwritten: volume !== undefined && (await isUnwritten(new SafeDir(volume.path), signal)) };
    })
    .handle(ClientHostVolume_Delete, ({ NodeID, ID }) =>
      timed('host_volume.delete', async () => {
        checkNode(NodeID);
        await deps.volumes().delete(ID);
        return {};
      }),
    );
}

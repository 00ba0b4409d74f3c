// SPDX-License-Identifier: MPL-2.0
// Computes the state of a dynamic host volume from its node.

import { type HostVolume, hostVolumeStates, type Node } from '@serai/api';
import { type HostVolumeRow, isBeingDeleted } from '#model';
import type { StateReader } from '#state';

/** Returns a dynamic host volume with its `State` set to ready, pending or unavailable. */
export function withHostVolumeState(state: StateReader, row: HostVolumeRow): HostVolume {
  const { DeleteIndex: _mark, ...volume } = row;
  return {
    ...volume,
    State: isBeingDeleted(row) ? hostVolumeStates.unavailable : stateOf(state.node(volume.NodeID), volume),
  };
}

function stateOf(node: Node | undefined, { ID, Name }: HostVolume): string {
  if (!node || node.Status === 'down' || node.Status === 'disconnected') return hostVolumeStates.unavailable;
  const offered = Object.hasOwn(node.HostVolumes ?? {}, Name) && node.HostVolumes?.[Name]?.ID === ID;
  return offered ? hostVolumeStates.ready : hostVolumeStates.pending;
}

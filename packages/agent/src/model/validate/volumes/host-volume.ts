// SPDX-License-Identifier: MPL-2.0
// Validates dynamic host volumes.

import type { HostVolume } from '@serai/api';
import { unqualifiedVolumeName } from '../../release/created-volumes.ts';
import { quote } from '../error-list.ts';

/** Jobs name it; `data[3]` is for the allocation with index 3. */
const volumeName = /^[^/\p{Cc}]{1,128}$/u;
/** A plugin is a file in a directory: nothing that could lead out of it. */
const pluginName = /^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$/;
const uuid = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;
const accessModes = [
  'single-node-reader-only',
  'single-node-writer',
  'single-node-single-writer',
  'single-node-multi-writer',
];

/** Whether a string is a valid name for a host volume plugin. */
export function isVolumePluginName(name: string): boolean {
  return pluginName.test(name);
}

/** Returns a warning for each setting of a dynamic host volume that the built-in `mkdir` plugin ignores. */
export function hostVolumeWarnings(volume: HostVolume): string[] {
  if (volume.PluginID !== 'mkdir') return [];
  const unknown = Object.keys(volume.Parameters ?? {}).filter((key) => !['mode', 'uid', 'gid'].includes(key));
  const hasCapacity = volume.RequestedCapacityMinBytes + volume.RequestedCapacityMaxBytes > 0;
  return [
    ...unknown.map(
      (key) => `parameter ${quote(key)} has no effect: the mkdir plugin takes mode, uid and gid`,
    ),
    ...(hasCapacity
      ? ['capacity_min and capacity_max have no effect: the mkdir plugin enforces no size']
      : []),
  ];
}

/**
 * Validates a dynamic host volume and returns the error messages. `isCreate` means that a plugin creates it, as opposed to
 * registering an existing one.
 */
export function validateHostVolume(
  volume: HostVolume,
  { isCreate }: { readonly isCreate: boolean },
): string[] {
  const errors: string[] = [];
  const addIf = (wrong: boolean, text: string): void => {
    if (wrong) errors.push(text);
  };
  const { Name, ID, PluginID, HostPath, NodeID } = volume;
  const min = volume.RequestedCapacityMinBytes;
  const max = volume.RequestedCapacityMaxBytes;
  addIf(Name === '', 'missing name');
  addIf(
    Name !== '' && !volumeName.test(unqualifiedVolumeName(Name, volume.Namespace)),
    `name ${quote(Name)} must have at most 128 characters, and no "/"`,
  );
  addIf(ID !== '' && !uuid.test(ID), `id ${quote(ID)} is not a UUID: omit it to have one generated`);
  addIf(min < 0 || max < 0, 'capacity must not be negative');
  addIf(max > 0 && min > max, `capacity_max (${max}) must be larger than capacity_min (${min})`);
  if (isCreate) {
    addIf(
      !isVolumePluginName(PluginID),
      `plugin_id ${quote(PluginID)} can't be the name of a plugin; "mkdir" is built in`,
    );
    addIf(HostPath !== '', 'host_path is for volumes that are registered; a plugin chooses its own');
  } else {
    addIf(!HostPath.startsWith('/'), `host_path ${quote(HostPath)} must be an absolute path on the node`);
    addIf(
      HostPath.includes('\0') || HostPath.split('/').includes('..'),
      'host_path must not contain ".." or a NUL byte',
    );
    addIf(NodeID === '', 'missing node_id: the node where the volume is');
  }
  for (const { AccessMode, AttachmentMode } of volume.RequestedCapabilities ?? []) {
    addIf(
      !accessModes.includes(AccessMode),
      `access_mode ${quote(AccessMode)} must be one of ${accessModes.join(', ')}`,
    );
    addIf(AttachmentMode !== 'file-system', `attachment_mode ${quote(AttachmentMode)} must be file-system`);
  }
  return errors;
}

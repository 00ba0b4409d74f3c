// SPDX-License-Identifier: MPL-2.0
// Job file schemas of the `volume`, `volume_mount`, `csi_plugin` and `ephemeral_disk` blocks.

import { CSIMountOptions, EphemeralDisk, TaskCSIPluginConfig, VolumeMount, VolumeRequest } from '@serai/api';
import { type BlockSpec, blockSpec, one } from '../decode/block-spec.ts';

const mountOptionsSpec: BlockSpec = blockSpec(CSIMountOptions, {
  attributes: { fs_type: 'FSType', mount_flags: 'MountFlags' },
});

/** How a job file's `volume` block is decoded. */
export const volumeSpec: BlockSpec = blockSpec(VolumeRequest, {
  labelField: 'Name',
  attributes: {
    type: 'Type',
    source: 'Source',
    read_only: 'ReadOnly',
    sticky: 'Sticky',
    access_mode: 'AccessMode',
    attachment_mode: 'AttachmentMode',
    per_alloc: 'PerAlloc',
    create: 'Create',
    replicated: 'Replicated',
  },
  blocks: { mount_options: one('MountOptions', () => mountOptionsSpec) },
});

/** How a job file's `volume_mount` block is decoded. */
export const volumeMountSpec: BlockSpec = blockSpec(VolumeMount, {
  attributes: {
    volume: 'Volume',
    destination: 'Destination',
    read_only: 'ReadOnly',
    propagation_mode: 'PropagationMode',
    selinux_label: 'SELinuxLabel',
    seed: 'Seed',
    seed_mode: 'SeedMode',
  },
});

/** How a job file's `csi_plugin` block is decoded. */
export const csiPluginSpec: BlockSpec = blockSpec(TaskCSIPluginConfig, {
  attributes: {
    id: 'ID',
    type: 'Type',
    mount_dir: 'MountDir',
    stage_publish_base_dir: 'StagePublishBaseDir',
    health_timeout: 'HealthTimeout',
  },
});

/** How a job file's `ephemeral_disk` block is decoded. */
export const ephemeralDiskSpec: BlockSpec = blockSpec(EphemeralDisk, {
  attributes: { sticky: 'Sticky', size: 'SizeMB', migrate: 'Migrate' },
});

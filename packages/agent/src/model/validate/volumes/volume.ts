// SPDX-License-Identifier: MPL-2.0
// Validates a group's volumes, their mounts in tasks, and tasks that are volume plugins.

import type { Job, Static, Task, TaskCSIPluginConfig, TaskGroup, VolumeRequest } from '@serai/api';
import { hasHealthCheck } from '../../availability.ts';
import { isSystemLike } from '../../job-status.ts';
import { unqualifiedVolumeName } from '../../release/created-volumes.ts';
import { isSeedMode } from '../../release/volume-seed.ts';
import { type ErrorList, quote } from '../error-list.ts';

/** The valid values of a CSI volume's `access_mode`, which says how many nodes may read and write it. */
export const csiAccessModes = [
  'single-node-reader-only',
  'single-node-writer',
  'multi-node-reader-only',
  'multi-node-single-writer',
  'multi-node-multi-writer',
];
/** Access modes that only host volumes support. */
const hostAccessModes = ['single-node-single-writer', 'single-node-multi-writer'];
/** The valid values of a CSI volume's `attachment_mode`: a mounted file system or a raw block device. */
export const csiAttachmentModes = ['file-system', 'block-device'];

/** Validates a task group's `volume` blocks. */
export function validateVolumes(errors: ErrorList, group: TaskGroup, job: Job): void {
  const canaries = (group.Update?.Canary ?? 0) > 0;
  for (const [name, volume] of Object.entries(group.Volumes ?? {})) {
    errors.nest(`Task group volume validation for ${name} failed`, (inner) => {
      validateVolume(inner, volume);
      if (volume.Create) validateCreatedVolume(inner, volume, job);
      if (volume.Replicated && !job.OneOff) validateReplicatedVolume(inner, volume, { group, job });
      inner.addIf(
        volume.PerAlloc && isSystemLike(job.Type),
        'volume cannot be per_alloc for system or sysbatch jobs',
      );
      inner.addIf(volume.PerAlloc && canaries, 'volume cannot be per_alloc when canaries are in use');
      inner.addIf(
        volume.Sticky === true && canaries,
        'volume cannot be sticky when canaries are in use: a canary would start on another volume, without the data',
      );
    });
  }
}

function validateCreatedVolume(errors: ErrorList, volume: VolumeRequest, job: Job): void {
  errors.addIf(volume.Type !== 'host', 'only host volumes can have create = true');
  errors.addIf(isSystemLike(job.Type), 'a created volume is on one node, so system jobs cannot have one');
  errors.addIf(volume.Sticky === true, 'a created volume is on one node, so it needs no sticky');
  errors.addIf(
    !/^[\w.-]{1,100}$/.test(unqualifiedVolumeName(volume.Source, job.Namespace)),
    'the source of a created volume must have up to 100 letters, digits, "_", "." and "-"',
  );
  errors.addIf(
    !['', ...hostAccessModes].includes(volume.AccessMode),
    `the access mode of a created volume must be ${hostAccessModes.join(' or ')}`,
  );
}

function validateReplicatedVolume(
  errors: ErrorList,
  volume: VolumeRequest,
  { group, job }: { readonly group: TaskGroup; readonly job: Job },
): void {
  errors.addIf(
    !volume.Create || !volume.PerAlloc,
    'a replicated volume needs create = true and per_alloc = true',
  );
  errors.addIf(volume.ReadOnly, 'a replicated volume cannot be read-only');
  errors.addIf(job.Type !== 'service', 'only service jobs can have a replicated volume');
  errors.addIf(
    group.KeepImageVolumes === true ||
      Object.values(group.Volumes ?? {}).some((other) => other !== volume && other.Create),
    'a group with a replicated volume can have no other created volume, since a rebuilt member would lack it: keep all its data in this one',
  );
  errors.addIf(
    !(group.Update?.MaxParallel && group.Update.HealthCheck === 'checks'),
    'a group with a replicated volume needs rolling updates: keep max_parallel above 0, and health_check = "checks"',
  );
  errors.addIf(
    ![group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(hasHealthCheck)),
    'a group with a replicated volume needs a service whose check passes on every member that has the data',
  );
}

function validateVolume(errors: ErrorList, volume: VolumeRequest): void {
  if (volume.Type !== 'host' && volume.Type !== 'csi') {
    errors.add(`volume has unrecognized type ${quote(volume.Type)}; must be host or csi`);
    return;
  }
  errors.addIf(volume.Source === '', 'volume has an empty source');
  const access = volume.AccessMode;
  const attachment = volume.AttachmentMode;
  const modes = volume.Type === 'host' ? [...csiAccessModes, ...hostAccessModes] : csiAccessModes;
  errors.addIf(
    access !== '' && !modes.includes(access),
    `volume has unrecognized access mode ${quote(access)}; must be one of ${modes.join(', ')}`,
  );
  errors.addIf(
    attachment !== '' && !csiAttachmentModes.includes(attachment),
    `volume has unrecognized attachment mode ${quote(attachment)}; must be one of ${csiAttachmentModes.join(', ')}`,
  );
  if (volume.Type === 'host') {
    errors.addIf(volume.MountOptions !== null, 'host volumes cannot have mount options');
    return;
  }
  errors.addIf(access === '', 'CSI volumes must have an access mode');
  errors.addIf(attachment === '', 'CSI volumes must have an attachment mode');
  errors.addIf(volume.Sticky ?? false, 'CSI volumes cannot be sticky');
  errors.addIf(
    volume.MountOptions !== null && attachment === 'block-device',
    'mount options are for volumes with attachment mode file-system only',
  );
  errors.addIf(!volume.ReadOnly && access.endsWith('reader-only'), `${access} volumes must be read-only`);
}

/** Validates a task's `volume_mount` blocks against its group's volumes. */
export function validateMounts(errors: ErrorList, task: Task, group: TaskGroup): void {
  for (const [i, mount] of (task.VolumeMounts ?? []).entries()) {
    const known = group.Volumes && Object.hasOwn(group.Volumes, mount.Volume);
    errors.addIf(!known, `Volume Mount (${i}) references undefined volume ${mount.Volume}`);
    errors.addIf(mount.Destination === '', `Volume Mount (${i}) must specify a destination`);
    errors.addIf(
      !['private', 'host-to-task', 'bidirectional'].includes(mount.PropagationMode),
      `Volume Mount (${i}) has an invalid propagation mode: ${quote(mount.PropagationMode)}`,
    );
    errors.addIf(
      Boolean(mount.SeedMode) && !(mount.Seed && isSeedMode(mount.SeedMode)),
      `Volume Mount (${i}) has a seed_mode, which needs a seed and must be "files" or "data"`,
    );
    if (!mount.Seed) continue;
    const volume = group.Volumes?.[mount.Volume];
    errors.addIf(!volume?.Create, `Volume Mount (${i}) has a seed, so its volume must have create = true`);
    errors.addIf(
      !/^(local|seeds)(\/\w[\w.-]*)+$/.test(mount.Seed),
      `Volume Mount (${i}) has the seed ${quote(mount.Seed)}; must be a path such as seeds/files`,
    );
  }
}

/** Validates a task's `csi_plugin` block, adding to `errors`. */
export function validateCsiPlugin(errors: ErrorList, plugin: Static<typeof TaskCSIPluginConfig>): void {
  errors.addIf(plugin.ID === '', 'CSIPluginConfig must have a non-empty PluginID');
  errors.addIf(
    !['node', 'controller', 'monolith'].includes(plugin.Type),
    `CSIPluginConfig PluginType must be one of 'node', 'controller', or 'monolith', got: ${quote(plugin.Type)}`,
  );
  const inside = `${plugin.StagePublishBaseDir}/`.startsWith(`${plugin.MountDir}/`);
  errors.addIf(inside, 'CSIPluginConfig StagePublishBaseDir must not be inside the MountDir');
  errors.addIf(plugin.HealthTimeout < 0, 'CSIPluginConfig HealthTimeout must not be negative');
}

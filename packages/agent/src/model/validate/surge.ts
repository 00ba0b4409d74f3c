// SPDX-License-Identifier: MPL-2.0
// Checks `surge` and rolling restarts against the settings that keep two allocations from running side by side.

import { type Job, type TaskGroup, type VolumeRequest, writtenVolumes } from '@serai/api';
import { usesClusterNetwork } from '../cluster-network.ts';
import { isMiddlewareService } from '../middleware-service.ts';
import { handoverModes } from '../release/handover.ts';
import { multiWriterMode, singleWriterMode, solelyWrittenVolume } from '../release/volume-writers.ts';
import { groupSurge, hasRollingTemplate } from '../rollout.ts';
import { type ErrorList, quote } from './error-list.ts';

/** Adds the errors of a task group's `surge` and `rolling_restart` settings to `errors`. */
export function validateSurge(errors: ErrorList, group: TaskGroup, job: Job): void {
  errors.addIf(
    job.Type !== 'service' && job.Type !== 'system' && hasRollingTemplate(group),
    'change_mode "rolling_restart" requires a service or system job; use "restart"',
  );
  errors.addIf((group.Update?.Surge ?? 0) < 0 || (group.Migrate?.Surge ?? 0) < 0, 'surge cannot be negative');
  // The settings must also hold once a single instance is scaled up.
  if (group.Update?.Handover) validateHandover(errors, group, job);
  else if (groupSurge({ ...group, Count: 2 }) > 0) validateOverlap(errors, group, job);
}

function validateHandover(errors: ErrorList, group: TaskGroup, job: Job): void {
  const { Update, Migrate, EphemeralDisk } = group;
  const modes: readonly string[] = Object.values(handoverModes);
  errors.addIf(!modes.includes(Update?.Handover ?? ''), `handover must be ${modes.map(quote).join(' or ')}`);
  errors.addIf(
    job.Type !== 'service' || !usesClusterNetwork(group),
    'handover requires a service job and the network mode "cluster"',
  );
  errors.addIf(
    Boolean(Update?.Surge || Migrate?.Surge || Update?.Canary || Update?.MaxParallel === 0),
    'handover cannot be used with surge, canary or max_parallel = 0',
  );
  errors.addIf(
    Boolean(EphemeralDisk?.Sticky || EphemeralDisk?.Migrate),
    'handover cannot be used with a sticky or migrated ephemeral_disk',
  );
}

function validateOverlap(errors: ErrorList, group: TaskGroup, job: Job): void {
  errors.addIf(job.Type !== 'service', 'surge requires a service job');
  for (const [name, block] of [
    ['update', group.Update],
    ['migrate', group.Migrate],
  ] as const)
    errors.addIf(
      Boolean(block?.Surge) && block?.MaxParallel === 0,
      `surge cannot be used with max_parallel = 0 in the ${name} block`,
    );
  errors.addIf(
    Boolean(group.EphemeralDisk?.Sticky || group.EphemeralDisk?.Migrate),
    'surge cannot be used with a sticky or migrated ephemeral_disk, which is handed over only after the old allocation stops',
  );
  for (const [name, volume] of Object.entries(group.Volumes ?? {}))
    errors.addIf(
      isExclusive(volume),
      `surge cannot be used with volume ${quote(name)}, which only one allocation can use at a time`,
    );
  for (const { kind, name, mode } of writtenVolumes(group))
    errors.addIf(
      kind === 'docker' && mode === singleWriterMode,
      `surge cannot be used with volume ${quote(name)}, which only one allocation can use at a time`,
    );
}

function isExclusive({ Type, AccessMode, PerAlloc, Sticky, ReadOnly, Create }: VolumeRequest): boolean {
  if (PerAlloc || Sticky || (Create && !ReadOnly && AccessMode === '')) return true;
  if (Type === 'csi' && AccessMode.startsWith('single-node')) return true;
  return !ReadOnly && AccessMode.endsWith('single-writer');
}

/**
 * Returns warnings about job settings that limit or undermine a task group's `surge`, the extra allocations that it may
 * run during updates or drains.
 */
export function surgeWarnings(group: TaskGroup, job: Job): string[] {
  const { Update, Migrate } = group;
  const startsFirst =
    Update?.Canary || Update?.Surge || Migrate?.Surge || Update?.Handover === handoverModes.ports;
  const sole = job.Type === 'service' && startsFirst && solelyWrittenVolume(group);
  if (sole)
    return [
      `its only instance writes to volume ${quote(sole.name)}, so it stops before its replacement starts, despite canary, surge or handover. Set access_mode = "${multiWriterMode}" if two writers are safe`,
    ];
  if (groupSurge(group) <= 0 || group.Update?.Handover) return [];
  const warnings: string[] = [];
  for (const [name, block] of [
    ['update', group.Update],
    ['migrate', group.Migrate],
  ] as const)
    if (block?.Surge && block.MaxParallel > 1 && block.MaxParallel !== block.Surge)
      warnings.push(`max_parallel is not used in the ${name} block: surge replaces ${block.Surge} at a time`);
  const spareNode = 'so each surge replacement needs a node that does not run this group yet';
  const port = (group.Networks ?? [])
    .flatMap((network) => network.ReservedPorts ?? [])
    .find((each) => !each.IgnoreCollision);
  if (port) warnings.push(`port ${quote(port.Label)} is static, ${spareNode}`);
  for (const { Operand, RTarget } of [...(job.Constraints ?? []), ...(group.Constraints ?? [])]) {
    if (Operand === 'distinct_hosts' && RTarget !== 'false')
      warnings.push(`distinct_hosts is set, ${spareNode}`);
    if (Operand === 'distinct_property')
      warnings.push('distinct_property also counts surge replacements, so it must allow more than count');
  }
  for (const [name, volume] of Object.entries(group.Volumes ?? {}))
    if (volume.Type === 'host' && !volume.ReadOnly && !volume.AccessMode.endsWith('multi-writer'))
      warnings.push(`during a surge, the old and the new allocation may both write to volume ${quote(name)}`);
  for (const { kind, name, mode } of writtenVolumes(group))
    if (kind === 'docker' && mode === '')
      warnings.push(`during a surge, the old and the new allocation may both write to volume ${quote(name)}`);
  const services = [group, ...(group.Tasks ?? [])].flatMap((each) => each.Services ?? []);
  for (const { Name, Checks } of services.filter((each) => !isMiddlewareService(each)))
    if (!Checks?.length)
      warnings.push(
        `service ${quote(Name)} has no check, so a surge replacement gets traffic before it is ready`,
      );
  return warnings;
}

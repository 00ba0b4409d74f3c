// SPDX-License-Identifier: MPL-2.0
// Defaults of task groups, including the blocks that they inherit from the job.

import type {
  DisconnectStrategy,
  EphemeralDisk,
  Input,
  MigrateStrategy,
  ReschedulePolicy,
  RestartPolicy,
  ScalingPolicy,
  TaskGroup,
  UpdateStrategy,
  VolumeRequest,
} from '@serai/api';
import { mapNonNull, nonNullItems, overlay, stringOr, withDefaultWeight } from './defaults.ts';
import { canonicalizeNetwork } from './network.ts';
import { groupMigrate, groupReschedule, groupRestart, groupUpdate } from './policies.ts';
import { canonicalizeService } from './service.ts';
import { canonicalizeTask } from './task.ts';

/** The job-level values that a task group inherits during canonicalization. */
export interface GroupParent {
  readonly jobId: string;
  readonly jobName: string;
  readonly jobType: string;
  readonly namespace: string;
  readonly consulNamespace: string;
  readonly update: Input<UpdateStrategy> | null | undefined;
  readonly reschedule: Input<ReschedulePolicy> | null | undefined;
  readonly migrate: Input<MigrateStrategy> | null | undefined;
}

/** Size in MiB. */
/** The `ephemeral_disk` of a group that sets none. */
export const defaultDisk: EphemeralDisk = { Sticky: false, SizeMB: 300, Migrate: false };

/** Fills in the defaults of a task group and its tasks. */
export function canonicalizeGroup(group: Input<TaskGroup>, parent: GroupParent): Input<TaskGroup> {
  const name = group.Name ?? '';
  const count = runsNothing(group) ? 0 : (group.Count ?? group.Scaling?.Min ?? 1);
  // A failed migration is reported at once, unless its group asks for retries.
  const isOnce = group.Run === 'once';
  const restart = groupRestart(
    parent.jobType,
    isOnce ? overlay<RestartPolicy>({ Attempts: 0 }, group.RestartPolicy) : group.RestartPolicy,
  );
  const reschedule = isOnce ? { Attempts: 0, Unlimited: false } : parent.reschedule;
  const inner = { ...parent, groupName: name };
  return {
    ...group,
    Count: count,
    Affinities: mapNonNull(group.Affinities, withDefaultWeight),
    Spreads: mapNonNull(group.Spreads, withDefaultWeight),
    Update: groupUpdate(parent.jobType, parent.update, group.Update),
    ReschedulePolicy: groupReschedule(parent.jobType, reschedule, group.ReschedulePolicy),
    Migrate: groupMigrate(parent.jobType, parent.migrate, group.Migrate),
    RestartPolicy: restart,
    EphemeralDisk: overlay<EphemeralDisk>(defaultDisk, group.EphemeralDisk),
    Scaling: group.Scaling ? canonicalizeScaling(group.Scaling, { parent, group: name, count }) : null,
    Consul: { ...group.Consul, Namespace: stringOr(group.Consul?.Namespace, parent.consulNamespace) },
    Networks: mapNonNull(group.Networks, canonicalizeNetwork),
    Services: mapNonNull(group.Services, (service) =>
      canonicalizeService(service, { ...inner, taskName: undefined }),
    ),
    Volumes: canonicalizeVolumes(group.Volumes),
    Disconnect: group.Disconnect ? canonicalizeDisconnect(group.Disconnect) : null,
    Tasks: mapNonNull(group.Tasks, (task) => canonicalizeTask(task, { ...inner, restart })),
  };
}

/** Whether the group has only a Consul gateway, whose task Nomad would inject and Serai does not. */
function runsNothing(group: Input<TaskGroup>): boolean {
  return (group.Tasks?.length ?? 0) === 0 && isGatewayGroup(group);
}

/** Whether a group has a service that is a Consul Connect gateway. */
export function isGatewayGroup(group: Input<TaskGroup>): boolean {
  return nonNullItems(group.Services).some((service) => Boolean(service.Connect?.Gateway));
}

function canonicalizeScaling(
  policy: Input<ScalingPolicy>,
  where: { readonly parent: GroupParent; readonly group: string; readonly count: number },
): Input<ScalingPolicy> {
  return {
    ...policy,
    Min: policy.Min ?? where.count,
    Enabled: policy.Enabled ?? true,
    Type: stringOr(policy.Type, 'horizontal'),
    Target: { Namespace: where.parent.namespace, Job: where.parent.jobId, Group: where.group },
  };
}

function canonicalizeDisconnect(disconnect: Input<DisconnectStrategy>): Input<DisconnectStrategy> {
  return {
    ...disconnect,
    Replace: disconnect.Replace ?? true,
    Reconcile: stringOr(disconnect.Reconcile, 'best_score'),
  };
}

/** Sets each volume's name from its key. */
function canonicalizeVolumes(volumes: Input<TaskGroup>['Volumes']): Input<TaskGroup>['Volumes'] {
  if (!volumes) return null;
  const named = Object.entries(volumes as Record<string, Input<VolumeRequest> | null | undefined>);
  return Object.fromEntries(
    named.map(([name, volume]) => [name, { ...volume, Name: stringOr(volume?.Name, name) }]),
  );
}

// SPDX-License-Identifier: MPL-2.0
// Defaults of tasks and of the blocks inside them.

import {
  type ChangeScript,
  type Input,
  type LogConfig,
  type Resources,
  type RestartPolicy,
  type ScalingPolicy,
  type Static,
  second,
  type Task,
  type TaskArtifact,
  type TaskBackup,
  type TaskCommand,
  type Template,
  type Vault,
  type VolumeMount,
  type WorkloadIdentity,
} from '@serai/api';
import { withoutRecipeCommands } from '../backup-recipes.ts';
import { defaultMaxPause } from '../volume-use.ts';
import { isZeroBlock, mapNonNull, nonNullItems, overlay, stringOr, withDefaultWeight } from './defaults.ts';
import { canonicalizeNetwork } from './network.ts';
import { canonicalizeService } from './service.ts';

/** The job-level and group-level values that a task inherits during canonicalization. */
export interface TaskParent {
  readonly jobId: string;
  readonly jobName: string;
  readonly namespace: string;
  readonly groupName: string;
  readonly restart: Input<RestartPolicy>;
}

const defaultLog: LogConfig = { MaxFiles: 10, MaxFileSizeMB: 10, Disabled: false };
const defaultKillTimeout = 5 * second;
const defaultCommandTimeout = 10 * second;

/** Audience of the default workload identity, with which a task authenticates to the servers. */
export const defaultIdentityAudience = 'nomadproject.io';
/** Name of the workload identity that every task has. */
export const defaultIdentityName = 'default';

/** Fills in the defaults of a task and its blocks. */
export function canonicalizeTask(task: Input<Task>, parent: TaskParent): Input<Task> {
  const name = task.Name ?? '';
  const identities = splitIdentities(task);
  return {
    ...task,
    KillTimeout: task.KillTimeout || defaultKillTimeout,
    LogConfig: overlay<LogConfig>(defaultLog, task.LogConfig),
    Affinities: mapNonNull(task.Affinities, withDefaultWeight),
    Resources: canonicalizeResources(task.Resources),
    RestartPolicy: overlay<RestartPolicy>(parent.restart, task.RestartPolicy),
    Lifecycle: task.Lifecycle && !isZeroBlock(task.Lifecycle) ? task.Lifecycle : null,
    Services: mapNonNull(task.Services, (service) =>
      canonicalizeService(service, { ...parent, taskName: name }),
    ),
    Templates: mapNonNull(task.Templates, canonicalizeTemplate),
    Artifacts: mapNonNull(task.Artifacts, canonicalizeArtifact),
    Vault: task.Vault ? canonicalizeVault(task.Vault) : null,
    VolumeMounts: mapNonNull(task.VolumeMounts, canonicalizeMount),
    ScalingPolicies: mapNonNull(task.ScalingPolicies, (policy) => canonicalizeVertical(policy, parent, name)),
    CSIPluginConfig: canonicalizeCsiPlugin(task.CSIPluginConfig),
    ...(task.PostStart && { PostStart: mapNonNull(task.PostStart, canonicalizeCommand) }),
    ...(task.PreStop && { PreStop: canonicalizeCommand(task.PreStop) }),
    ...(task.LaterPreStops && { LaterPreStops: mapNonNull(task.LaterPreStops, canonicalizeCommand) }),
    ...(task.Backup && { Backup: canonicalizeBackup(task.Backup) }),
    Identity: identities.main,
    Identities: identities.others,
  };
}

function canonicalizeCommand(given: Input<TaskCommand>): Input<TaskCommand> {
  return { ...given, Timeout: given.Timeout ?? defaultCommandTimeout };
}

function canonicalizeBackup(given: Input<TaskBackup>): Input<TaskBackup> {
  const Mode = given.Mode || (given.Recipe || given.DumpCommand?.length ? 'dump' : '');
  return {
    ...withoutRecipeCommands(given),
    ...(given.ForVolumes && { ForVolumes: given.ForVolumes.map(canonicalizeBackup) }),
    Mode,
    MaxPause: given.MaxPause ?? defaultMaxPause,
  };
}

/** CPU stays 0 when whole cores are asked for. */
function canonicalizeResources(given: Input<Resources> | null | undefined): Input<Resources> {
  const cores = given?.Cores ?? 0;
  return {
    ...given,
    CPU: given?.CPU ?? (cores > 0 ? 0 : 100),
    Cores: cores,
    MemoryMB: given?.MemoryMB ?? 300,
    Networks: mapNonNull(given?.Networks, canonicalizeNetwork),
    Devices: mapNonNull(given?.Devices, (device) => ({
      ...device,
      Count: device.Count ?? 1,
      Affinities: mapNonNull(device.Affinities, withDefaultWeight),
    })),
  };
}

const defaultChangeScript: Input<Static<typeof ChangeScript>> = { Timeout: 5 * second };

function canonicalizeTemplate(template: Input<Template>): Input<Template> {
  const mode = stringOr(template.ChangeMode, 'restart');
  const signal = stringOr(template.ChangeSignal, mode === 'signal' ? 'SIGHUP' : '');
  return {
    ...template,
    ChangeMode: mode,
    ChangeSignal: signal.toUpperCase(),
    ChangeScript: template.ChangeScript ? overlay(defaultChangeScript, template.ChangeScript) : null,
    Splay: template.Splay ?? 5 * second,
    Perms: stringOr(template.Perms, '0644'),
    LeftDelim: stringOr(template.LeftDelim, '{{'),
    RightDelim: stringOr(template.RightDelim, '}}'),
    // An explicit 0 means no wait, which differs from unset.
    Wait: (template.Wait?.Min ?? template.Wait?.Max ?? null) === null ? null : template.Wait,
  };
}

function canonicalizeArtifact(artifact: Input<TaskArtifact>): Input<TaskArtifact> {
  const mode = stringOr(artifact.GetterMode, 'any');
  const base = (artifact.GetterSource ?? '').split(/[?#]/)[0]?.split('/').pop() ?? '';
  return {
    ...artifact,
    GetterMode: mode,
    RelativeDest: stringOr(artifact.RelativeDest, mode === 'file' ? `local/${base}` : 'local/'),
  };
}

function canonicalizeVault(vault: Input<Vault>): Input<Vault> {
  return {
    ...vault,
    Env: vault.Env ?? true,
    ChangeMode: stringOr(vault.ChangeMode, 'restart'),
    ChangeSignal: stringOr(vault.ChangeSignal, 'SIGHUP').toUpperCase(),
  };
}

function canonicalizeMount(mount: Input<VolumeMount>): Input<VolumeMount> {
  return { ...mount, PropagationMode: stringOr(mount.PropagationMode, 'private') };
}

function canonicalizeVertical(
  policy: Input<ScalingPolicy>,
  parent: TaskParent,
  task: string,
): Input<ScalingPolicy> {
  const target = { Namespace: parent.namespace, Job: parent.jobId, Group: parent.groupName, Task: task };
  return { ...policy, Enabled: policy.Enabled ?? true, Target: target };
}

function canonicalizeCsiPlugin(plugin: Input<Task>['CSIPluginConfig']): Input<Task>['CSIPluginConfig'] {
  if (!plugin || isZeroBlock(plugin)) return null;
  return {
    ...plugin,
    MountDir: stringOr(plugin.MountDir, '/csi'),
    StagePublishBaseDir: stringOr(plugin.StagePublishBaseDir, '/local/csi'),
    HealthTimeout: plugin.HealthTimeout || 30 * second,
  };
}

/** Every task has the default identity; those with other names go to the list. */
function splitIdentities(task: Input<Task>): {
  main: Input<WorkloadIdentity>;
  others: Input<WorkloadIdentity>[] | null;
} {
  const isDefault = (identity: Input<WorkloadIdentity>): boolean =>
    stringOr(identity.Name, defaultIdentityName) === defaultIdentityName;
  const all = [...nonNullItems([task.Identity]), ...nonNullItems(task.Identities)];
  const others = all.filter((identity) => !isDefault(identity));
  const given = all.find(isDefault) ?? {};
  const main: Input<WorkloadIdentity> = {
    ...given,
    Name: defaultIdentityName,
    Audience: (given.Audience?.length ?? 0) > 0 ? given.Audience : [defaultIdentityAudience],
    ChangeSignal: given.ChangeSignal?.toUpperCase(),
  };
  return {
    main,
    others:
      others.length === 0
        ? null
        : others.map((identity) => ({ ...identity, ChangeSignal: identity.ChangeSignal?.toUpperCase() })),
  };
}

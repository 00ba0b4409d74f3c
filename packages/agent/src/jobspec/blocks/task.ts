// SPDX-License-Identifier: MPL-2.0
// Job file schemas of the `task`, `action`, `schedule` and `lifecycle` blocks.

import {
  Task,
  TaskAction,
  TaskBackup,
  TaskCommand,
  TaskHealthcheck,
  TaskLifecycleConfig,
  TaskSchedule,
  TaskScheduleCron,
  TaskVolumeBackup,
} from '@serai/api';
import { type BlockSpec, blockSpec, many, one } from '../decode/block-spec.ts';
import { artifactSpec, dispatchPayloadSpec, templateSpec } from './files.ts';
import { consulSpec, identitySpec, secretSpec, vaultSpec } from './identity.ts';
import { affinitySpec, constraintSpec } from './placement.ts';
import { restartSpec, taskScalingSpec } from './policies.ts';
import { logsSpec, resourcesSpec } from './resources.ts';
import { serviceSpec } from './service.ts';
import { csiPluginSpec, volumeMountSpec } from './volume.ts';

const lifecycleSpec: BlockSpec = blockSpec(TaskLifecycleConfig, {
  attributes: { hook: 'Hook', sidecar: 'Sidecar', after: 'After', ignore_failure: 'IgnoreFailure' },
});

const commandSpec: BlockSpec = blockSpec(TaskCommand, {
  attributes: {
    command: 'Command',
    args: 'Args',
    timeout: 'Timeout',
    user: 'User',
    work_dir: 'WorkDir',
    privileged: 'Privileged',
  },
  maps: { env: 'Env' },
});

const healthcheckSpec: BlockSpec = blockSpec(TaskHealthcheck, {
  attributes: {
    interval: 'Interval',
    timeout: 'Timeout',
    start_period: 'StartPeriod',
    start_interval: 'StartInterval',
    retries: 'Retries',
  },
});

const backupAttributes = {
  mode: 'Mode',
  recipe: 'Recipe',
  max_pause: 'MaxPause',
  dump_command: 'DumpCommand',
  restore_command: 'RestoreCommand',
  interval: 'Interval',
  may_shrink: 'MayShrink',
  skip_rehearsal: 'SkipRehearsal',
  stall_timeout: 'StallTimeout',
} as const;

const volumeBackupSpec: BlockSpec = blockSpec(TaskVolumeBackup, {
  labelField: 'Volume',
  attributes: backupAttributes,
});

const backupSpec: BlockSpec = blockSpec(TaskBackup, {
  attributes: { ...backupAttributes, volume: 'Volume' },
  blocks: { for_volume: many('ForVolumes', () => volumeBackupSpec) },
});

const actionSpec: BlockSpec = blockSpec(TaskAction, {
  labelField: 'Name',
  attributes: { command: 'Command', args: 'Args' },
});

const scheduleCronSpec: BlockSpec = blockSpec(TaskScheduleCron, {
  attributes: { start: 'Start', end: 'End', timezone: 'Timezone' },
});
const scheduleSpec: BlockSpec = blockSpec(TaskSchedule, {
  blocks: { cron: one('Cron', () => scheduleCronSpec) },
});

/** How a job file's `task` block is decoded. */
export const taskSpec: BlockSpec = blockSpec(Task, {
  labelField: 'Name',
  attributes: {
    driver: 'Driver',
    user: 'User',
    kill_timeout: 'KillTimeout',
    kill_signal: 'KillSignal',
    leader: 'Leader',
    shutdown_delay: 'ShutdownDelay',
    kind: 'Kind',
    wait_for_healthy: 'WaitForHealthy',
  },
  maps: { env: 'Env', meta: 'Meta' },
  free: { config: 'Config' },
  blocks: {
    constraint: many('Constraints', () => constraintSpec),
    affinity: many('Affinities', () => affinitySpec),
    artifact: many('Artifacts', () => artifactSpec),
    template: many('Templates', () => templateSpec),
    volume_mount: many('VolumeMounts', () => volumeMountSpec),
    service: many('Services', () => serviceSpec),
    resources: one('Resources', () => resourcesSpec),
    restart: one('RestartPolicy', () => restartSpec),
    logs: one('LogConfig', () => logsSpec),
    vault: one('Vault', () => vaultSpec),
    consul: one('Consul', () => consulSpec),
    lifecycle: one('Lifecycle', () => lifecycleSpec),
    post_start: many('PostStart', () => commandSpec),
    pre_stop: many('LaterPreStops', () => commandSpec),
    healthcheck: one('Healthcheck', () => healthcheckSpec),
    backup: one('Backup', () => backupSpec),
    dispatch_payload: one('DispatchPayload', () => dispatchPayloadSpec),
    csi_plugin: one('CSIPluginConfig', () => csiPluginSpec),
    identity: many('Identities', () => identitySpec),
    action: many('Actions', () => actionSpec),
    schedule: one('Schedule', () => scheduleSpec),
    secret: many('Secrets', () => secretSpec),
    scaling: many('ScalingPolicies', () => taskScalingSpec),
  },
  finish: (given) => {
    const [PreStop, ...later] = (given['LaterPreStops'] ?? []) as readonly unknown[];
    const fields = PreStop
      ? { ...given, PreStop, LaterPreStops: later.length > 0 ? later : undefined }
      : given;
    const identities = (given['Identities'] ?? []) as readonly Record<string, unknown>[];
    const main = identities.find((identity) => (identity['Name'] ?? 'default') === 'default');
    if (!main) return fields;
    const others = identities.filter((identity) => identity !== main);
    return { ...fields, Identity: main, Identities: others.length > 0 ? others : undefined };
  },
});

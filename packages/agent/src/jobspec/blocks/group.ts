// SPDX-License-Identifier: MPL-2.0
// Job file schema of the `group` block.

import { GroupDependency, TaskGroup } from '@serai/api';
import {
  type BlockSpec,
  blockSpec,
  type Fields,
  type FinishContext,
  keyed,
  many,
  one,
} from '../decode/block-spec.ts';
import { consulSpec, secretSpec, vaultSpec } from './identity.ts';
import { withImpliedPorts } from './implied-ports.ts';
import { networkSpec } from './network.ts';
import { affinitySpec, constraintSpec, spreadSpec } from './placement.ts';
import {
  disconnectSpec,
  groupScalingSpec,
  migrateSpec,
  rescheduleSpec,
  restartSpec,
  updateSpec,
} from './policies.ts';
import { serviceSpec } from './service.ts';
import { taskSpec } from './task.ts';
import { ephemeralDiskSpec, volumeSpec } from './volume.ts';

const dependencySpec: BlockSpec = blockSpec(GroupDependency, {
  labelField: 'Name',
  attributes: { condition: 'Condition', restart: 'Restart' },
});

/** How a job file's `group` block is decoded. */
export const groupSpec: BlockSpec = blockSpec(TaskGroup, {
  labelField: 'Name',
  attributes: {
    count: 'Count',
    shutdown_delay: 'ShutdownDelay',
    stop_after_client_disconnect: 'StopAfterClientDisconnect',
    max_client_disconnect: 'MaxClientDisconnect',
    prevent_reschedule_on_lost: 'PreventRescheduleOnLost',
    max_run_duration: 'MaxRunDuration',
    run: 'Run',
    keep_image_volumes: 'KeepImageVolumes',
  },
  maps: { meta: 'Meta' },
  blocks: {
    constraint: many('Constraints', () => constraintSpec),
    affinity: many('Affinities', () => affinitySpec),
    spread: many('Spreads', () => spreadSpec),
    network: many('Networks', () => networkSpec),
    service: many('Services', () => serviceSpec),
    volume: keyed('Volumes', () => volumeSpec),
    task: many('Tasks', () => taskSpec),
    ephemeral_disk: one('EphemeralDisk', () => ephemeralDiskSpec),
    restart: one('RestartPolicy', () => restartSpec),
    reschedule: one('ReschedulePolicy', () => rescheduleSpec),
    migrate: one('Migrate', () => migrateSpec),
    update: one('Update', () => updateSpec),
    scaling: one('Scaling', () => groupScalingSpec),
    consul: one('Consul', () => consulSpec),
    disconnect: one('Disconnect', () => disconnectSpec),
    depends_on: many('DependsOn', () => dependencySpec),
  },
  extraBlocks: { vault: [], secret: ['name'] },
  finish: (fields, context) => {
    const block = context.content.block('vault');
    const vault = block ? context.decoder.block(block, vaultSpec) : null;
    const group = vault ? { ...fields, Tasks: inheritVault(fields['Tasks'], vault) } : fields;
    return withImpliedPorts(inheritSecrets(group, secretBlocks(context)), context.block);
  },
});

/** Decodes the `secret` blocks of a group or job. */
export function secretBlocks({ content, decoder }: FinishContext): readonly Fields[] {
  return content
    .blocksOf('secret')
    .map((block) => decoder.block(block, secretSpec))
    .filter((each) => each !== null);
}

/** Adds the `secret` blocks of a group or job to each task of the group. */
export function inheritSecrets(group: Fields, secrets: readonly Fields[]): Fields {
  if (secrets.length === 0) return group;
  const tasks = (group['Tasks'] ?? []) as readonly Fields[];
  return {
    ...group,
    Tasks: tasks.map((task) => ({
      ...task,
      Secrets: [...secrets, ...((task['Secrets'] ?? []) as readonly Fields[])],
    })),
  };
}

/** Applies a group's or job's `vault` block to the tasks that have none of their own. */
export function inheritVault(tasks: unknown, vault: Fields): Fields[] {
  return ((tasks ?? []) as readonly Fields[]).map((task) => ({ ...task, Vault: task['Vault'] ?? vault }));
}

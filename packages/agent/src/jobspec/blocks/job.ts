// SPDX-License-Identifier: MPL-2.0
// Job file schemas of the `job`, `multiregion` and `ui` blocks.

import {
  JobSpec,
  JobUIConfig,
  JobUILink,
  Multiregion,
  MultiregionRegion,
  MultiregionStrategy,
} from '@serai/api';
import { setOwn } from '#base';
import {
  type BlockSpec,
  blockSpec,
  type Fields,
  type FinishContext,
  many,
  one,
} from '../decode/block-spec.ts';
import { groupSpec, inheritSecrets, inheritVault, secretBlocks } from './group.ts';
import { vaultSpec } from './identity.ts';
import { withImpliedPorts } from './implied-ports.ts';
import { affinitySpec, constraintSpec, spreadSpec } from './placement.ts';
import { migrateSpec, parameterizedSpec, periodicSpec, rescheduleSpec, updateSpec } from './policies.ts';
import { taskSpec } from './task.ts';
import { volumeSpec } from './volume.ts';

const strategySpec: BlockSpec = blockSpec(MultiregionStrategy, {
  attributes: { max_parallel: 'MaxParallel', on_failure: 'OnFailure' },
});
const regionSpec: BlockSpec = blockSpec(MultiregionRegion, {
  labelField: 'Name',
  attributes: { count: 'Count', datacenters: 'Datacenters', node_pool: 'NodePool' },
  maps: { meta: 'Meta' },
});
const multiregionSpec: BlockSpec = blockSpec(Multiregion, {
  blocks: { strategy: one('Strategy', () => strategySpec), region: many('Regions', () => regionSpec) },
});

const linkSpec: BlockSpec = blockSpec(JobUILink, { attributes: { label: 'Label', url: 'URL' } });
const uiSpec: BlockSpec = blockSpec(JobUIConfig, {
  attributes: { description: 'Description' },
  blocks: { link: many('Links', () => linkSpec) },
});

/** How a job file's `job` block is decoded. */
export const jobSpec: BlockSpec = blockSpec(JobSpec, {
  labelField: 'ID',
  attributes: {
    id: 'ID',
    name: 'Name',
    type: 'Type',
    region: 'Region',
    namespace: 'Namespace',
    datacenters: 'Datacenters',
    node_pool: 'NodePool',
    depends_on: 'DependsOn',
    priority: 'Priority',
    all_at_once: 'AllAtOnce',
    consul_token: 'ConsulToken',
    vault_token: 'VaultToken',
  },
  maps: { meta: 'Meta' },
  blocks: {
    constraint: many('Constraints', () => constraintSpec),
    affinity: many('Affinities', () => affinitySpec),
    spread: many('Spreads', () => spreadSpec),
    group: many('TaskGroups', () => groupSpec),
    update: one('Update', () => updateSpec),
    reschedule: one('Reschedule', () => rescheduleSpec),
    migrate: one('Migrate', () => migrateSpec),
    periodic: one('Periodic', () => periodicSpec),
    parameterized: one('ParameterizedJob', () => parameterizedSpec),
    multiregion: one('Multiregion', () => multiregionSpec),
    ui: one('UI', () => uiSpec),
  },
  extraBlocks: { task: ['name'], vault: [], secret: ['name'], volume: ['name'] },
  finish: finishJob,
});

function finishJob(fields: Fields, context: FinishContext): Fields {
  const groups = (fields['TaskGroups'] ?? []) as readonly Fields[];
  // A task outside of any group is a group of one task, of the same name.
  const lone = context.content.blocksOf('task').map((block): Fields => {
    const task = context.decoder.block(block, taskSpec) ?? {};
    return withImpliedPorts({ Name: task['Name'], Tasks: [task] }, block);
  });
  const secrets = secretBlocks(context);
  const all = [...groups, ...lone].map((group) => inheritSecrets(group, secrets));
  const block = context.content.block('vault');
  const vault = block ? context.decoder.block(block, vaultSpec) : null;
  const volumes = volumesOfAll(context);
  const TaskGroups = all.map((group) => ({
    ...group,
    ...(vault ? { Tasks: inheritVault(group['Tasks'], vault) } : {}),
    ...(volumes ? { Volumes: { ...volumes, ...(group['Volumes'] as Fields | undefined) } } : {}),
  }));
  return { ...fields, Name: fields['Name'] ?? fields['ID'], ...(all.length > 0 ? { TaskGroups } : {}) };
}

/** Copies a job-level volume into each group without one of that name. Guides show this, but Nomad rejects it. */
function volumesOfAll({ content, decoder }: FinishContext): Fields | undefined {
  const blocks = content.blocksOf('volume');
  if (blocks.length === 0) return undefined;
  const volumes: Fields = {};
  for (const block of blocks) {
    const name = block.labels[0]?.text ?? '';
    block.body.scope.diagnostics.warning(
      'Volume outside of a group',
      `Every group of the job gets the volume ${JSON.stringify(name)}. Declare it in the group that uses it: group "…" { volume ${JSON.stringify(name)} { … } }.`,
      block.headRange,
    );
    setOwn(volumes, name, decoder.block(block, volumeSpec) ?? {});
  }
  return volumes;
}

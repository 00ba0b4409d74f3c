// SPDX-License-Identifier: MPL-2.0
// docs/reference/job-specification.md: the blocks and attributes that the job file parser accepts.

import { jobSpec } from '../../packages/agent/src/jobspec/blocks/job.ts';
import { portSpec } from '../../packages/agent/src/jobspec/blocks/network.ts';
import { checkRestartSpec } from '../../packages/agent/src/jobspec/blocks/service.ts';
import type { BlockSpec } from '../../packages/agent/src/jobspec/decode/block-spec.ts';
import { ignoredJobFields } from '../../packages/agent/src/model/validate/warnings/ignored-fields.ts';
import { type Sections, table } from './page.ts';

/** Blocks that are rejected or have no effect. The page's introduction names them. */
const unsupported = new Set(['gateway', 'multiregion', 'numa', 'schedule', 'sidecar_task']);

/** Obsolete fields that have no effect either. They are not in `ignoredJobFields`, because their warnings differ. */
const obsolete = new Set([
  'Job.ConsulToken',
  'NetworkResource.MBits',
  'Resources.DiskMB',
  'Resources.IOPS',
  'Template.VaultGrace',
]);

const hasNoEffect = (field: string): boolean => ignoredJobFields.has(field) || obsolete.has(field);

/** The guide that explains a block. A block that is not listed has its parent's. */
const guides: Readonly<Record<string, string>> = {
  job: 'jobs.md',
  affinity: 'jobs.md#node-affinity-and-anti-affinity',
  artifact: 'artifacts.md',
  backup: 'backups.md#make-backups-consistent',
  check: 'services.md#health-checks',
  check_restart: 'services.md#restart-unhealthy-tasks',
  cni: 'bridge-networks.md#custom-cni-networks',
  connect: 'service-mesh.md',
  constraint: 'jobs.md#placement-constraints-affinities-and-spread',
  consul: 'consul-login.md',
  csi_plugin: 'volumes.md#csi-volumes',
  depends_on: 'dependencies.md#order-the-groups-of-a-job',
  device: 'devices.md',
  disconnect: 'jobs.md#disconnected-nodes-and-network-partitions',
  dispatch_payload: 'jobs.md#parameterized-jobs',
  dns: 'bridge-networks.md#hosts-and-resolver-files',
  ephemeral_disk: 'jobs.md#ephemeral-disk',
  healthcheck: 'compose.md',
  identity: 'variables.md#workload-identity',
  lifecycle: 'jobs.md#task-lifecycle-init-tasks-and-sidecars',
  logs: 'jobs.md#task-logs-and-log-rotation',
  migrate: 'clients.md',
  network: 'networks.md',
  parameterized: 'jobs.md#parameterized-jobs',
  periodic: 'jobs.md#periodic-cron-jobs',
  post_start: 'zero-downtime.md#run-a-command-after-a-start',
  pre_stop: 'zero-downtime.md#let-requests-finish',
  reschedule: 'jobs.md#restart-policy-and-reschedule-policy',
  resources: 'jobs.md#cpu-and-memory-resource-limits',
  restart: 'jobs.md#restart-policy-and-reschedule-policy',
  scaling: 'jobs.md#scale-the-number-of-replicas',
  secret: 'vault.md#use-a-secret-without-a-template',
  service: 'services.md',
  spread: 'jobs.md#placement-constraints-affinities-and-spread',
  template: 'templates.md',
  update: 'jobs.md#rolling-updates',
  vault: 'vault.md',
  volume: 'volumes.md',
  volume_mount: 'volumes.md',
};

interface FoundBlock {
  readonly name: string;
  readonly guide: string;
  readonly parents: string[];
}

/** A group's `port` and a service's `check_restart` block fill no single field, so their parents' tables don't refer to them. */
const nestedBlocks = ({ blocks, extraBlocks }: BlockSpec): (readonly [string, BlockSpec])[] => [
  ...Object.entries(blocks).flatMap(([name, { spec }]) =>
    unsupported.has(name) ? [] : [[name, spec()] as const],
  ),
  ...Object.entries({ port: portSpec, check_restart: checkRestartSpec }).filter(
    ([name]) => name in extraBlocks,
  ),
];

function findBlocks(): Map<BlockSpec, FoundBlock> {
  const found = new Map<BlockSpec, FoundBlock>([
    [jobSpec, { name: 'job', guide: guides['job'] ?? '', parents: [] }],
  ]);
  // A map's iterator also visits the entries that are added on the way.
  for (const [parent, { name: parentName, guide }] of found)
    for (const [name, spec] of nestedBlocks(parent)) {
      if (!found.has(spec)) found.set(spec, { name, guide: guides[name] ?? guide, parents: [] });
      found.get(spec)?.parents.push(parentName);
    }
  return found;
}

function typeName(schema: BlockSpec['schema'] | undefined): string {
  if (schema?.kind === 'pointer') return typeName(schema.of?.());
  if (schema?.kind === 'list') return `list of ${typeName(schema.of?.())}s`;
  return schema?.kind === 'int' ? 'number' : (schema?.kind ?? '');
}

const codeList = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ');

function section(spec: BlockSpec, { name, guide, parents }: FoundBlock): string {
  const typed = [
    ...Object.entries(spec.attributes).map(([key, field]) => ({
      key,
      type: hasNoEffect(`${spec.schema.name}.${field}`) ? 'no effect' : typeName(spec.schema.fields?.[field]),
    })),
    ...Object.keys({ ...spec.maps, ...spec.free }).map((key) => ({ key, type: 'map or block' })),
    ...Object.keys({ ...spec.blocks, ...spec.extraBlocks }).flatMap((key) =>
      unsupported.has(key) ? [] : { key, type: 'block' },
    ),
    ...spec.extraAttributes.flatMap((key) =>
      key in spec.extraBlocks ? [] : { key, type: 'alternative syntax' },
    ),
  ];
  const rows = [...Map.groupBy(typed, ({ type }) => type)].map(([type, all]) => [
    type,
    codeList(all.map(({ key }) => key).sort()),
  ]);
  const place = parents.length > 0 ? `In ${codeList(parents)}. ` : '';
  const label = spec.labels.length > 0 ? 'It takes a label. ' : '';
  return `## ${name} block\n\n${place}${label}See the [guide](../guides/${guide}).\n\n${table(['Type', 'Names'], rows)}\n`;
}

/** Returns the generated sections of the job specification reference. */
export function jobSpecificationSections(): Sections {
  const blocks = [...findBlocks()].sort(([, a], [, b]) => a.name.localeCompare(b.name));
  return { blocks: blocks.map(([spec, found]) => section(spec, found)).join('\n') };
}

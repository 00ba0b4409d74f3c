// SPDX-License-Identifier: MPL-2.0
// Converts one Compose service to a task group. Services that join its network with `network_mode` are further tasks. Pure.

import { dependencyBlocks } from './dependencies.ts';
import { groupPlacement, groupUpdate, type UpdatePolicy } from './deploy.ts';
import type { Finding } from './findings.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { hasStaticPorts, pinBlocks, reasonToPin } from './host-constraint.ts';
import { composeGroupNetwork } from './network.ts';
import { inService } from './read-services.ts';
import { dependenciesOf } from './restart.ts';
import { composeSchedule, scheduleBlock, scheduleKey } from './schedule.ts';
import { convertService } from './service.ts';
import type { ComposeService, GroupData, ProjectContext } from './service-context.ts';
import { volumeBlock } from './volumes.ts';

/** How long a replaced instance keeps serving after its names have moved on to the new one. */
const shutdownDelay = '1s';

type Remark = (text: string, kind?: Finding['kind']) => void;

const remarkFor =
  ({ name }: ComposeService, { findings }: ProjectContext): Remark =>
  (text, kind = 'difference') =>
    void findings.push({ kind, text: `${name}: ${text}` });

/** Returns the `group` block of a service that has a network of its own. */
export function groupBlock(owner: ComposeService, context: ProjectContext): HclNode {
  const { name } = owner;
  const remark = remarkFor(owner, context);
  const members = [owner, ...context.services.filter((each) => each !== owner && each.group === name)];
  // Only the owner can have a valid one.
  const [schedule] = members.map((each) => inService(each.name, () => composeSchedule(each, context)));
  if (schedule)
    remark(`does not start now, but runs on the schedule "${schedule.Cron}" in ${schedule.TimeZone}`);

  const network = inService(name, () => composeGroupNetwork(owner, { ...context, remark }));
  const data: GroupData = {
    volumes: new Map(),
    isLocal: false,
    isWritten: false,
    hasOwnData: false,
    hasDevices: false,
  };
  const converted = members.map((service) =>
    inService(service.name, () =>
      convertService(service, {
        ...context,
        ...context.files,
        serviceName: service.name,
        data,
        portLabels: service === owner ? network.portLabels : [],
        remark: remarkFor(service, context),
      }),
    ),
  );
  for (const guest of members.slice(1)) reportGuest(guest, owner, context);
  for (const { name: volume } of data.volumes.values()) context.hostVolumes.add(volume);
  if (data.isLocal) context.local.add(name);
  const body = inService(name, () =>
    context.type === 'service' ? releaseBlocks(members, data, context) : nodeWideBlocks(owner, context),
  );
  return block(
    'group',
    [name],
    [
      ...body,
      ...(schedule ? [scheduleBlock(schedule)] : []),
      ...inService(name, () => groupPlacement(owner, context, remark)),
      ...[...data.volumes].map(volumeBlock),
      network.block,
      ...converted.flatMap(({ routes }) => routes),
      ...converted.map(({ task }) => task),
    ],
  );
}

function reportGuest(guest: ComposeService, owner: ComposeService, context: ProjectContext): void {
  const remark = remarkFor(guest, context);
  if (guest.count !== owner.count)
    remark(
      `has the replica count of ${owner.name}, whose network it shares: ${owner.count} instead of ${guest.count}`,
    );
  const others = [...dependenciesOf(guest.section).keys()].filter((name) => name !== owner.name);
  if (others.length > 0 && context.type !== 'service')
    remark(`starts with ${owner.name}, whose network it shares, and does not wait for ${others.join(', ')}`);
}

/** Returns the settings of a group that runs on every node. */
function nodeWideBlocks(owner: ComposeService, context: ProjectContext): HclNode[] {
  const remark = remarkFor(owner, context);
  if (dependenciesOf(owner.section).size > 0) remark('a global service does not wait for other services');
  const policy = { remark, runsOnce: false, overlap: 'never', pinsImages: false, reverts: false } as const;
  return context.type === 'system' ? [groupUpdate(owner, policy).block] : [];
}

/** Returns how many instances a group has, where and in which order they start, and how they are replaced. */
function releaseBlocks(
  members: readonly ComposeService[],
  data: GroupData,
  context: ProjectContext,
): HclNode[] {
  const [owner] = members;
  if (!owner) return [];
  const { name, restart, count } = owner;
  const remark = remarkFor(owner, context);
  const runsOnce = context.awaited.has(name);
  // Two instances may share data only if the file itself has them do so.
  const isSingle = data.hasOwnData && count <= 1;
  const update = groupUpdate(owner, {
    remark,
    runsOnce,
    overlap: runsOnce ? 'never' : overlapOf(owner, data),
    pinsImages: true,
    reverts: context.reverts ?? true,
  });
  if (count > 1 && hasStaticPorts(owner))
    remark(
      'each replica needs a node of its own for its published ports: to balance one port over replicas, use Traefik labels',
    );

  const givesUp = restart.attempts !== undefined && !runsOnce;
  return [
    ...attribute('count', owner.section[scheduleKey] ? 0 : count),
    ...attribute('run', runsOnce ? 'once' : restart.kind === 'always' ? undefined : 'until_success'),
    ...attribute('keep_image_volumes', context.createsVolumes || undefined),
    ...attribute('shutdown_delay', update.surges ? shutdownDelay : undefined),
    ...pinOf(owner, data, context),
    ...dependencyBlocks(members, context),
    update.block,
    ...(givesUp
      ? [block('reschedule', [], [...attribute('attempts', 0), ...attribute('unlimited', false)])]
      : []),
    ...(isSingle && !runsOnce
      ? [
          block(
            'scaling',
            [],
            [...attribute('enabled', false), ...attribute('min', 0), ...attribute('max', 1)],
          ),
        ]
      : []),
  ];
}

function overlapOf(owner: ComposeService, data: GroupData): UpdatePolicy['overlap'] {
  const hasPorts = hasStaticPorts(owner);
  // Replicas without ports have their data in common already.
  const hasData =
    (data.isWritten && (owner.count <= 1 || hasPorts)) ||
    [...data.volumes.values()].some(({ perAlloc }) => perAlloc);
  if (data.hasDevices || (owner.network !== 'bridge' && (hasData || hasPorts))) return 'never';
  if (hasData) return 'data';
  return hasPorts ? 'ports' : 'nothing';
}

function pinOf(owner: ComposeService, data: GroupData, context: ProjectContext): HclNode[] {
  const why = reasonToPin(owner, { data, hasPortHost: Boolean(context.portHost) });
  if (why === undefined) return [];
  const node = context.earlier?.get(owner.name)?.node ?? context.node;
  if (!node) {
    context.unpinned.add(owner.name);
    return [];
  }
  remarkFor(owner, context)(`runs only on ${node.hostname}, ${why}`, 'detail');
  return pinBlocks(node);
}

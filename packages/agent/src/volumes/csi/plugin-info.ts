// SPDX-License-Identifier: MPL-2.0
// Fingerprints a CSI plugin: its name, version and capabilities.

import {
  CSIControllerInfo as ControllerSchema,
  type CSIControllerInfo,
  type CSINodeInfo,
  make,
  CSINodeInfo as NodeSchema,
} from '@serai/api';
import { AppError } from '#base';
import type { MessageValue } from '#grpc';
import { csiControllerCapability, csiMethods, csiNodeCapability, csiPluginService } from './messages.ts';
import { type CsiPluginClient, sanitizePluginMessage } from './plugin-client.ts';

/** The name, version and capabilities that a CSI plugin reports. */
export interface CsiPluginInfo {
  readonly provider: string;
  readonly version: string;
  readonly needsController: boolean;
  readonly needsTopologies: boolean;
  readonly controller: CSIControllerInfo | null;
  readonly node: CSINodeInfo | null;
}

/** Maximum length in characters of a name or ID that a CSI plugin returns. Longer ones are rejected. */
const maxNameLength = 256;
/** Maximum size in bytes of the topology that a CSI node plugin reports, as JSON. Larger ones are rejected. */
const maxTopologyBytes = 4_096;

type Abilities = MessageValue<(typeof csiMethods.controllerCapabilities)['answer']>;

/** Probes a CSI plugin and reads its capabilities. @throws AppError if it is not ready or a response is invalid */
export async function fingerprintCsiPlugin(
  plugin: CsiPluginClient,
  parts: { readonly controller: boolean; readonly node: boolean },
  signal?: AbortSignal,
): Promise<CsiPluginInfo> {
  const { ready } = await plugin.ask(csiMethods.probe, signal);
  if (ready?.value === false)
    throw new AppError('unavailable', `CSI plugin "${plugin.address.id}" reports that it is not ready`);
  const { name, version } = await plugin.ask(csiMethods.pluginInfo, signal);
  const { capabilities } = await plugin.ask(csiMethods.pluginCapabilities, signal);
  const offers = new Set(capabilities.map(({ service }) => service?.type));
  const needsController = offers.has(csiPluginService.controller);
  return {
    provider: bounded(plugin, 'name', name),
    version: bounded(plugin, 'version', version),
    needsController,
    needsTopologies: offers.has(csiPluginService.topology),
    controller:
      parts.controller && needsController
        ? controllerInfo(await plugin.ask(csiMethods.controllerCapabilities, signal))
        : null,
    node: parts.node ? await nodeInfo(plugin, signal) : null,
  };
}

function abilitiesOf({ capabilities }: Abilities): (ability: number) => boolean {
  const known = new Set(capabilities.map(({ rpc }) => rpc?.type));
  return (ability) => known.has(ability);
}

function controllerInfo(answer: Abilities): CSIControllerInfo {
  const can = abilitiesOf(answer);
  return make(ControllerSchema, {
    SupportsReadOnlyAttach: can(csiControllerCapability.publishReadOnly),
    SupportsAttachDetach: can(csiControllerCapability.publish),
    SupportsListVolumes: can(csiControllerCapability.listVolumes),
    SupportsListVolumesAttachedNodes: can(csiControllerCapability.listPublishedNodes),
    SupportsExpand: can(csiControllerCapability.expand),
    SupportsCondition: can(csiControllerCapability.condition),
    SupportsGet: can(csiControllerCapability.getVolume),
    SupportsGetCapacity: can(csiControllerCapability.getCapacity),
    SupportsCreateDelete: can(csiControllerCapability.createDelete),
    SupportsCreateDeleteSnapshot: can(csiControllerCapability.snapshots),
    SupportsListSnapshots: can(csiControllerCapability.listSnapshots),
    SupportsClone: can(csiControllerCapability.clone),
  });
}

async function nodeInfo(plugin: CsiPluginClient, signal: AbortSignal | undefined): Promise<CSINodeInfo> {
  const { nodeId, maxVolumes, topology } = await plugin.ask(csiMethods.nodeInfo, signal);
  const can = abilitiesOf(await plugin.ask(csiMethods.nodeCapabilities, signal));
  const segments = topology?.segments ?? {};
  if (JSON.stringify(segments).length > maxTopologyBytes) throw tooLong(plugin, 'topology', maxTopologyBytes);
  return make(NodeSchema, {
    ID: bounded(plugin, 'node id', nodeId),
    MaxVolumes: Math.max(0, maxVolumes),
    AccessibleTopology: topology ? { Segments: segments } : null,
    RequiresNodeStageVolume: can(csiNodeCapability.stage),
    SupportsStats: can(csiNodeCapability.stats),
    SupportsExpand: can(csiNodeCapability.expand),
    SupportsCondition: can(csiNodeCapability.condition),
  });
}

function bounded(plugin: CsiPluginClient, what: string, value: string): string {
  if (value.length > maxNameLength) throw tooLong(plugin, what, maxNameLength);
  return sanitizePluginMessage(value);
}

function tooLong({ address }: CsiPluginClient, what: string, limit: number): AppError {
  return new AppError(
    'invalid',
    `CSI plugin "${address.id}": its ${what} is longer than ${limit} characters`,
  );
}

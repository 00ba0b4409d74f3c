// SPDX-License-Identifier: MPL-2.0
// Builds the API views of CSI volumes and plugins, with health and users added and secrets removed.

import { type Allocation, type CSIPlugin, CSIVolListStub, type CSIVolume, make } from '@serai/api';
import type { CsiClaimRow, CsiVolumeRow } from '#model';
import type { StateReader } from '#state';
import { allocListStub } from '../../lists/alloc-stub.ts';

/** Mount options may hold passwords. */
const redacted = '[REDACTED]';

type Health = Pick<
  CSIVolume,
  | 'Provider'
  | 'ControllerRequired'
  | 'ControllersHealthy'
  | 'ControllersExpected'
  | 'NodesHealthy'
  | 'NodesExpected'
  | 'Schedulable'
>;

function healthOf(volume: CSIVolume, plugin: CSIPlugin | undefined): Health {
  const { ControllersHealthy = 0, NodesHealthy = 0 } = plugin ?? {};
  const ControllerRequired = plugin?.ControllerRequired ?? volume.ControllerRequired;
  return {
    Provider: plugin?.Provider ?? volume.Provider,
    ControllerRequired,
    ControllersHealthy,
    ControllersExpected: plugin?.ControllersExpected ?? 0,
    NodesHealthy,
    NodesExpected: plugin?.NodesExpected ?? 0,
    Schedulable: NodesHealthy > 0 && (!ControllerRequired || ControllersHealthy > 0),
  };
}

/** Returns the modes of the current claims, which are empty while the volume is unused. */
function modesOf([claim]: readonly CsiClaimRow[]): Pick<CSIVolume, 'AccessMode' | 'AttachmentMode'> {
  return { AccessMode: claim?.AccessMode ?? '', AttachmentMode: claim?.AttachmentMode ?? '' };
}

/** Returns a CSI plugin with those of its allocations that the caller may see. */
export function csiPluginView(
  state: StateReader,
  plugin: CSIPlugin,
  visible: (allocs: readonly Allocation[]) => readonly Allocation[],
): CSIPlugin {
  const infos = [...Object.values(plugin.Controllers ?? {}), ...Object.values(plugin.Nodes ?? {})];
  const ids = [...new Set(infos.map(({ AllocID }) => AllocID))];
  const allocs = visible(ids.flatMap((id) => state.alloc(id) ?? []));
  return { ...plugin, Allocations: allocs.map((alloc) => allocListStub(alloc)) };
}

/** Returns a CSI volume as the API shows it: with plugin health and claims, and without secrets. */
export function csiVolumeView(
  state: StateReader,
  { Namespace, ID, Volume }: CsiVolumeRow,
  of: {
    readonly plugin: CSIPlugin | undefined;
    readonly visible: (allocs: readonly Allocation[]) => readonly Allocation[];
  },
): CSIVolume {
  const claims = state.csiClaims(Namespace, ID);
  const allocs = of.visible(claims.flatMap(({ AllocID }) => state.alloc(AllocID) ?? []));
  const ids = (reads: boolean): Record<string, null> =>
    Object.fromEntries(
      claims.filter(({ ReadOnly }) => ReadOnly === reads).map(({ AllocID }) => [AllocID, null]),
    );
  const { MountOptions: options } = Volume;
  return {
    ...Volume,
    ...healthOf(Volume, of.plugin),
    ...modesOf(claims),
    ProviderVersion: of.plugin?.Version ?? Volume.ProviderVersion,
    MountOptions: options && {
      ...options,
      MountFlags: (options.MountFlags ?? []).length > 0 ? [redacted] : options.MountFlags,
    },
    Secrets: null,
    ReadAllocs: ids(true),
    WriteAllocs: ids(false),
    Allocations: allocs.map((alloc) => allocListStub(alloc)),
  };
}

/** Returns a CSI volume's entry in a list response. */
export function csiVolumeStub(
  state: StateReader,
  row: CsiVolumeRow,
  plugin: CSIPlugin | undefined,
): CSIVolListStub {
  const claims = state.csiClaims(row.Namespace, row.ID);
  const readers = claims.filter(({ ReadOnly }) => ReadOnly).length;
  const { Volume } = row;
  return make(CSIVolListStub, {
    ID: row.ID,
    Namespace: row.Namespace,
    Name: Volume.Name,
    ExternalID: Volume.ExternalID,
    Topologies: Volume.Topologies,
    PluginID: Volume.PluginID,
    ...modesOf(claims),
    ...healthOf(Volume, plugin),
    CurrentReaders: readers,
    CurrentWriters: claims.length - readers,
    ResourceExhausted: Volume.ResourceExhausted,
    CreateIndex: row.CreateIndex,
    ModifyIndex: row.ModifyIndex,
  });
}

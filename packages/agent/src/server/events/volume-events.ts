// SPDX-License-Identifier: MPL-2.0
// Stream events for volumes and CSI plugins. Plugins have no rows, so their events derive from node and job changes.

import { isDeepStrictEqual } from 'node:util';
import { type CSIInfo, CSIPlugin, type HostVolume, type Job, make, type Node } from '@serai/api';
import type { CsiClaimRow, CsiVolumeRow } from '#model';
import type { RowChange, StateReader } from '#state';
import { csiPlugins, withHostVolumeState } from '#volumes';
import { csiVolumeView } from '../volumes/csi/views.ts';
import type { Event } from './event.ts';

/** Returns the volume and CSI plugin events for a row change. Plugin events reuse the write's event `type`. */
export function volumeEvents(
  change: RowChange,
  state: StateReader,
  type: string | undefined,
): readonly Event[] {
  const { before, after } = change;
  switch (change.table) {
    case 'hostVolumes':
      return ofHostVolume(before as HostVolume | undefined, after as HostVolume | undefined, state);
    case 'csiVolumes': {
      const row = (after ?? before) as CsiVolumeRow;
      return [ofCsiVolume(state, row, { type: after ? 'CSIVolumeRegistered' : 'CSIVolumeDeregistered' })];
    }
    case 'csiClaims': {
      const claim = (after ?? before) as CsiClaimRow;
      const row = state.csiVolume(claim.Namespace, claim.VolumeID);
      if (!row) return [];
      return [ofCsiVolume(state, row, { type: 'CSIVolumeClaim', keys: [claim.AllocID, claim.NodeID] })];
    }
    case 'nodes':
      return ofPlugins(changedIds(pluginsOfNode(before as Node), pluginsOfNode(after as Node)), state, type);
    case 'jobs':
      return ofPlugins(changedIds(pluginsOfJob(before as Job), pluginsOfJob(after as Job)), state, type);
    default:
      return [];
  }
}

/** A host volume is written before and after its node creates it. Only the second write is published. */
function ofHostVolume(
  before: HostVolume | undefined,
  after: HostVolume | undefined,
  state: StateReader,
): readonly Event[] {
  const volume = after ?? before;
  if (!volume || volume.HostPath === '') return [];
  if (after && isDeepStrictEqual({ ...before, ModifyIndex: after.ModifyIndex }, after)) return [];
  return [
    {
      topic: 'HostVolume',
      type: after ? 'HostVolumeRegistered' : 'HostVolumeDeleted',
      key: volume.ID,
      namespace: volume.Namespace,
      filterKeys: [volume.Name, volume.PluginID, volume.NodeID],
      payload: () => ({ Volume: withHostVolumeState(state, volume) }),
    },
  ];
}

function ofCsiVolume(
  state: StateReader,
  row: CsiVolumeRow,
  about: { readonly type: string; readonly keys?: readonly string[] },
): Event {
  const { PluginID, Name } = row.Volume;
  return {
    topic: 'CSIVolume',
    type: about.type,
    key: row.ID,
    namespace: row.Namespace,
    filterKeys: [Name, PluginID, ...(about.keys ?? [])],
    payload: () => {
      const plugin = csiPlugins(state, PluginID).get(PluginID);
      // Omit allocations, since permission to read volumes doesn't imply permission to read jobs.
      return { Volume: csiVolumeView(state, row, { plugin, visible: () => [] }) };
    },
  };
}

function ofPlugins(ids: readonly string[], state: StateReader, type: string | undefined): readonly Event[] {
  if (type === undefined) return [];
  return ids.map((id) => ({
    topic: 'CSIPlugin',
    type,
    key: id,
    namespace: '',
    filterKeys: null,
    payload: () => ({ Plugin: csiPlugins(state, id).get(id) ?? make(CSIPlugin, { ID: id }) }),
  }));
}

type Known = ReadonlyMap<string, string>;

const none: Known = new Map();

/** Returns the IDs of the plugins that were added, removed or changed. */
function changedIds(before: Known, after: Known): readonly string[] {
  if (before.size + after.size === 0) return [];
  return [...new Set([...before.keys(), ...after.keys()])].filter((id) => before.get(id) !== after.get(id));
}

function pluginsOfNode(node: Node | undefined): Known {
  if (!node?.CSINodePlugins && !node?.CSIControllerPlugins) return none;
  const isThere = node.Status === 'ready';
  const found = new Map<string, string>();
  const kinds = [node.CSINodePlugins, node.CSIControllerPlugins];
  for (const [kind, infos] of kinds.entries())
    for (const [id, info] of Object.entries(infos ?? {}))
      found.set(id, `${found.get(id) ?? ''} ${kind} ${isThere && info.Healthy} ${versionOf(info)}`);
  return found;
}

const versionOf = ({ AllocID, Provider, ProviderVersion }: CSIInfo): string =>
  JSON.stringify([AllocID, Provider, ProviderVersion]);

function pluginsOfJob(job: Job | undefined): Known {
  if (!job || job.Stop) return none;
  const found = new Map<string, string>();
  for (const { Count, Tasks } of job.TaskGroups ?? [])
    for (const { CSIPluginConfig: config } of Tasks ?? [])
      if (config) found.set(config.ID, `${found.get(config.ID) ?? ''} ${config.Type} ${Count}`);
  return found;
}

// SPDX-License-Identifier: MPL-2.0
// How `serai apply` manages host volumes and CSI volumes. They hold data, so they are never pruned.

import {
  CSIVolume,
  CSIVolume_Create,
  CSIVolume_Get,
  CSIVolume_Register,
  decode,
  HostVolume,
  HostVolume_Create,
  HostVolume_Get,
  HostVolume_Register,
} from '@serai/api';
import { equalObjects, validateCsiVolume, validateHostVolume } from '#model';
import type { StateReader } from '#state';
import { csiPlugins } from '#volumes';
import { csiVolumeSecrets } from '../volumes/csi/volume-writes.ts';
import {
  fieldDifference,
  type ObjectKind,
  type ObjectName,
  type Planning,
  rejectInvalidObject,
  requireForApply,
  requirePlannedNamespace,
} from './kind.ts';

/** A host volume's ID in a plan is its name, followed by `@node` if its file names a node. */
function hostVolumesNamed(state: StateReader, { Namespace, ID }: Omit<ObjectName, 'Kind'>): HostVolume[] {
  const [name, node] = ID.split('@');
  return [...state.list('hostVolumes')].filter(
    (row) => row.Namespace === Namespace && row.Name === name && (!node || row.NodeID === node),
  );
}

/** Dynamic host volumes as objects of `serai apply`. One with a `host_path` is registered, and any other is created. */
export const hostVolumeKind: ObjectKind = {
  reads: HostVolume_Get.access.capability,
  find: (state, name) => hostVolumesNamed(state, name)[0],
  declare: ({ Spec }, planning) => {
    const given = decode(HostVolume, Spec);
    const Namespace = given.Namespace || planning.namespace;
    const ID = given.NodeID === '' ? given.Name : `${given.Name}@${given.NodeID}`;
    const isCreate = given.HostPath === '';
    const method = isCreate ? HostVolume_Create : HostVolume_Register;
    const compare = () => {
      rejectInvalidObject(validateHostVolume(given, { isCreate }));
      requirePlannedNamespace(planning, Namespace);
      const [stored, second] = hostVolumesNamed(planning.state, { Namespace, ID });
      if (second)
        rejectInvalidObject([`several nodes have a volume ${JSON.stringify(given.Name)}: set node_id`]);
      if (
        stored &&
        (stored.PluginID !== given.PluginID || ![stored.NodePool, 'all', ''].includes(given.NodePool))
      )
        rejectInvalidObject(["a volume's plugin_id and node_pool cannot be changed"]);
      const wanted = { ...given, Namespace, ID: given.ID || (stored?.ID ?? '') };
      const sizes = isCreate
        ? (['RequestedCapacityMinBytes', 'RequestedCapacityMaxBytes'] as const)
        : (['HostPath', 'CapacityBytes'] as const);
      return fieldDifference(
        { stored, wanted, fields: [...sizes, 'RequestedCapabilities', 'Parameters', 'Constraints'] },
        {
          authorize: () => requireForApply(planning.guard, method.access.capability, Namespace),
          run: async (call) => ({ warnings: [(await call(method, { Volume: wanted, Namespace })).Warnings] }),
        },
      );
    };
    return { Namespace, ID, compare };
  },
};

/** CSI volumes as objects of `serai apply`. One with an `external_id` is registered, and any other is created. */
export const csiVolumeKind: ObjectKind = {
  reads: CSIVolume_Get.access.capability,
  find: (state, { Namespace, ID }) => state.csiVolume(Namespace, ID),
  declare: ({ Spec }, planning) => {
    const given = decode(CSIVolume, Spec);
    const wanted = { ...given, Namespace: given.Namespace || planning.namespace };
    return { Namespace: wanted.Namespace, ID: wanted.ID, compare: () => compareCsiVolume(wanted, planning) };
  },
};

function compareCsiVolume(wanted: CSIVolume, planning: Planning): ReturnType<typeof fieldDifference> {
  const { context, state, guard, jobs } = planning;
  const { Namespace, ID, PluginID, Secrets } = wanted;
  const isCreate = wanted.ExternalID === '';
  const method = isCreate ? CSIVolume_Create : CSIVolume_Register;
  rejectInvalidObject(validateCsiVolume(wanted, { isCreate }));
  requirePlannedNamespace(planning, Namespace);
  const row = state.csiVolume(Namespace, ID);
  if (row && (row.Volume.PluginID !== PluginID || (!isCreate && row.Volume.ExternalID !== wanted.ExternalID)))
    rejectInvalidObject(["a volume's plugin_id and external_id cannot be changed"]);
  if (!row && !csiPlugins(state, PluginID).has(PluginID)) {
    const tasks = [...state.jobs({}), ...jobs.values()]
      .flatMap(({ TaskGroups }) => TaskGroups ?? [])
      .flatMap(({ Tasks }) => Tasks ?? []);
    if (!tasks.some(({ CSIPluginConfig }) => CSIPluginConfig?.ID === PluginID))
      rejectInvalidObject([`no job runs a CSI plugin named ${JSON.stringify(PluginID)}`]);
    return {
      Action: 'hold',
      Details: [`CSI plugin ${JSON.stringify(PluginID)} is not running yet; apply again when it is`],
    };
  }
  // A reader must not be able to test guesses of the secrets or mount flags.
  const mayWrite = guard.has(method.access.capability, Namespace);
  const hasOtherSecrets =
    row &&
    mayWrite &&
    Object.keys(Secrets ?? {}).length > 0 &&
    !equalObjects(csiVolumeSecrets(context, row), Secrets);
  const hasOtherMount = row && mayWrite && !equalObjects(row.Volume.MountOptions, wanted.MountOptions);
  const sizes =
    wanted.RequestedCapacityMin + wanted.RequestedCapacityMax > 0
      ? (['RequestedCapacityMin', 'RequestedCapacityMax'] as const)
      : [];
  return fieldDifference(
    {
      stored: row?.Volume,
      wanted: { ...wanted, Name: wanted.Name || ID },
      fields: ['Name', ...sizes, 'RequestedCapabilities', 'RequestedTopologies', 'Parameters'],
    },
    {
      Details: [
        ...(hasOtherSecrets ? ['Secrets changed'] : []),
        ...(hasOtherMount ? ['MountOptions changed'] : []),
      ],
      authorize: () => requireForApply(guard, method.access.capability, Namespace),
      run: (call) => call(method, { Volumes: [wanted], Namespace }).then(() => ({})),
    },
  );
}

// SPDX-License-Identifier: MPL-2.0
// Registers, creates, deregisters and deletes CSI volumes.

import {
  type CSIVolume,
  CSIVolume_Create,
  CSIVolume_Delete,
  CSIVolume_Deregister,
  CSIVolume_Register,
  CSIVolume as CSIVolumeSchema,
  csiCalls,
  decode,
  make,
  map,
  str,
} from '@serai/api';
import { AppError } from '#base';
import { type CsiVolumeRow, formatErrors, validateCsiVolume } from '#model';
import { deleteCsiVolume, putCsiVolume } from '#state';
import { csiPlugins } from '#volumes';
import type { Args, ServerCall } from '../../core/endpoint.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { csiSecretsPurpose } from '../../keyring/sealed-fields.ts';
import type { VolumeContext } from '../context.ts';
import { callCsiController } from './controllers.ts';
import { expandCsiVolume, expandOnNodes } from './expand.ts';
import { csiVolumeView } from './views.ts';

/** Maximum number of CSI volumes in one request. Larger requests are rejected. */
const maxVolumes = 100;

type Secrets = Readonly<Record<string, string>>;

/** Decrypts a CSI volume's secrets. */
export function csiVolumeSecrets(context: VolumeContext, row: CsiVolumeRow): Secrets {
  if (row.SealedSecrets === '') return {};
  return decode(map(str), JSON.parse(context.keyring.open(row.SealedSecrets, csiSecretsPurpose(row)))) ?? {};
}

/** Returns the endpoints that register and create CSI volumes. */
export const upsertEndpoints = (context: VolumeContext): readonly Endpoint[] => [
  // Adds or updates volumes that already exist in the storage.
  endpoint(CSIVolume_Register, async (args, rpc) => {
    let index = 0;
    for (const given of validatedVolumes(context, args, { rpc, isCreate: false })) {
      await validateAtPlugin(context, given, rpc);
      const before = context.store.snapshot().csiVolume(given.Namespace, given.ID);
      // No plugin reports where an existing volume is, so the required topology stands for that.
      const known = [given.Topologies, given.RequestedTopologies?.Required, before?.Volume.Topologies];
      const volume = { ...given, Topologies: known.find((topologies) => topologies?.length) ?? null };
      index = (await (before ? updateVolume(context, { before, volume, rpc }) : storeVolume(context, volume)))
        .index;
    }
    return { Index: index };
  }),

  // Creates volumes in the storage and registers them, or updates existing ones.
  endpoint(CSIVolume_Create, async (args, rpc) => {
    const made: CSIVolume[] = [];
    let index = 0;
    for (const volume of validatedVolumes(context, args, { rpc, isCreate: true })) {
      const before = context.store.snapshot().csiVolume(volume.Namespace, volume.ID);
      const stored = before
        ? await updateVolume(context, {
            before,
            volume: { ...volume, ...immutableFields(before.Volume) },
            rpc,
          })
        : await createInStorage(context, volume, rpc);
      index = stored.index;
      const state = context.store.snapshot();
      const plugin = csiPlugins(state, volume.PluginID).get(volume.PluginID);
      made.push(csiVolumeView(state, stored.row, { plugin, visible: () => [] }));
    }
    return { ...queryMetaAt(index), Volumes: made };
  }),
];

interface Stored {
  readonly row: CsiVolumeRow;
  readonly index: number;
}

async function createInStorage(
  context: VolumeContext,
  volume: CSIVolume,
  { signal }: ServerCall,
): Promise<Stored> {
  const foreign = (): CSIVolume[] =>
    [...context.store.snapshot().list('csiVolumes')]
      .map((row) => row.Volume)
      .filter(({ Namespace, PluginID }) => PluginID === volume.PluginID && Namespace !== volume.Namespace);
  // Plugins identify storage by its name alone, and would return the other namespace's.
  const name = volume.Name || volume.ID;
  const isTaken = foreign().some(({ Name, ID }) => (Name || ID) === name);

  const response = await callCsiController(context, csiCalls.create, {
    pluginId: volume.PluginID,
    signal,
    args: {
      Name: isTaken ? `${volume.Namespace}-${name}` : name,
      VolumeCapabilities: volume.RequestedCapabilities,
      MountOptions: volume.MountOptions,
      Parameters: volume.Parameters,
      Secrets: volume.Secrets,
      CapacityMin: volume.RequestedCapacityMin,
      CapacityMax: volume.RequestedCapacityMax,
      SnapshotID: volume.SnapshotID,
      CloneID: volume.CloneID,
      RequestedTopologies: volume.RequestedTopologies,
    },
  });
  if (foreign().some(({ ExternalID }) => ExternalID === response.ExternalVolumeID))
    throw new AppError(
      'conflict',
      `the plugin has storage named ${JSON.stringify(name)} for another namespace: choose another name`,
    );
  return await storeVolume(context, {
    ...volume,
    ExternalID: response.ExternalVolumeID,
    Capacity: response.CapacityBytes,
    Context: response.VolumeContext,
    Topologies: response.Topologies,
  });
}

/** Returns the fields that are fixed when a volume is created. */
const immutableFields = ({ ExternalID, Context, Topologies, SnapshotID, CloneID }: CSIVolume) => ({
  ExternalID,
  Context,
  Topologies,
  SnapshotID,
  CloneID,
});

/** Updates a registered volume, expanding it if needed. */
async function updateVolume(
  context: VolumeContext,
  of: { readonly before: CsiVolumeRow; readonly volume: CSIVolume; readonly rpc: ServerCall },
): Promise<Stored> {
  const { before, volume } = of;
  const { signal } = of.rpc;
  const { ExternalID, PluginID, RequestedCapacityMin, RequestedCapacityMax } = before.Volume;
  // A different external ID or plugin is rejected by the state operation.
  if (volume.ExternalID !== ExternalID || volume.PluginID !== PluginID)
    return await storeVolume(context, volume);

  const hasCapacity = volume.RequestedCapacityMin + volume.RequestedCapacityMax > 0;
  const wanted = hasCapacity ? volume : { ...volume, RequestedCapacityMin, RequestedCapacityMax };
  const secrets = { ...csiVolumeSecrets(context, before), ...volume.Secrets };
  const { capacity, nodeBytes } = await expandCsiVolume(context, wanted, { row: before, secrets, signal });
  const stored = await storeVolume(context, { ...wanted, Capacity: capacity || volume.Capacity }, nodeBytes);
  await expandOnNodes(context, { row: stored.row, secrets, signal });
  return stored;
}

/** Authorizes and validates all volumes of a request before any is changed. @throws AppError */
function validatedVolumes(
  context: VolumeContext,
  args: Args<typeof CSIVolume_Register>,
  { rpc, isCreate }: { readonly rpc: ServerCall; readonly isCreate: boolean },
): readonly CSIVolume[] {
  const state = context.store.snapshot();
  const given = args.Volumes ?? [];
  const volumes = given.map((volume) => ({ ...volume, Namespace: volume.Namespace || namespaceOf(args) }));
  // Authorize against the volumes' namespaces, not the request's.
  const { capability } = (isCreate ? CSIVolume_Create : CSIVolume_Register).access;
  rpc.guard.require(capability, volumes[0]?.Namespace ?? namespaceOf(args));
  for (const { Namespace } of volumes) rpc.guard.require(capability, Namespace);

  if (volumes.length === 0) throw new AppError('invalid', 'missing volume definition: {"Volumes": [{…}]}');
  if (volumes.length > maxVolumes)
    throw new AppError('limit', `a request may have ${maxVolumes} volumes, not ${volumes.length}`);
  for (const volume of volumes) {
    const errors = validateCsiVolume(volume, { isCreate });
    if (errors.length > 0) throw new AppError('invalid', `volume validation: ${formatErrors(errors)}`);
    if (!state.namespace(volume.Namespace))
      throw new AppError('invalid', `there is no namespace ${JSON.stringify(volume.Namespace)}`);
    if (!csiPlugins(state, volume.PluginID).has(volume.PluginID))
      throw new AppError(
        'invalid',
        `no CSI plugin named ${JSON.stringify(volume.PluginID)}: run its job first, "serai plugin status" shows when it is there`,
      );
  }
  return volumes;
}

/** Has the plugin's controller, if it has one, confirm that the volume exists with the requested capabilities. */
async function validateAtPlugin(context: VolumeContext, volume: CSIVolume, rpc: ServerCall): Promise<void> {
  const plugin = csiPlugins(context.store.snapshot(), volume.PluginID).get(volume.PluginID);
  if (!plugin?.ControllerRequired) return;
  const before = context.store.snapshot().csiVolume(volume.Namespace, volume.ID);
  await callCsiController(context, csiCalls.validate, {
    pluginId: volume.PluginID,
    signal: rpc.signal,
    args: {
      VolumeID: volume.ExternalID,
      VolumeCapabilities: volume.RequestedCapabilities,
      MountOptions: volume.MountOptions,
      Parameters: volume.Parameters,
      Context: volume.Context,
      Secrets: volume.Secrets ?? (before ? csiVolumeSecrets(context, before) : null),
    },
  });
}

async function storeVolume(context: VolumeContext, volume: CSIVolume, nodeBytes = 0): Promise<Stored> {
  const { Namespace, ID, Secrets } = volume;
  const state = context.store.snapshot();
  const plugin = csiPlugins(state, volume.PluginID).get(volume.PluginID);
  const before = state.csiVolume(Namespace, ID);
  // An update without secrets keeps the stored ones.
  const SealedSecrets =
    Secrets && Object.keys(Secrets).length > 0
      ? context.keyring.seal(JSON.stringify(Secrets), csiSecretsPurpose(volume))
      : (before?.SealedSecrets ?? '');

  const { result: row, index } = await context.writes.write('register CSI volume', (tx) =>
    putCsiVolume(tx, {
      Namespace,
      ID,
      SealedSecrets,
      ...(nodeBytes > 0 ? { NodeBytes: nodeBytes } : {}),
      Volume: make(CSIVolumeSchema, {
        ID,
        Namespace,
        Name: volume.Name || ID,
        ExternalID: volume.ExternalID,
        RequestedTopologies: volume.RequestedTopologies,
        Topologies: volume.Topologies,
        MountOptions: volume.MountOptions,
        Parameters: volume.Parameters,
        Context: volume.Context,
        Capacity: volume.Capacity || before?.Volume.Capacity || 0,
        RequestedCapacityMin: volume.RequestedCapacityMin,
        RequestedCapacityMax: volume.RequestedCapacityMax,
        RequestedCapabilities: volume.RequestedCapabilities,
        CloneID: volume.CloneID,
        SnapshotID: volume.SnapshotID,
        PluginID: volume.PluginID,
        Provider: plugin?.Provider ?? '',
        ProviderVersion: plugin?.Version ?? '',
        ControllerRequired: plugin?.ControllerRequired ?? false,
      }),
    }),
  );
  return { row, index };
}

/** Returns the endpoints that deregister and delete CSI volumes. */
export const removalEndpoints = (context: VolumeContext): readonly Endpoint[] => [
  // Removes volumes from the state, but not from the storage.
  endpoint(CSIVolume_Deregister, async (args) => {
    const ids = idsOf(args);
    const namespace = namespaceOf(args);
    const { index } = await context.writes.write('deregister CSI volume', (tx) => {
      for (const id of ids) deleteCsiVolume(tx, { namespace, id, force: args.Force });
    });
    return { Index: index };
  }),

  // Deletes unused volumes from the storage and the state.
  endpoint(CSIVolume_Delete, async (args, rpc) => {
    const namespace = namespaceOf(args);
    let index = 0;
    for (const id of idsOf(args)) {
      const state = context.store.snapshot();
      const row = state.csiVolume(namespace, id);
      if (!row) throw new AppError('not-found', `volume not found: ${id}`);
      const [claim] = state.csiClaims(namespace, id);
      if (claim)
        throw new AppError(
          'conflict',
          `volume in use: ${id} by allocation ${claim.AllocID}: stop its job first`,
          { status: 500 },
        );

      await callCsiController(context, csiCalls.delete, {
        pluginId: row.Volume.PluginID,
        signal: rpc.signal,
        args: {
          ExternalVolumeID: row.Volume.ExternalID,
          Secrets: { ...csiVolumeSecrets(context, row), ...args.Secrets },
        },
      });
      const written = await context.writes.write('deregister CSI volume', (tx) =>
        deleteCsiVolume(tx, { namespace, id, force: true }),
      );
      index = written.index;
    }
    return { Index: index };
  }),
];

function idsOf({ VolumeIDs }: { readonly VolumeIDs: readonly string[] | null }): readonly string[] {
  const ids = VolumeIDs ?? [];
  if (ids.length === 0 || ids.includes('')) throw new AppError('invalid', 'missing volume ID');
  if (ids.length > maxVolumes)
    throw new AppError('limit', `a request may have ${maxVolumes} volumes, not ${ids.length}`);
  return ids;
}

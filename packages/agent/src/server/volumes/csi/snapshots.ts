// SPDX-License-Identifier: MPL-2.0
// Endpoints that pass through to the storage provider: its volume list, and snapshots. Nothing is stored in the state.

import {
  type CSISnapshot,
  CSIVolume_CreateSnapshot,
  CSIVolume_DeleteSnapshot,
  CSIVolume_ListExternal,
  CSIVolume_ListSnapshots,
  csiCalls,
} from '@serai/api';
import { AppError } from '#base';
import type { Args } from '../../core/endpoint.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import type { VolumeContext } from '../context.ts';
import { callCsiController } from './controllers.ts';
import { csiVolumeSecrets } from './volume-writes.ts';

/** Maximum number of CSI snapshots in one request. Larger requests are rejected. */
const maxSnapshots = 100;

/** Returns the endpoints that list a storage provider's volumes, and manage its snapshots. */
export const providerEndpoints = (context: VolumeContext): readonly Endpoint[] => [
  // Lists the volumes that the storage provider has.
  endpoint(CSIVolume_ListExternal, async (args, { signal }) => {
    const { Entries, NextToken } = await callCsiController(context, csiCalls.list, {
      pluginId: pluginOf(args),
      signal,
      args: { MaxEntries: args.PerPage, StartingToken: args.NextToken },
    });
    return { ...queryMetaAt(context.store.index), Volumes: Entries ?? [], NextToken };
  }),

  endpoint(CSIVolume_ListSnapshots, async (args, { signal }) => {
    const pluginId = pluginOf(args);
    const { Entries, NextToken } = await callCsiController(context, csiCalls.listSnapshots, {
      pluginId,
      signal,
      args: { MaxEntries: args.PerPage, StartingToken: args.NextToken, Secrets: args.Secrets },
    });
    const Snapshots = (Entries ?? []).map((snapshot) => ({ ...snapshot, PluginID: pluginId, Secrets: null }));
    return { ...queryMetaAt(context.store.index), Snapshots, NextToken };
  }),

  endpoint(CSIVolume_CreateSnapshot, async (args, { signal }) => {
    const state = context.store.snapshot();
    const made: CSISnapshot[] = [];
    for (const wanted of snapshotsOf(args)) {
      const row = state.csiVolume(namespaceOf(args), wanted.SourceVolumeID);
      if (!row) throw new AppError('not-found', `volume not found: ${wanted.SourceVolumeID}`);
      const { PluginID, ExternalID } = row.Volume;
      if (wanted.PluginID !== '' && wanted.PluginID !== PluginID)
        throw new AppError(
          'invalid',
          `volume ${row.ID} belongs to plugin ${PluginID}, not ${wanted.PluginID}`,
        );
      const response = await callCsiController(context, csiCalls.createSnapshot, {
        pluginId: PluginID,
        signal,
        args: {
          ExternalSourceVolumeID: ExternalID,
          Name: wanted.Name,
          Secrets: { ...csiVolumeSecrets(context, row), ...wanted.Secrets },
          Parameters: wanted.Parameters,
        },
      });
      made.push({ ...wanted, ...response, PluginID, Secrets: null });
    }
    return { ...queryMetaAt(context.store.index), Snapshots: made };
  }),

  endpoint(CSIVolume_DeleteSnapshot, async (args, { signal }) => {
    for (const { ID, Secrets, ...of } of snapshotsOf(args)) {
      if (ID === '') throw new AppError('invalid', 'missing snapshot ID: "volume snapshot list" shows it');
      await callCsiController(context, csiCalls.deleteSnapshot, {
        pluginId: pluginOf(of),
        signal,
        args: { ID, Secrets },
      });
    }
    return { Index: context.store.index };
  }),
];

function pluginOf({ PluginID }: { readonly PluginID: string }): string {
  if (PluginID === '') throw new AppError('invalid', 'missing plugin ID: "serai plugin status" lists them');
  return PluginID;
}

function snapshotsOf({
  Snapshots,
}: Pick<Args<typeof CSIVolume_CreateSnapshot>, 'Snapshots'>): readonly CSISnapshot[] {
  const snapshots = Snapshots ?? [];
  if (snapshots.length === 0) throw new AppError('invalid', 'missing snapshot: {"Snapshots": [{…}]}');
  if (snapshots.length > maxSnapshots)
    throw new AppError('limit', `a request may have ${maxSnapshots} snapshots, not ${snapshots.length}`);
  return snapshots;
}

// SPDX-License-Identifier: MPL-2.0
// Handlers of the routes for CSI volumes, snapshots and plugins.

import {
  CSIPlugin_List,
  CSISnapshot,
  type CSIVolume,
  CSIVolume_Create,
  CSIVolume_Delete,
  CSIVolume_DeleteSnapshot,
  CSIVolume_ListSnapshots,
  CSIVolume_Register,
  CSIVolume_Unpublish,
  CSIVolumeClaim,
  make,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { listed } from './found.ts';

/** Secrets for a plugin that are not stored: `key=value,other=value`. */
const secretsHeader = 'x-nomad-csi-secrets';

/** HTTP handlers for CSI volumes, snapshots and plugins. */
export const csiHandlers: HandlersOf<typeof routes.csi> = {
  register: async (call) => {
    const args = { ...call.write(), Volumes: named(call.body.Volumes, call.params.id) };
    return empty(await call.services.rpc.call(CSIVolume_Register, args, call));
  },
  create: async (call) => {
    const args = { ...call.write(), Volumes: named(call.body.Volumes, call.params.id) };
    const reply = await call.services.rpc.call(CSIVolume_Create, args, call);
    return json({ Volumes: reply.Volumes }, reply);
  },
  delete: async (call) => {
    const args = { ...call.write(), VolumeIDs: [call.params.id], Secrets: secretsOf(call) };
    return empty(await call.services.rpc.call(CSIVolume_Delete, args, call));
  },
  detach: async (call) => {
    const { node: NodeID = '' } = call.query;
    if (NodeID === '') throw new AppError('invalid', 'detach requires node ID');
    const Claim = make(CSIVolumeClaim, { NodeID, Mode: 2 });
    const args = { ...call.write(), VolumeID: call.params.id, Claim };
    return empty(await call.services.rpc.call(CSIVolume_Unpublish, args, call));
  },
  snapshots: async (call) => {
    const args = { ...call.read(), PluginID: call.query.plugin_id ?? '', Secrets: secretsOf(call) };
    const reply = await call.services.rpc.call(CSIVolume_ListSnapshots, args, call);
    return json({ Snapshots: reply.Snapshots, NextToken: reply.NextToken }, reply);
  },
  deleteSnapshot: async (call) => {
    const { plugin_id: PluginID = '', snapshot_id: ID = '' } = call.query;
    const snapshot = make(CSISnapshot, { PluginID, ID, Secrets: secretsOf(call) });
    const args = { ...call.write(), Snapshots: [snapshot] };
    return empty(await call.services.rpc.call(CSIVolume_DeleteSnapshot, args, call));
  },
  plugins: async (call) => {
    const reply = await call.services.rpc.call(CSIPlugin_List, call.read(), call);
    // There is no other type.
    const { type = 'csi' } = call.query;
    return type === 'csi' ? listed(reply.Plugins, reply) : json(null, reply);
  },
};

/** Sets each volume's ID from the path. @throws AppError `invalid` if the body has a different one */
function named(volumes: readonly CSIVolume[] | null, id: string): readonly CSIVolume[] {
  return (volumes ?? []).map((volume) => {
    if (volume.ID !== '' && volume.ID !== id)
      throw new AppError('invalid', `the path names volume ${id}, the body ${volume.ID}`);
    return { ...volume, ID: id };
  });
}

function secretsOf(call: Pick<Call, 'head'>): Readonly<Record<string, string>> | null {
  const text = call.head.headers[secretsHeader];
  if (typeof text !== 'string' || text === '') return null;
  return Object.fromEntries(
    text.split(',').map((pair) => {
      const at = pair.indexOf('=');
      // without its text: it may be a secret
      if (at < 1) throw new AppError('invalid', 'X-Nomad-CSI-Secrets must be like "key=value,other=value"');
      return [pair.slice(0, at).trim(), pair.slice(at + 1)];
    }),
  );
}

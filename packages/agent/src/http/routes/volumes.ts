// SPDX-License-Identifier: MPL-2.0
// Handlers of the routes for dynamic host volumes, and of the listing of all volumes.

import {
  CSIVolume_List,
  type HostVolume,
  HostVolume_Create,
  HostVolume_Delete,
  HostVolume_Get,
  HostVolume_List,
  HostVolume_Register,
  type routes,
  TaskGroupHostVolumeClaim_Delete,
  TaskGroupHostVolumeClaim_List,
} from '@serai/api';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, json, type Outcome } from '../response/outcome.ts';
import { found, listed } from './found.ts';

/** HTTP handlers for dynamic host volumes, and for listing both host and CSI volumes. */
export const volumeHandlers: HandlersOf<typeof routes.volumes> = {
  list: async (call) => {
    const { type, node_id: NodeID = '', node_pool: NodePool = '', plugin_id: PluginID = '' } = call.query;
    if (type !== 'host') {
      const reply = await call.services.rpc.call(CSIVolume_List, { ...call.read(), NodeID, PluginID }, call);
      // Of another type there is not even an empty list.
      return type === undefined || type === 'csi' ? listed(reply.Volumes, reply) : json(null, reply);
    }
    const args = { ...call.read(), NodeID, NodePool, PluginID };
    const reply = await call.services.rpc.call(HostVolume_List, args, call);
    return listed(reply.Volumes, reply);
  },
  getHost: async (call) => {
    const args = { ...call.read(), ID: call.params.id };
    const reply = await call.services.rpc.call(HostVolume_Get, args, call);
    return found(reply.Volume, reply, 'volume not found');
  },
  createHost: (call) => put(call, HostVolume_Create),
  registerHost: (call) => put(call, HostVolume_Register),
  deleteHost: async (call) => {
    const args = { ...call.write(), VolumeID: call.params.id, Force: call.query.force };
    const reply = await call.services.rpc.call(HostVolume_Delete, args, call);
    return json(reply, reply);
  },
  claims: async (call) => {
    const { job_id: JobID = '', task_group: TaskGroup = '', volume_name: VolumeName = '' } = call.query;
    const args = { ...call.read(), JobID, TaskGroup, VolumeName };
    const reply = await call.services.rpc.call(TaskGroupHostVolumeClaim_List, args, call);
    return listed(reply.Claims, reply);
  },
  deleteClaim: async (call) => {
    const args = { ...call.write(), ClaimID: call.params.id };
    const { Index } = await call.services.rpc.call(TaskGroupHostVolumeClaim_Delete, args, call);
    return empty({ Index });
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & {
    readonly body: { readonly Volume: HostVolume | null; readonly PolicyOverride: boolean };
  },
  method: typeof HostVolume_Create | typeof HostVolume_Register,
): Promise<Outcome> {
  const reply = await call.services.rpc.call(method, { ...call.write(), ...call.body }, call);
  return json({ Volume: reply.Volume, Warnings: reply.Warnings }, reply);
}

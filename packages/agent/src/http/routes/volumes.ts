// SPDX-License-Identifier: MPL-2.0
import { CSIVolume_List, HostVolume_List, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';
import { listed } from './found.ts';

/** HTTP handler for listing both host and CSI volumes. */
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
};

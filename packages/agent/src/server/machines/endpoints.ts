// SPDX-License-Identifier: MPL-2.0
// Node.Remove, Node.AdoptVolumes, Status.PingNodes, and the tests of addresses.

import {
  Machine_CheckAddress,
  Machine_Dial,
  Machine_PingServer,
  Node_AdoptVolumes,
  Node_Remove,
  Status_PingNodes,
} from '@serai/api';
import { AppError } from '#base';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { contactEndpoints } from './contacts.ts';
import type { MachineContext } from './context.ts';
import { dialFromHere } from './dials.ts';
import { adoptVolumes } from './kept-volumes.ts';
import { checkOwnAddress } from './own-address.ts';
import { pingOwnNodes, pingServer } from './probes.ts';
import { handleRemoval } from './removal.ts';

/** Returns the RPC endpoints that remove a machine, return its volumes to it, and ping nodes for the leader. */
export function machineEndpoints(context: MachineContext): readonly Endpoint[] {
  return [
    ...contactEndpoints(context),
    endpoint(Node_Remove, (args, { signal }) => handleRemoval(context, args, signal)),
    endpoint(Node_AdoptVolumes, async ({ NodeID, Volumes }) => {
      const nowNs = context.clock.nowNs();
      const { index, result } = await context.writes.write('register host volume', (tx) => {
        const node = tx.node(NodeID);
        if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
        return adoptVolumes(tx, node, Volumes ?? [], nowNs);
      });
      return { VolumeIDs: result, Index: index };
    }),
    endpoint(Machine_Dial, async (args, { signal }) => ({
      Outcomes: await dialFromHere(context, args, signal),
    })),
    endpoint(Machine_CheckAddress, ({ Host }, { signal }) => checkOwnAddress(context, Host, signal)),
    endpoint(Machine_PingServer, async ({ Address }, { signal }) => {
      const peer = context.servers.livePeers.find(({ address }) => address === Address);
      return { Responds: peer !== undefined && (await pingServer(context, peer, signal)) };
    }),
    endpoint(Status_PingNodes, async ({ NodeIDs }, { signal }) => ({
      NodeIDs: await pingOwnNodes(context, NodeIDs ?? [], signal),
    })),
  ];
}

// SPDX-License-Identifier: MPL-2.0
// Asks the servers for the dynamic host volumes that this machine had as another node, before "serai reset".

import { make, Node_AdoptVolumes } from '@serai/api';
import { AppError, type Backoff, backoffMs, type Clock, type Logger } from '#base';
import type { RpcCaller } from '#rpc';
import type { HostVolumes } from '#volumes';
import type { NodeIdentity } from '../node/node-identity.ts';

/** Delay between requests. The former node may have to be removed first, or the volume registered. */
const adoptionBackoff: Backoff = { minMs: 1_000, maxMs: 15_000 };

/** The services that the adoption of volumes needs. */
interface AdoptionDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly volumes: Pick<HostVolumes, 'keptFrom' | 'adopted'>;
  /** Resolves once the node is registered. */
  readonly registered: (signal: AbortSignal) => Promise<void>;
}

/** Asks the servers for the host volumes that this machine had as a former node, until this node owns them all. */
export async function adoptKeptVolumes(
  { nodeId, secretId, region }: NodeIdentity & { readonly region: string },
  { rpc, clock, log, volumes, registered }: AdoptionDependencies,
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 0; volumes.keptFrom(nodeId).length > 0; attempt++) {
    if (attempt > 0) await clock.sleep(backoffMs(adoptionBackoff, attempt - 1), signal);
    await registered(signal);
    const request = {
      NodeID: nodeId,
      Volumes: volumes.keptFrom(nodeId),
      Region: region,
      AuthToken: secretId,
    };
    try {
      const { VolumeIDs } = await rpc.call(Node_AdoptVolumes, make(Node_AdoptVolumes.request, request), {
        signal,
      });
      await volumes.adopted(VolumeIDs ?? [], nodeId);
    } catch (error) {
      signal.throwIfAborted();
      log.debug('volumes were not adopted', { reason: AppError.from(error).message });
    }

    const waiting = attempt === 0 ? volumes.keptFrom(nodeId) : [];
    for (const { Order } of waiting)
      log.warn('a kept host volume waits until it is registered here and its former node is removed', {
        volume: `${Order.VolumeNamespace}/${Order.Name}`,
        volume_id: Order.ID,
        former_node_id: Order.NodeID,
      });
  }
}

// SPDX-License-Identifier: MPL-2.0
// Asks a node whether tasks have written to a host volume.

import { ClientHostVolume_CheckSeed, type HostVolume, make } from '@serai/api';
import { AppError } from '#base';
import { callNode } from '../cluster/to-node.ts';
import type { Reply } from '../core/endpoint.ts';
import type { VolumeContext } from './context.ts';

/** Milliseconds that a node has to compare a volume with its seed. Then the volume counts as written. */
const seedCheckTimeoutMs = 30_000;

/** Whether a volume holds only the files that it was seeded with, and no task's writes. Throws if its node can't tell. */
export async function isUnwrittenVolume(
  context: Omit<VolumeContext, 'keyring' | 'volumeDeleteRequests'>,
  { ID, NodeID }: Pick<HostVolume, 'ID' | 'NodeID'>,
  signal: AbortSignal,
): Promise<boolean> {
  const method = ClientHostVolume_CheckSeed;
  const args = make(method.request, { NodeID, ID, Region: context.options.region });
  const timeout = new AbortController();
  const timer = context.clock.after(seedCheckTimeoutMs, () =>
    timeout.abort(new AppError('timeout', 'its node did not respond')),
  );
  const rpc = { signal: AbortSignal.any([signal, timeout.signal]) };
  try {
    const reply = await callNode(context, { nodeId: NodeID, from: method, to: method, args, rpc });
    return (reply as Reply<typeof method>).IsUnwritten;
  } finally {
    timer.cancel();
  }
}

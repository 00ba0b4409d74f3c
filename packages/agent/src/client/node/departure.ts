// SPDX-License-Identifier: MPL-2.0
// Removes a catalog-only node when its agent leaves. A node that can run jobs stays registered, since it is expected
// back.

import { make, type Node, Node_Deregister } from '@serai/api';
import { AppError, type Logger } from '#base';
import type { RpcCaller } from '#rpc';

/** Timeout in milliseconds for the call. It is short because the agent is shutting down. */
const timeoutMs = 5_000;

/**
 * Deregisters a node that has no task drivers, and so only serves Consul-compatible service discovery, when its agent
 * leaves. A failure is only logged.
 */
export async function deregisterCatalogOnlyNode(
  { ID, Drivers, SecretID }: Pick<Node, 'ID' | 'Drivers' | 'SecretID'>,
  { region }: { readonly region: string },
  { rpc, log }: { readonly rpc: RpcCaller; readonly log: Logger },
): Promise<void> {
  if (Object.values(Drivers ?? {}).some((driver) => driver?.Detected)) return;
  const args = make(Node_Deregister.request, { Region: region, NodeID: ID, AuthToken: SecretID });
  try {
    await rpc.call(Node_Deregister, args, { timeoutMs });
  } catch (error) {
    log.warn('failed to deregister this node', { reason: AppError.from(error).message });
  }
}

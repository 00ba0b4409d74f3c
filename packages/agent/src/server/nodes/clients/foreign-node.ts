// SPDX-License-Identifier: MPL-2.0
// Nodes from another cluster. A migrated node presents its secret once. A node that was not migrated is rejected, because an
// empty allocation list would make it stop its tasks.

import type { Node } from '@serai/api';
import { AppError } from '#base';
import { isNomadNode } from '#model';
import { readUnverifiedJwt } from '#secrets';
import { clusterMetadata, type StateReader, type Tx } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { findPublicKey } from '../../keyring/workload-identities.ts';

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Sets the secret ID of a node that was imported from a Nomad cluster to the first one that a client presents for it.
 */
export async function claimMigratedNode(
  { store, writes, log }: Pick<CoreContext, 'store' | 'writes' | 'log'>,
  nodeId: string,
  secret: string,
): Promise<void> {
  if (store.snapshot().node(nodeId)?.SecretID !== '') return;
  if (!uuid.test(secret)) throw new AppError('denied', 'node secret ID does not match', { status: 500 });
  const { result } = await writes.write('claim imported node', (tx) => claim(tx, nodeId, secret));
  if (result) log.info('a migrated node has connected', { node_id: nodeId });
}

/** Returns false if the node was already claimed. */
function claim(tx: Tx, nodeId: string, SecretID: string): boolean {
  const node = tx.node(nodeId);
  if (node?.SecretID !== '') return false;
  tx.put('nodes', { ...node, SecretID });
  return true;
}

const foreignNodeError = (why: string): AppError =>
  new AppError(
    'conflict',
    `${why}: it keeps its tasks and gets none from here. Migrate its cluster with "serai import nomad", or run "serai reset" on its machine`,
    { status: 500 },
  );

/**
 * Rejects the registration of an unknown client that evidently belongs to another cluster: it has a node identity from
 * other servers, or it ran tasks under Nomad and this region is empty.
 * @throws AppError `conflict`
 */
export function rejectForeignNode(state: StateReader, node: Node, token: string): void {
  const jwt = readUnverifiedJwt(token);
  // Not "permission denied": a Nomad 1.11 client would drop its identity, and retry as a new node.
  if (isNomadNode(node) && jwt?.claims['nomad_node_id'] === node.ID && !findPublicKey(state, jwt.keyId))
    throw foreignNodeError(`node "${node.Name}" has an identity from another cluster`);
  const ranUnderNomad = isNomadNode(node) ? token === node.SecretID : node.Imported === true;
  if (!ranUnderNomad || state.count('jobs') > 0 || state.count('allocs') > 0) return;
  throw foreignNodeError(`node "${node.Name}" has run tasks for another cluster, and this region is empty`);
}

/**
 * Rejects the registration of an unknown client that runs tasks for another cluster while this region is empty, as it is
 * before that cluster's snapshot is restored.
 * @throws AppError `conflict`
 */
export function rejectForeignTasks(state: StateReader, node: Node, clusterId: string): void {
  if (clusterId === '' || clusterId === clusterMetadata(state)?.ClusterID) return;
  if (state.count('jobs') > 0 || state.count('allocs') > 0) return;
  throw new AppError(
    'conflict',
    `node "${node.Name}" runs tasks for another cluster, and this region is empty: it keeps them until a snapshot is restored or a job is submitted here`,
    { status: 500 },
  );
}

/**
 * Checks the index that a client's blocking query waits for. One beyond the region's means that the client belongs to
 * another cluster, unless it has allocations here or a certificate from this cluster's CA. In that case an earlier state
 * was restored on new servers.
 * @returns whether the client must get the current list at once
 * @throws AppError `conflict` for a client of another cluster
 */
export function checkClientIndex(
  state: StateReader & { readonly index: number },
  client: { readonly nodeId: string; readonly minIndex: number; readonly clusterId: string | undefined },
): boolean {
  const { nodeId, minIndex, clusterId } = client;
  if (minIndex <= state.index) return false;
  const isCertified = clusterId !== undefined && clusterId === clusterMetadata(state)?.ClusterID;
  if (!isCertified && state.allocsByNode(nodeId).length === 0)
    throw foreignNodeError('this node comes from another cluster');
  const node = state.node(nodeId);
  // Only Serai's clients start over when a response has a lower index.
  return node !== undefined && !isNomadNode(node);
}

// SPDX-License-Identifier: MPL-2.0
// Nodes that have belonged to another cluster. One that was imported says its secret once. One that nobody has imported
// may run tasks that nobody here knows of: told that it has nothing to run, it would end them.

import type { Node } from '@serai/api';
import { AppError } from '#base';
import { isNomadNode } from '#model';
import type { StateReader, Tx } from '#state';
import type { CoreContext } from '../../core/context.ts';

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The secret of an imported node is that of whoever speaks for it first. */
export async function claimNode(
  { store, writes, log }: Pick<CoreContext, 'store' | 'writes' | 'log'>,
  nodeId: string,
  secret: string,
): Promise<void> {
  if (store.snapshot().node(nodeId)?.SecretID !== '') return;
  if (!uuid.test(secret)) throw new AppError('denied', 'node secret ID does not match', { status: 500 });
  const { result } = await writes.write('claim imported node', (tx) => claim(tx, nodeId, secret));
  if (result) log.info('an imported node is here', { node_id: nodeId });
}

/** False: somebody else was faster. Operation. */
function claim(tx: Tx, nodeId: string, SecretID: string): boolean {
  const node = tx.node(nodeId);
  if (node?.SecretID !== '') return false;
  tx.put('nodes', { ...node, SecretID });
  return true;
}

const keepsThem = (why: string): AppError =>
  new AppError(
    'conflict',
    `${why}: it keeps its tasks and gets none from here. "serai import nomad" takes its cluster over; to let it begin anew, end its agent and remove the state directory of its client`,
    { status: 500 },
  );

/**
 * A node of Nomad's that nobody knows here says that it was registered before, and here is nothing that it could have run.
 * @throws AppError `conflict`
 */
export function refuseStrayNode(state: StateReader, node: Node, token: string): void {
  if (!isNomadNode(node) || token !== node.SecretID || state.count('jobs') > 0 || state.count('allocs') > 0)
    return;
  throw keepsThem(`node "${node.Name}" has run tasks for another cluster, and this region is empty`);
}

/** The same of one that comes with an index of the future. */
export function refuseStrayIndex(
  state: StateReader & { readonly index: number },
  nodeId: string,
  minIndex: number,
): void {
  if (minIndex <= state.index || state.allocsByNode(nodeId).length > 0) return;
  throw keepsThem('this node comes from another cluster');
}

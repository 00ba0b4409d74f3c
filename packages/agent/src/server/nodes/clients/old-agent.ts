// SPDX-License-Identifier: MPL-2.0
// Keeps clients that are older than the version floor from registering, sending heartbeats and fetching allocations.

import { type Node, seraiVersion } from '@serai/api';
import { AppError, rejected500 } from '#base';
import { nodeVersionProblem, upgradeAdvice } from '../../cluster/version-floor.ts';
import type { NodeContext } from '../context.ts';

/** Rejects the registration of an agent that is too old. A known node gets its version, which `attention` then names. */
export async function rejectOldAgent({ store, writes, log }: NodeContext, given: Node): Promise<void> {
  const problem = nodeVersionProblem(given);
  if (!problem) return;

  const version = seraiVersion(given) ?? '';
  const isOwn = (node: Node | undefined): node is Node => node?.SecretID === given.SecretID;
  const known = store.snapshot().node(given.ID);
  if (isOwn(known) && seraiVersion(known) !== version)
    await writes.write('register node', (tx) => {
      const node = tx.node(given.ID);
      const Attributes = { ...node?.Attributes, 'serai.version': version };
      if (isOwn(node)) tx.put('nodes', { ...node, Attributes, ModifyIndex: tx.index });
    });
  log.warn('refused a node of an old release', { node_id: given.ID, name: given.Name, version });
  throw rejected500(`node ${given.Name} ${problem}: ${upgradeAdvice}`);
}

/**
 * Rejects a call for a node that was registered by an agent that is too old. The error makes every agent register again,
 * which succeeds if it has been upgraded, as when an old snapshot was restored.
 */
export function rejectOldRegistration(node: Node): void {
  const problem = nodeVersionProblem(node);
  if (problem)
    throw new AppError('not-found', `node not found: ${node.Name} ${problem}: ${upgradeAdvice}`, {
      status: 500,
    });
}

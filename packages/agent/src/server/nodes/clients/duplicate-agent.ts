// SPDX-License-Identifier: MPL-2.0
// Detects two agents with the same node identity, as after copying a data directory or cloning a disk. The agent that still
// responds keeps the node. The other gets it once the first is gone, so a disk can be moved.

import {
  heldByOther,
  instanceAttribute,
  type Node,
  NodeMeta_Read,
  type ReplyOf,
  Status_NodeInstance,
} from '@serai/api';
import { AppError } from '#base';
import type { RpcContext } from '#rpc';
import { type StateReader, upsertNodeEvents } from '#state';
import { callNode } from '../../cluster/to-node.ts';
import type { NodeContext } from '../context.ts';

/** Time that a node's current agent has to respond before another agent may take over its identity, in milliseconds. */
const responseTimeoutMs = 3_000;
/** Recorded once per duplicate agent, however often it retries. */
const eventMessage = 'Another agent with the identity of this node was refused';

const instanceOf = (node: Node): string => node.Attributes?.[instanceAttribute] ?? '';

/**
 * Whether an agent's instance ID differs from the one stored for its node, as after cloning a disk. Nomad's
 * clients report no instance ID and never differ.
 */
export function isDifferentAgent(node: Node, instance: string): boolean {
  return instance !== '' && instanceOf(node) !== '' && instanceOf(node) !== instance;
}

/** Rejects a registration while another agent with the same node identity responds. @throws AppError `conflict` */
export async function rejectDuplicateAgent(
  context: NodeContext,
  given: Node,
  rpc: RpcContext,
): Promise<void> {
  const known = context.store.snapshot().node(given.ID);
  if (!known || known.SecretID !== given.SecretID || !isDifferentAgent(known, instanceOf(given))) return;
  // After the restore of a snapshot, the stored instance can be an earlier run of the agent that responds.
  const responder = await respondingInstance(context, given.ID, rpc);
  if (responder === undefined || responder === instanceOf(given)) return;
  const first = describeNode(known);
  const second = describeNode(given);
  context.log.warn('another agent with the identity of a node was refused', {
    node_id: given.ID,
    first,
    second,
  });
  await recordRejection(context, given.ID, { first, second });
  throw new AppError('conflict', `${heldByOther}: ${first}`, { status: 500, reason: 'node-identity-in-use' });
}

/** Returns the instance ID of the agent that responds for a node, or undefined if none does. */
async function respondingInstance(
  context: NodeContext,
  nodeId: string,
  rpc: RpcContext,
): Promise<string | undefined> {
  const late = new AbortController();
  const timer = context.clock.after(responseTimeoutMs, () => late.abort());
  try {
    const signal = AbortSignal.any([rpc.signal, late.signal]);
    const args = { NodeID: nodeId, Region: context.options.region };
    const reply = await callNode(context, {
      nodeId,
      // Another server would demand a user's token for NodeMeta.Read.
      from: Status_NodeInstance,
      to: NodeMeta_Read,
      args,
      rpc: { ...rpc, signal },
    });
    return (reply as ReplyOf<typeof Status_NodeInstance>).Instance;
  } catch {
    rpc.signal.throwIfAborted();
    return undefined;
  } finally {
    timer.cancel();
  }
}

async function recordRejection(
  context: NodeContext,
  nodeId: string,
  details: Readonly<Record<string, string>>,
): Promise<void> {
  if (isNoted(context.store.snapshot(), nodeId, details['second'] ?? '')) return;
  const event = {
    message: eventMessage,
    subsystem: 'Cluster',
    details,
    timestamp: context.clock.nowIso(),
  };
  await context.writes.write('node events', (tx) => upsertNodeEvents(tx, new Map([[nodeId, [event]]])));
}

function isNoted(state: StateReader, nodeId: string, second: string): boolean {
  const events = state.node(nodeId)?.Events ?? [];
  return events.some((event) => event.Message === eventMessage && event.Details?.['second'] === second);
}

/** Formats a node as `name (address)`. */
function describeNode(node: Node): string {
  const address = node.Attributes?.['unique.network.ip-address'] ?? '';
  return address === '' ? node.Name : `${node.Name} (${address})`;
}

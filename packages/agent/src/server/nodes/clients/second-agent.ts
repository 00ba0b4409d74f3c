// SPDX-License-Identifier: MPL-2.0
// Two agents with one node's identity: a data directory was copied, or a machine was made from another one's disk. The
// one that answers keeps the node; the other one gets it as soon as the first is gone, so a disk may move.

import { heldByOther, instanceAttribute, type Node, NodeMeta_Read } from '@serai/api';
import { AppError } from '#base';
import type { RpcContext } from '#rpc';
import { type StateReader, upsertNodeEvents } from '#state';
import { callNode } from '../../cluster/to-node.ts';
import type { NodeContext } from '../context.ts';

/** An agent that does not answer within this time has lost its node to the one that asks for it. */
const answerTimeoutMs = 3_000;
/** The same refusal is one event of the node, however often the second agent tries. */
const eventMessage = 'Another agent with the identity of this node was refused';

const instanceOf = (node: Node): string => node.Attributes?.[instanceAttribute] ?? '';

/** Agents that name no instance (Nomad's, older ones) are never others. */
export function isOther(node: Node, instance: string): boolean {
  return instance !== '' && instanceOf(node) !== '' && instanceOf(node) !== instance;
}

/** @throws AppError `conflict` while another agent runs as this node. */
export async function refuseSecond(context: NodeContext, given: Node, rpc: RpcContext): Promise<void> {
  const known = context.store.snapshot().node(given.ID);
  if (!known || known.SecretID !== given.SecretID || !isOther(known, instanceOf(given))) return;
  if (!(await answers(context, given.ID, rpc))) return;
  const [first, second] = [placeOf(known), placeOf(given)];
  context.log.warn('another agent with the identity of a node was refused', {
    node_id: given.ID,
    first,
    second,
  });
  await noteRefusal(context, given.ID, { first, second });
  throw new AppError('conflict', `${heldByOther}: ${first}`, { status: 500 });
}

async function answers(context: NodeContext, nodeId: string, rpc: RpcContext): Promise<boolean> {
  const late = new AbortController();
  const timer = context.clock.after(answerTimeoutMs, () => late.abort());
  try {
    const signal = AbortSignal.any([rpc.signal, late.signal]);
    const args = { NodeID: nodeId };
    await callNode(context, {
      nodeId,
      from: NodeMeta_Read,
      to: NodeMeta_Read,
      args,
      rpc: { ...rpc, signal },
    });
    return true;
  } catch {
    rpc.signal.throwIfAborted();
    return false;
  } finally {
    timer.cancel();
  }
}

async function noteRefusal(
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

/** `name (address)`, for who looks for the machine. */
function placeOf(node: Node): string {
  const address = node.Attributes?.['unique.network.ip-address'] ?? '';
  return address === '' ? node.Name : `${node.Name} (${address})`;
}

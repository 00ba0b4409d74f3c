// SPDX-License-Identifier: MPL-2.0
// The push/pull state exchange between two members: a header, the list of members, then Serf's state.

import { encodeMsgpack, MsgpackError, MsgpackReader, readMsgpack } from '#base';
import {
  checkNode,
  messageType,
  type NodeState,
  nodeStateShape,
  pushPullHeaderShape,
  withType,
} from './messages.ts';
import { PacketError } from './packet-error.ts';

/** Maximum number of members in one gossip push/pull exchange. Exchanges with more are rejected. */
export const maxExchangeMembers = 16_384;

/** The full state that a gossip member sends in a memberlist push/pull exchange. `userState` is Serf's part. */
export interface PushPullState {
  readonly join: boolean;
  readonly nodes: readonly NodeState[];
  readonly userState: Buffer;
}

/** Encodes a gossip full-state (push/pull) message, including its type byte. */
export function encodeExchange({ join, nodes, userState }: PushPullState): Buffer {
  const header = encodeMsgpack(pushPullHeaderShape, {
    Nodes: nodes.length,
    UserStateLen: userState.length,
    Join: join,
  });
  const states = nodes.map((node) => encodeMsgpack(nodeStateShape, node));
  return withType(messageType.pushPull, Buffer.concat([header, ...states, userState]));
}

/** Decodes a gossip full-state (push/pull) message, given without its type byte. @throws PacketError */
export function decodeExchange(body: Buffer): PushPullState {
  try {
    const reader = new MsgpackReader(body);
    const header = readMsgpack(reader, pushPullHeaderShape);
    if (header.Nodes < 0 || header.Nodes > maxExchangeMembers)
      throw new PacketError('limit', `number of nodes in header (${header.Nodes}) exceeds limit`);
    if (header.UserStateLen < 0 || header.UserStateLen > body.length)
      throw new PacketError('size', `user state of ${header.UserStateLen} bytes`);
    const nodes: NodeState[] = [];
    for (let i = 0; i < header.Nodes; i++) {
      const node = readMsgpack(reader, nodeStateShape);
      checkNode(node.Name, node);
      nodes.push(node);
    }
    const start = reader.position;
    if (start + header.UserStateLen > body.length) throw new PacketError('size', 'user state is cut off');
    return { join: header.Join, nodes, userState: body.subarray(start, start + header.UserStateLen) };
  } catch (error) {
    if (error instanceof MsgpackError) throw new PacketError('content', error.message);
    throw error;
  }
}

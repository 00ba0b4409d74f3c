// SPDX-License-Identifier: MPL-2.0
// Serf's messages, which ride in memberlist's user messages: a type byte, then a map with Go's field names.

import { encodeMsgpack, type MsgpackShape } from '#base';
import { decodeBody, withType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import {
  bytes,
  count,
  type Decoded,
  flag,
  integer,
  list,
  map,
  pointer,
  struct,
  text,
} from '../codec/shape.ts';

/** The type bytes of Serf's messages. */
export const serfType = {
  leave: 0,
  join: 1,
  pushPull: 2,
  userEvent: 3,
  query: 4,
  queryResponse: 5,
  conflictResponse: 6,
  keyRequest: 7,
  keyResponse: 8,
  relay: 9,
} as const;

const leaveShape = struct('messageLeave', { LTime: count, Node: text, Prune: flag });
const joinShape = struct('messageJoin', { LTime: count, Node: text });
const eventShape = struct('userEvent', { Name: text, Payload: bytes });
const eventsShape = struct('userEvents', { LTime: count, Events: list(eventShape) });
const pushPullShape = struct('messagePushPull', {
  LTime: count,
  StatusLTimes: map(count),
  LeftMembers: list(text),
  EventLTime: count,
  Events: list(pointer(eventsShape)),
  QueryLTime: count,
});
const userEventShape = struct('messageUserEvent', { LTime: count, Name: text, Payload: bytes, CC: flag });
const queryShape = struct('messageQuery', {
  LTime: count,
  ID: count,
  Addr: bytes,
  Port: count,
  SourceNode: text,
  Filters: list(bytes),
  Flags: count,
  RelayFactor: count,
  Timeout: integer,
  Name: text,
  Payload: bytes,
});
const queryResponseShape = struct('messageQueryResponse', {
  LTime: count,
  ID: count,
  From: text,
  Flags: count,
  Payload: bytes,
});
const keyRequestShape = struct('messageKeyRequest', { Key: bytes });
const keyResponseShape = struct('nodeKeyResponse', {
  Result: flag,
  Message: text,
  Keys: list(text),
  PrimaryKey: text,
});

/** The msgpack schemas of Serf's messages, by kind. */
export const serfShapes = {
  leave: leaveShape,
  join: joinShape,
  pushPull: pushPullShape,
  userEvent: userEventShape,
  query: queryShape,
  queryResponse: queryResponseShape,
  keyRequest: keyRequestShape,
  keyResponse: keyResponseShape,
} as const;

/** A Serf message that announces that a member is leaving. */
export type LeaveIntent = Decoded<typeof leaveShape>;
/** A Serf message that announces that a member has joined. */
export type JoinIntent = Decoded<typeof joinShape>;
/** Serf's part of a push/pull exchange: its Lamport clocks, member statuses and recent events. */
export type SerfState = Decoded<typeof pushPullShape>;
/** A Serf query, broadcast to the members of a gossip pool. */
export type QueryMessage = Decoded<typeof queryShape>;
/** One member's response to a Serf query. */
export type QueryResponse = Decoded<typeof queryResponseShape>;
/** One member's response to a gossip keyring query. */
export type KeyResponse = Decoded<typeof keyResponseShape>;

type Kind = keyof typeof serfShapes;
type SerfBody<K extends Kind> = Decoded<(typeof serfShapes)[K]>;

/** Encodes a Serf message with its type byte. */
export function encodeSerf<K extends Kind>(kind: K, body: SerfBody<K>): Buffer {
  return withType(serfType[kind], encodeMsgpack(serfShapes[kind] as MsgpackShape<SerfBody<K>>, body));
}

/** Decodes a Serf message whose type byte must match `kind`. @throws PacketError */
export function decodeSerf<K extends Kind>(kind: K, message: Buffer): SerfBody<K> {
  if (message[0] !== serfType[kind])
    throw new PacketError('type', `expected a ${kind} of Serf, got type ${message[0]}`);
  return decodeBody(serfShapes[kind] as MsgpackShape<SerfBody<K>>, message.subarray(1));
}

// SPDX-License-Identifier: MPL-2.0
// A message inside another one, for a member that the sender may not reach.

import { MsgpackError, MsgpackReader, readMsgpack } from '#base';
import { type Address, ipFromBytes } from '../codec/address.ts';
import { PacketError } from '../codec/packet-error.ts';
import { bytes, integer, struct, text } from '../codec/shape.ts';

const headerShape = struct('relayHeader', {
  DestAddr: struct('UDPAddr', { IP: bytes, Port: integer, Zone: text }),
  DestName: text,
});

/** Decodes a Serf relay message, including its type byte, into destination and content. @throws PacketError */
export function readRelay(message: Buffer): { readonly to: Address; readonly content: Buffer } {
  try {
    const body = message.subarray(1);
    const reader = new MsgpackReader(body);
    const { DestAddr: to } = readMsgpack(reader, headerShape);
    const address = { host: ipFromBytes(to.IP ?? new Uint8Array()), port: to.Port };
    return { to: address, content: body.subarray(reader.position) };
  } catch (error) {
    if (error instanceof MsgpackError) throw new PacketError('content', error.message);
    throw error;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Tags as members carry them in their meta data.

import { AppError, encodeMsgpack } from '#base';
import { decodeBody, maxMetaBytes, withType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import { map, text } from '../codec/shape.ts';

/** The key-value tags that a gossip member advertises. */
export type Tags = Readonly<Record<string, string>>;

const tagsMark = 0xff;
const tagsShape = map(text);

/** Encodes a gossip member's Serf tags as its memberlist metadata. @throws AppError `limit` if they are too large */
export function encodeTags(tags: Tags): Buffer {
  const meta = withType(tagsMark, encodeMsgpack(tagsShape, { ...tags }));
  if (meta.length > maxMetaBytes) {
    throw new AppError(
      'limit',
      `the tags of a member take ${meta.length} bytes; at most ${maxMetaBytes} are possible`,
    );
  }
  return meta;
}

/** Decodes a gossip member's Serf tags from its memberlist metadata. Damaged metadata gives no tags. */
export function decodeTags(meta: Buffer): Tags {
  if (meta[0] !== tagsMark) return { role: meta.toString('utf8') };
  try {
    return decodeBody(tagsShape, meta.subarray(1)) ?? {};
  } catch (error) {
    if (error instanceof PacketError) return {};
    throw error;
  }
}

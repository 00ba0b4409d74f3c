// SPDX-License-Identifier: MPL-2.0
// The format of a segment: one file of the cluster's audit log, which one run of one server writes and the others copy.
// Its lines form a hash chain and are in order of time. The first describes the segment, and each write ends with a
// signature, so only the bytes up to the last signature count. Pure.

import { createPublicKey, type KeyObject } from 'node:crypto';
import { decode, int, list, ptr, type Static, str, struct } from '@serai/api';
import { AppError } from '#base';
import { type ChainHead, emptyChain, type HashChain, isSigned, keyId, readLink, signHead } from '../chain.ts';

/** Where a segment ended at some time. */
const KnownEnd = struct('KnownEnd', { agent: str, server_id: str, name: str, size: int, end_ms: int });
export interface KnownEnd extends Static<typeof KnownEnd> {}

/** The first line of a segment. Times are in Unix milliseconds. */
const SegmentStart = struct('SegmentStart', {
  /** The file's name. */
  name: str,
  /** The name and ID of the server that wrote it. */
  agent: str,
  server_id: str,
  /** The key that signs it, in PEM. */
  public_key: str,
  /** The end of the server's segment before this one, so that its loss shows. */
  previous: ptr(KnownEnd),
  /** The same for the last segment of a server that has stopped since, and for a segment that has left the disk. */
  ends: list(KnownEnd),
  /** Set if the server ran without recording from this time until the segment began. */
  unrecorded: ptr(struct('Unrecorded', { since_ms: int })),
  /** Set if the server has deleted its segments that end at or before this time, for `retention` or `space`. */
  dropped: ptr(struct('Dropped', { until_ms: int, cause: str })),
});
export interface SegmentStart extends Static<typeof SegmentStart> {}

/** What is known of a segment without reading all of it. */
export interface Segment {
  readonly start: SegmentStart;
  /** The times of its first and last line, in Unix milliseconds. */
  readonly startMs: number;
  readonly endMs: number;
  /** The number of bytes up to the end of its last signature. */
  readonly size: number;
  readonly head: ChainHead;
}

export const knownEndOf = ({ start: { agent, server_id, name }, size, endMs }: Segment): KnownEnd => ({
  agent,
  server_id,
  name,
  size,
  end_ms: endMs,
});

/** Returns the segment that a server has written last. */
export function lastSegmentOf(segments: readonly Segment[], serverId: string): Segment | undefined {
  const own = segments.filter(({ start }) => start.server_id === serverId);
  const continued = new Set(own.map(({ start }) => start.previous?.name));
  return own
    .filter(({ start }) => !continued.has(start.name))
    .sort((a, b) => a.startMs - b.startMs)
    .at(-1);
}

/** Matches the file name of a segment: its start in Unix milliseconds, and a random part. */
export const segmentName = /^\d{1,16}-[0-9a-f]{8}\.log$/;

const timePrefix = '{"created_at":"';
const isoLength = 24;

/** Returns the time of a line in RFC 3339, which sorts as a string. */
export const timeOfLine = (line: string): string =>
  line.slice(timePrefix.length, timePrefix.length + isoLength);

/** What follows the time in a signature line. In any other line, JSON would escape its quotes. */
export const sealMarker = '","event_type":"seal"';

/** Returns the first line of a segment, without the fields of the chain. */
export const startText = (start: SegmentStart, at: string): string =>
  JSON.stringify({ created_at: at, event_type: 'start', ...start }).slice(0, -1);

/** A key with which a server signs its segments. */
export interface SigningKey {
  readonly privateKey: KeyObject;
  readonly id: string;
}

/** Links events to a chain, and returns their lines, followed by a signature with the time of the last. */
export function sealed(chain: HashChain, texts: readonly string[], key: SigningKey): string {
  const lines = texts.map((text) => chain.link(text));
  const at = timeOfLine(texts.at(-1) ?? '');
  const signature = signHead(chain.head, key.privateKey);
  const seal = chain.link(`${timePrefix}${at}${sealMarker},"key_id":"${key.id}","signature":"${signature}"`);
  return `${lines.join('')}${seal}`;
}

/** Returns the number of bytes up to the end of the last complete signature line, or 0. */
export function sealedLength(bytes: Buffer): number {
  const seal = bytes.subarray(0, bytes.lastIndexOf('\n') + 1).lastIndexOf(sealMarker);
  return seal < 0 ? 0 : bytes.indexOf('\n', seal) + 1;
}

function readStart(line: string): SegmentStart | undefined {
  try {
    return decode(SegmentStart, JSON.parse(line));
  } catch {
    return undefined;
  }
}

/** Describes a segment from its first line and its last signature. Returns undefined if they are not such lines. */
export function describeSegment(first: string, last: string, size: number): Segment | undefined {
  const start = readStart(first);
  const link = readLink(last)?.link;
  const [startMs = NaN, endMs = NaN] = [first, last].map((line) => Date.parse(timeOfLine(line)));
  if (!start || !link || !segmentName.test(start.name) || !(startMs <= endMs)) return undefined;
  return { start, startMs, endMs, size, head: { seq: link.seq, hash: link.hash } };
}

const publicKeys = new WeakMap<SegmentStart, KeyObject>();

function publicKeyOf(start: SegmentStart): KeyObject {
  const key = publicKeys.get(start) ?? createPublicKey(start.public_key);
  publicKeys.set(start, key);
  return key;
}

/** Returns the fingerprint of the key that signs a segment. */
export const signerOf = ({ start }: Segment): string => keyId(publicKeyOf(start));

/**
 * Returns a segment as it is with more lines, or a new one that begins with them.
 * @throws AppError `invalid` unless they continue its chain, and end with a signature by its key
 */
export function extended(segment: Segment | undefined, text: string): Segment {
  const lines = text.split('\n').slice(0, -1);
  let head = segment?.head ?? emptyChain;
  let signed = head;
  for (const line of lines) {
    const read = readLink(line);
    const number = head.seq + 1;
    if (!read?.whole) throw new AppError('invalid', `line ${number} was changed`);
    if (read.link.seq !== number || read.link.prev !== head.hash)
      throw new AppError('invalid', `line ${number} is not the one that was written after line ${head.seq}`);
    [signed, head] = [head, { seq: number, hash: read.link.hash }];
  }

  const last = lines.at(-1) ?? '';
  const size = (segment?.size ?? 0) + Buffer.byteLength(text);
  const next = segment
    ? { ...segment, size, head, endMs: Date.parse(timeOfLine(last)) }
    : describeSegment(lines[0] ?? '', last, size);
  const signature = last.includes(sealMarker) && /"signature":"([\w-]+)"/.exec(last)?.[1];
  if (!next || !signature || !text.endsWith('\n') || !isSigned(signed, signature, publicKeyOf(next.start)))
    throw new AppError('invalid', `the lines before line ${head.seq} lack their server's signature`);
  return next;
}

// SPDX-License-Identifier: MPL-2.0
// Decodes DNS messages. Any input is handled in a single pass and yields a message or a DnsFormatError.

import {
  type ClientSubnet,
  type DnsMessage,
  type DnsRecord,
  type EdnsOptions,
  type Name,
  type Question,
  recordType,
} from './message.ts';

/** Error for a malformed DNS message. */
export class DnsFormatError extends Error {
  override readonly name = 'WireError';
}

/** Size in bytes of a DNS message header. */
export const headerBytes = 12;
/**
 * Maximum size in bytes of a DNS name on the wire, including length bytes (RFC 1035 2.3.4). Longer names are rejected.
 */
export const maxNameBytes = 255;
/** Maximum size in bytes of one label of a DNS name. Longer labels are rejected. */
export const maxLabelBytes = 63;
/**
 * Maximum number of compression pointers in one DNS name, which has at most 127 labels. Names with more are rejected.
 */
const maxPointers = 127;
/** The EDNS option code of the client subnet (RFC 7871). */
export const subnetOption = 8;

class Reader {
  readonly bytes: Buffer;
  at: number;

  constructor(bytes: Buffer, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  number(length: 1 | 2 | 4): number {
    this.#need(length);
    const value = this.bytes.readUIntBE(this.at, length);
    this.at += length;
    return value;
  }

  take(length: number): Buffer {
    this.#need(length);
    const taken = this.bytes.subarray(this.at, this.at + length);
    this.at += length;
    return taken;
  }

  /** Pointers lead strictly backwards, so a loop can't be written. */
  name(): Name {
    const labels: string[] = [];
    let { at } = this;
    let end: number | undefined;
    let before = at;
    let size = 1;
    let pointers = 0;
    for (;;) {
      const length = this.bytes[at];
      if (length === undefined) throw new DnsFormatError('a name does not end');
      if (length === 0) break;
      if (length >= 0xc0) {
        const low = this.bytes[at + 1];
        if (low === undefined) throw new DnsFormatError('a name does not end');
        const target = ((length & 0x3f) << 8) | low;
        if (target >= before || target < headerBytes) throw new DnsFormatError('a name points forward');
        if (++pointers > maxPointers) throw new DnsFormatError('a name has too many compression pointers');
        end ??= at + 2;
        before = target;
        at = target;
        continue;
      }
      if (length > maxLabelBytes) throw new DnsFormatError('a label of an unknown kind');
      size += length + 1;
      if (size > maxNameBytes) throw new DnsFormatError('a name is too long');
      if (at + 1 + length > this.bytes.length) throw new DnsFormatError('a label does not end');
      labels.push(this.bytes.toString('latin1', at + 1, at + 1 + length));
      at += length + 1;
    }
    this.at = end ?? at + 1;
    return labels;
  }

  #need(length: number): void {
    if (this.at + length > this.bytes.length) throw new DnsFormatError('the message ends too early');
  }
}

/** Decodes a DNS message. @throws DnsFormatError if it is malformed */
export function decodeMessage(bytes: Buffer): DnsMessage {
  const reader = new Reader(bytes);
  const id = reader.number(2);
  const flags = reader.number(2);
  const questionCount = reader.number(2);
  const answerCount = reader.number(2);
  const authorityCount = reader.number(2);
  const additionalCount = reader.number(2);
  const questions: Question[] = [];
  for (let i = 0; i < questionCount; i++)
    questions.push({ name: reader.name(), type: reader.number(2), class: reader.number(2) });
  const answers: DnsRecord[] = [];
  for (let i = 0; i < answerCount; i++) answers.push(readRecord(reader).record);
  let extension: EdnsOptions | undefined;
  for (let i = 0; i < authorityCount + additionalCount; i++) {
    const { record, recordClass } = readRecord(reader);
    if (record.type !== recordType.opt) continue;
    if (extension) throw new DnsFormatError('a second OPT record');
    extension = readExtension(record, recordClass);
  }
  return {
    id,
    isResponse: (flags & 0x8000) !== 0,
    opcode: (flags >> 11) & 0xf,
    truncated: (flags & 0x200) !== 0,
    recursionDesired: (flags & 0x100) !== 0,
    code: flags & 0xf,
    questions,
    answers,
    extension,
  };
}

function readRecord(reader: Reader): { readonly record: DnsRecord; readonly recordClass: number } {
  const name = reader.name();
  const type = reader.number(2);
  const recordClass = reader.number(2);
  const ttl = reader.number(4);
  const length = reader.number(2);
  const start = reader.at;
  const data = reader.take(length);
  const head = { name, type, ttl };
  const record = ((): DnsRecord => {
    if (type === recordType.a && length === 4) return { ...head, kind: 'address', address: data };
    if (type === recordType.aaaa && length === 16) return { ...head, kind: 'address', address: data };
    if (type !== recordType.cname && type !== recordType.ns && type !== recordType.ptr)
      return { ...head, kind: 'other', data };
    const inside = new Reader(reader.bytes, start);
    const target = inside.name();
    if (inside.at !== start + length) throw new DnsFormatError('a name is longer than its record');
    return { ...head, kind: 'name', target };
  })();
  return { record, recordClass };
}

/** RFC 6891 6.1.3: the class is a size, the TTL holds the version. */
function readExtension(record: DnsRecord, udpSize: number): EdnsOptions {
  const options = new Reader(record.kind === 'other' ? Buffer.from(record.data) : Buffer.alloc(0));
  let subnet: ClientSubnet | undefined;
  while (options.at < options.bytes.length) {
    const code = options.number(2);
    const data = options.take(options.number(2));
    if (code === subnetOption) subnet = readSubnet(data);
  }
  const version = (record.ttl >>> 16) & 0xff;
  return { version, udpSize, ...(subnet ? { subnet } : {}) };
}

function readSubnet(data: Buffer): ClientSubnet {
  const reader = new Reader(data);
  const family = reader.number(2);
  const sourceBits = reader.number(1);
  reader.number(1);
  const address = reader.take(data.length - reader.at);
  const most = family === 1 ? 32 : 128;
  if ((family !== 1 && family !== 2) || sourceBits > most || address.length !== Math.ceil(sourceBits / 8))
    throw new DnsFormatError('a client subnet that is none');
  return { family, sourceBits, address };
}

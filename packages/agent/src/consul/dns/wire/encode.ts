// SPDX-License-Identifier: MPL-2.0
// Encodes DNS messages, with name compression.

import { maxLabelBytes, maxNameBytes, subnetOption } from './decode.ts';
import {
  type DnsMessage,
  type DnsRecord,
  type DnsReply,
  type EdnsOptions,
  internetClass,
  type Name,
  type Question,
  recordType,
} from './message.ts';

/**
 * Highest byte offset that a 14-bit DNS compression pointer can address. Names after it are not used as pointer
 * targets.
 */
const maxPointer = 0x3fff;
/**
 * Maximum size in bytes of a DNS message, whose length field over TCP has 16 bits. Larger messages can't be encoded.
 */
export const maxMessageBytes = 65_535;

/** Options for encoding a DNS message. */
export interface EncodeOptions {
  readonly recursionAvailable: boolean;
  readonly truncated: boolean;
  /** dns_config.disable_compression */
  readonly compress: boolean;
}

/** A shared buffer from which each message is copied. It is oversized so that too large a message is detected. */
const scratch = Buffer.allocUnsafeSlow(maxMessageBytes * 2);

/** The message ran out of its buffer: no client could take it. */
class TooLarge extends Error {}

class Writer {
  at = 0;
  readonly #names: Map<string, number> | undefined;

  constructor(compress: boolean) {
    this.#names = compress ? new Map() : undefined;
  }

  u8(value: number): void {
    this.#limit(1);
    scratch[this.at++] = value;
  }
  u16(value: number): void {
    this.#limit(2);
    scratch[this.at++] = (value >>> 8) & 0xff;
    scratch[this.at++] = value & 0xff;
  }
  u32(value: number): void {
    this.u16((value >>> 16) & 0xffff);
    this.u16(value & 0xffff);
  }
  bytes(data: Uint8Array): void {
    this.#limit(data.length);
    scratch.set(data, this.at);
    this.at += data.length;
  }

  /**
   * Writes a name, with a compression pointer to a suffix written earlier. With `whole` it is not compressed, as record
   * types newer than RFC 1035 require (RFC 3597), but later names may still point to it.
   */
  name(labels: Name, whole = false): void {
    for (let i = 0; i < labels.length; i++) {
      if (this.#names) {
        const rest = (i === 0 ? labels : labels.slice(i)).join('\0');
        const known = this.#names.get(rest);
        if (known !== undefined && !whole) {
          this.u16(0xc000 | known);
          return;
        }
        if (known === undefined && this.at <= maxPointer) this.#names.set(rest, this.at);
      }
      const label = labels[i] ?? '';
      this.u8(label.length);
      this.#limit(label.length);
      this.at += scratch.write(label, this.at, 'latin1');
    }
    this.u8(0);
  }

  #limit(length: number): void {
    if (this.at + length > scratch.length) throw new TooLarge();
  }
}

/** Encodes a DNS response. Returns undefined if it exceeds the maximum message size. */
export function encodeReply(
  request: Pick<DnsMessage, 'id' | 'opcode' | 'recursionDesired' | 'questions' | 'extension'>,
  reply: DnsReply,
  options: EncodeOptions,
): Buffer | undefined {
  const writer = new Writer(options.compress);
  const { extension } = request;
  writer.u16(request.id);
  writer.u16(
    0x8000 |
      (request.opcode << 11) |
      (reply.authoritative ? 0x400 : 0) |
      (options.truncated ? 0x200 : 0) |
      (request.recursionDesired ? 0x100 : 0) |
      (options.recursionAvailable ? 0x80 : 0) |
      (reply.code & 0xf),
  );
  writer.u16(request.questions.length);
  writer.u16(reply.answers.length);
  writer.u16(reply.authority.length);
  writer.u16(reply.additional.length + (extension ? 1 : 0));
  try {
    for (const question of request.questions) writeQuestion(writer, question);
    for (const record of reply.answers) writeRecord(writer, record);
    for (const record of reply.authority) writeRecord(writer, record);
    for (const record of reply.additional) writeRecord(writer, record);
    if (extension) writeExtension(writer, extension, reply.code);
  } catch (error) {
    if (error instanceof TooLarge) return undefined;
    throw error;
  }
  return writer.at > maxMessageBytes ? undefined : Buffer.from(scratch.subarray(0, writer.at));
}

/** Encodes a DNS query to send to a recursor. */
export function encodeQuery(id: number, question: Question): Buffer {
  const writer = new Writer(false);
  for (const value of [id, 0x100, 1, 0, 0, 0]) writer.u16(value);
  writeQuestion(writer, question);
  return Buffer.from(scratch.subarray(0, writer.at));
}

function writeQuestion(writer: Writer, question: Question): void {
  writer.name(question.name);
  writer.u16(question.type);
  writer.u16(question.class);
}

function writeRecord(writer: Writer, record: DnsRecord): void {
  writer.name(record.name);
  writer.u16(record.type);
  writer.u16(internetClass);
  writer.u32(record.ttl);
  writer.u16(0);
  const start = writer.at;
  writeData(writer, record);
  scratch.writeUInt16BE(writer.at - start, start - 2);
}

function writeData(writer: Writer, record: DnsRecord): void {
  switch (record.kind) {
    case 'address':
      writer.bytes(record.address);
      return;
    case 'name':
      writer.name(record.target);
      return;
    case 'service':
      writer.u16(record.priority);
      writer.u16(record.weight);
      writer.u16(record.port);
      writer.name(record.target, true);
      return;
    case 'text':
      for (const text of record.texts) writeText(writer, Buffer.from(text, 'utf8'));
      return;
    case 'authority':
      writer.name(record.server);
      writer.name(record.mailbox);
      for (const number of record.numbers) writer.u32(number);
      return;
    case 'other':
      writer.bytes(record.data);
      return;
  }
}

/** Writes text in chunks of 255 bytes, which the reader joins. */
function writeText(writer: Writer, bytes: Buffer): void {
  let from = 0;
  do {
    const piece = bytes.subarray(from, from + 255);
    writer.u8(piece.length);
    writer.bytes(piece);
    from += 255;
  } while (from < bytes.length);
}

/** Writes the OPT record, echoing the client's UDP size and subnet. The response does not depend on the subnet. */
function writeExtension(writer: Writer, { udpSize, subnet }: EdnsOptions, code: number): void {
  writer.u8(0);
  writer.u16(recordType.opt);
  writer.u16(udpSize);
  writer.u32((code >>> 4) << 24);
  writer.u16(subnet ? 8 + subnet.address.length : 0);
  if (!subnet) return;
  writer.u16(subnetOption);
  writer.u16(4 + subnet.address.length);
  writer.u16(subnet.family);
  writer.u8(subnet.sourceBits);
  writer.u8(0);
  writer.bytes(subnet.address);
}

/** Parses a dotted domain name into labels. Returns undefined if it is not a valid DNS name. */
export function nameOf(text: string): Name | undefined {
  const labels = text.replace(/\.$/, '').split('.');
  if (text === '' || text === '.') return [];
  const bytes = labels.map((label) => Buffer.from(label, 'utf8').toString('latin1'));
  const size = bytes.reduce((sum, label) => sum + label.length + 1, 1);
  const isWrong = bytes.some((label) => label === '' || label.length > maxLabelBytes);
  return isWrong || size > maxNameBytes ? undefined : bytes;
}

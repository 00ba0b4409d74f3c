// SPDX-License-Identifier: MPL-2.0
// Truncates a DNS response to the size that its transport allows. Answers are dropped from the end, each with its
// target's address record.

import type { DnsSettings } from './settings.ts';
import { encodeReply, maxMessageBytes } from './wire/encode.ts';
import { type DnsRecord, type Message, type Reply, recordType } from './wire/message.ts';

/** Maximum size in bytes of a UDP DNS response to a client without EDNS (RFC 1035). */
export const plainUdpBytes = 512;
/** Consul leaves this much room. */
const spareBytes = 8;
/**
 * Maximum number of answer records for a DNS client limited to 512 bytes, regardless of the configuration. Further ones
 * are omitted.
 */
const maxPlainAnswers = 8;
/** Maximum number of answer records in a DNS response over TCP (except SRV) or EDNS. Further ones are omitted. */
const maxTcpAnswers = 4_096;
/**
 * Maximum number of SRV records in a DNS response over TCP, each of which adds an address record. Further ones are
 * omitted.
 */
const maxTcpLocations = 1_024;

/** The transport and trust level of a DNS client, which limit the size of its responses. */
export interface Way {
  readonly transport: 'udp' | 'tcp';
  /** Outside the allowed networks. Its UDP responses are capped at 512 bytes, since its address may be spoofed. */
  readonly isStranger: boolean;
  readonly recursionAvailable: boolean;
}

interface Room {
  readonly bytes: number;
  readonly answers: number;
}

function roomOf(request: Message, way: Way, settings: DnsSettings): Room {
  if (way.transport === 'tcp') {
    const isLocation = request.questions[0]?.type === recordType.srv;
    return { bytes: maxMessageBytes - spareBytes - 4, answers: isLocation ? maxTcpLocations : maxTcpAnswers };
  }
  const said = request.extension?.udpSize ?? plainUdpBytes;
  const plain = way.isStranger || said <= plainUdpBytes;
  if (!plain) return { bytes: Math.min(said, maxMessageBytes) - spareBytes, answers: maxTcpAnswers };
  return { bytes: plainUdpBytes - spareBytes, answers: Math.min(maxPlainAnswers, settings.udpAnswerLimit) };
}

/** Encodes a DNS response with as many answers as fit the client's size limit. */
export function encodeFitting(
  request: Message,
  reply: Reply,
  to: { way: Way; settings: DnsSettings },
): Buffer {
  const { way, settings } = to;
  const room = roomOf(request, way, settings);
  // Set the truncation flag for untrusted clients, so that they retry over TCP, which proves their address.
  const tellsMore = way.transport === 'udp' && (settings.enableTruncate || way.isStranger);
  let guess = 0;
  const attempt = (count: number, withOthers = true): Buffer | undefined => {
    const isCut = count < reply.answers.length;
    const answers = isCut ? reply.answers.slice(0, count) : reply.answers;
    const bytes = encodeReply(
      request,
      {
        ...reply,
        answers,
        authority: withOthers ? reply.authority : [],
        additional: withOthers ? (isCut ? besides(answers, reply.additional) : reply.additional) : [],
      },
      {
        recursionAvailable: way.recursionAvailable,
        truncated: isCut && tellsMore,
        compress: settings.compress,
      },
    );
    if (bytes && bytes.length <= room.bytes) return bytes;
    // Records are of about one length, so the first guess is nearly right.
    guess = Math.floor((count * room.bytes) / (bytes?.length ?? maxMessageBytes * 2));
    return undefined;
  };
  const most = Math.min(reply.answers.length, room.answers);
  const whole = attempt(most);
  if (whole) return whole;
  let [fits, over]: [Buffer | undefined, number] = [undefined, most];
  for (let low = 1; low < over; ) {
    const middle = guess >= low && guess < over ? guess : (low + over) >> 1;
    guess = 0;
    const bytes = attempt(middle);
    if (bytes) {
      fits = bytes;
      low = middle + 1;
    } else over = middle;
  }
  return fits ?? attempt(1, false) ?? emptyAnswer(request, reply, to);
}

/** Returns the additional records that belong to the given answers. */
function besides(answers: readonly DnsRecord[], additional: readonly DnsRecord[]): DnsRecord[] {
  const targets = new Set(
    answers.flatMap((each) => ('target' in each ? [each.target.join('.')] : [each.name.join('.')])),
  );
  return additional.filter(({ name }) => targets.has(name.join('.')));
}

/**
 * Encodes a truncated DNS response without records, which tells the client to retry over TCP when even one record does
 * not fit.
 */
export function emptyAnswer(
  request: Message,
  reply: Pick<Reply, 'code' | 'authoritative'>,
  { way, settings }: { readonly way: Way; readonly settings: Pick<DnsSettings, 'compress'> },
): Buffer {
  const empty = { ...reply, answers: [], authority: [], additional: [] };
  const options = {
    recursionAvailable: way.recursionAvailable,
    truncated: true,
    compress: settings.compress,
  };
  return encodeReply(request, empty, options) ?? Buffer.alloc(0);
}

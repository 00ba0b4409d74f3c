// SPDX-License-Identifier: MPL-2.0
// Truncates a DNS response to the size that its transport allows. Answers are dropped from the end, each with its
// target's address record.

import type { DnsSettings } from './settings.ts';
import { encodeReply, maxMessageBytes } from './wire/encode.ts';
import { type DnsMessage, type DnsRecord, type DnsReply, recordType } from './wire/message.ts';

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
export interface DnsClient {
  readonly transport: 'udp' | 'tcp';
  /** Outside the allowed networks. Its UDP responses are capped at 512 bytes, since its address may be spoofed. */
  readonly isUntrusted: boolean;
  readonly recursionAvailable: boolean;
}

interface SizeLimit {
  readonly bytes: number;
  readonly answers: number;
}

function sizeLimitOf(request: DnsMessage, client: DnsClient, settings: DnsSettings): SizeLimit {
  if (client.transport === 'tcp') {
    const isLocation = request.questions[0]?.type === recordType.srv;
    return { bytes: maxMessageBytes - spareBytes - 4, answers: isLocation ? maxTcpLocations : maxTcpAnswers };
  }
  const said = request.extension?.udpSize ?? plainUdpBytes;
  const plain = client.isUntrusted || said <= plainUdpBytes;
  if (!plain) return { bytes: Math.min(said, maxMessageBytes) - spareBytes, answers: maxTcpAnswers };
  return { bytes: plainUdpBytes - spareBytes, answers: Math.min(maxPlainAnswers, settings.udpAnswerLimit) };
}

/** Encodes a DNS response with as many answers as fit the client's size limit. */
export function encodeFitting(
  request: DnsMessage,
  reply: DnsReply,
  to: { client: DnsClient; settings: DnsSettings },
): Buffer {
  const { client, settings } = to;
  const limit = sizeLimitOf(request, client, settings);
  // Set the truncation flag for untrusted clients, so that they retry over TCP, which proves their address.
  const signalsTruncation = client.transport === 'udp' && (settings.enableTruncate || client.isUntrusted);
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
        recursionAvailable: client.recursionAvailable,
        truncated: isCut && signalsTruncation,
        compress: settings.compress,
      },
    );
    if (bytes && bytes.length <= limit.bytes) return bytes;
    // Records are of about one length, so the first guess is nearly right.
    guess = Math.floor((count * limit.bytes) / (bytes?.length ?? maxMessageBytes * 2));
    return undefined;
  };
  const most = Math.min(reply.answers.length, limit.answers);
  const whole = attempt(most);
  if (whole) return whole;
  let fits: Buffer | undefined;
  let over: number = most;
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
  request: DnsMessage,
  reply: Pick<DnsReply, 'code' | 'authoritative'>,
  { client, settings }: { readonly client: DnsClient; readonly settings: Pick<DnsSettings, 'compress'> },
): Buffer {
  const empty = { ...reply, answers: [], authority: [], additional: [] };
  const options = {
    recursionAvailable: client.recursionAvailable,
    truncated: true,
    compress: settings.compress,
  };
  return encodeReply(request, empty, options) ?? Buffer.alloc(0);
}

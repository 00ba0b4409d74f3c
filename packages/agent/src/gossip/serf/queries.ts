// SPDX-License-Identifier: MPL-2.0
// Serf queries, which are broadcast to all members. Each responds directly to the sender.

import { compileRe2, encodeMsgpack, type Random } from '#base';
import { type Address, ipBytes } from '../codec/address.ts';
import { decodeBody, withType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import { list, struct, text } from '../codec/shape.ts';
import type { TimerQueue } from '../swim/timer-queue.ts';
import type { LamportClock } from './lamport-clock.ts';
import { encodeSerf, type QueryMessage, type QueryResponse } from './serf-messages.ts';
import type { Tags } from './tags.ts';

/**
 * The bit in a Serf gossip query's flags that asks members to acknowledge receipt. In a response, it marks the
 * acknowledgment.
 */
export const ackFlag = 1;
/** Flag of a Serf query that must not be rebroadcast. */
export const noBroadcastFlag = 2;
/**
 * Maximum size in bytes of an encoded Serf query or response, the same in all implementations. Larger ones are
 * rejected.
 */
export const maxQueryBytes = 1024;
/** Maximum number of responses that one Serf query collects. Further ones are ignored. */
const maxAnswers = 16_384;
/** Maximum length in characters of a tag pattern in a Serf query filter. Longer patterns match nothing. */
const maxPatternLength = 512;

/** A Serf query to send, with callbacks for its responses. */
export interface QueryOptions {
  readonly name: string;
  readonly payload?: Uint8Array;
  /** only these members answer */
  readonly nodes?: readonly string[];
  readonly timeoutMs: number;
  /** an answer of a member; each is heard once */
  readonly onAnswer: (from: string, payload: Buffer) => void;
  readonly onDone: () => void;
}

interface Running {
  readonly time: number;
  readonly options: QueryOptions;
  readonly answered: Set<string>;
}

/** Tracks this member's open Serf queries and collects their responses. */
export class OpenQueries {
  readonly #running = new Map<number, Running>();
  readonly #clock: LamportClock;
  readonly #timers: TimerQueue;
  readonly #random: Random;

  constructor(deps: { clock: LamportClock; timers: TimerQueue; random: Random }) {
    this.#clock = deps.clock;
    this.#timers = deps.timers;
    this.#random = deps.random;
  }

  /** The query as it is sent to all. @throws PacketError when it is too long */
  start(options: QueryOptions, self: { readonly name: string; readonly address: Address }): QueryMessage {
    const id = this.#random.int(2 ** 32);
    const query: QueryMessage = {
      LTime: this.#clock.next(),
      ID: id,
      Addr: ipBytes(self.address.host),
      Port: self.address.port,
      SourceNode: self.name,
      Filters: options.nodes ? [withType(0, encodeMsgpack(namesShape, [...options.nodes]))] : null,
      Flags: 0,
      RelayFactor: 0,
      Timeout: options.timeoutMs * 1_000_000,
      Name: options.name,
      Payload: options.payload ?? null,
    };
    if (encodeSerf('query', query).length > maxQueryBytes) {
      throw new PacketError('limit', `a query takes at most ${maxQueryBytes} bytes`);
    }
    this.#running.set(id, { time: query.LTime, options, answered: new Set() });
    this.#timers.after(options.timeoutMs, () => this.finish(id));
    return query;
  }

  /** Takes no more answers. */
  finish(id: number): void {
    const running = this.#running.get(id);
    if (!running) return;
    this.#running.delete(id);
    running.options.onDone();
  }

  onResponse({ LTime: time, ID: id, From: from, Flags: flags, Payload: payload }: QueryResponse): void {
    const running = this.#running.get(id);
    if (!running || running.time !== time || (flags & ackFlag) !== 0) return;
    if (running.answered.has(from) || running.answered.size >= maxAnswers) return;
    running.answered.add(from);
    running.options.onAnswer(from, Buffer.from(payload ?? []));
  }
}

const namesShape = list(text);
const tagShape = struct('filterTag', { Tag: text, Expr: text });

/**
 * Whether a Serf gossip query is addressed to this member, judging by the query's name and tag filters. An unreadable
 * filter selects nobody.
 */
export function matchesQueryFilters(
  filters: readonly (Uint8Array | null)[],
  self: { name: string; tags: Tags },
): boolean {
  return filters.every((filter) => {
    try {
      return matches(filter ?? new Uint8Array(), self);
    } catch {
      return false;
    }
  });
}

function matches(filter: Uint8Array, { name, tags }: { name: string; tags: Tags }): boolean {
  const body = filter.subarray(1);
  if (filter[0] === 0) return (decodeBody(namesShape, body) ?? []).includes(name);
  if (filter[0] !== 1) return false;
  const { Tag: tag, Expr: pattern } = decodeBody(tagShape, body);
  if (pattern.length > maxPatternLength) return false;
  return compileRe2(pattern)
    .matcher(tags[tag] ?? '')
    .find();
}

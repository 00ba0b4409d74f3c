// SPDX-License-Identifier: MPL-2.0
// Sends Serf queries and responds to those of others. Responses go only to known members.

import { encodeMsgpack, type Random } from '#base';
import { type Address, ipBytes, ipFromBytes, sameAddress } from '../codec/address.ts';
import { messageType, withType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import { bytes, count, integer, map, struct, text } from '../codec/shape.ts';
import type { Member } from '../membership.ts';
import { BroadcastQueue } from '../swim/broadcast-queue.ts';
import type { Swim } from '../swim/swim.ts';
import type { TimerQueue } from '../swim/timer-queue.ts';
import { DuplicateFilter } from './duplicate-filter.ts';
import { LamportClock } from './lamport-clock.ts';
import {
  ackFlag,
  matchesQueryFilters,
  maxQueryBytes,
  noBroadcastFlag,
  OpenQueries,
  type QueryOptions,
} from './queries.ts';
import { readRelay } from './relay.ts';
import {
  decodeSerf,
  encodeSerf,
  type KeyResponse,
  type QueryMessage,
  type QueryResponse,
  serfType,
} from './serf-messages.ts';
import type { Tags } from './tags.ts';

/** An operation on the gossip keyring. */
export type KeyOperation = 'install' | 'use' | 'remove' | 'list';

/** An incoming request to change or list the gossip keys. */
export interface KeyRequest {
  readonly operation: KeyOperation;
  /** empty for `list` */
  readonly key: Uint8Array;
  /** Must be called within the time of the query. */
  readonly answer: (response: KeyResponse) => void;
}

/** The name of the Serf query for each keyring operation. */
export const keyQueries: Readonly<Record<KeyOperation, string>> = {
  install: '_serf_install-key',
  use: '_serf_use-key',
  remove: '_serf_remove-key',
  list: '_serf_list-keys',
};
const keyOperations = Object.keys(keyQueries) as KeyOperation[];

const statusNumbers = ['none', 'alive', 'leaving', 'left', 'failed'] as const;
const memberShape = struct('Member', {
  Name: text,
  Addr: bytes,
  Port: count,
  Tags: map(text),
  Status: integer,
  ProtocolMin: count,
  ProtocolMax: count,
  ProtocolCur: count,
  DelegateMin: count,
  DelegateMax: count,
  DelegateCur: count,
});

/**
 * What sending and responding to Serf queries needs: timers, the SWIM layer, member lookups and the handler of keyring
 * requests.
 */
export interface QueryHandlerDependencies {
  readonly timers: TimerQueue;
  readonly random: Random;
  readonly maxQueued: number;
  readonly swim: Swim;
  readonly tags: () => Tags;
  readonly member: (name: string) => Member | undefined;
  readonly onKeyRequest: (request: KeyRequest) => void;
}

/** Sends Serf queries, and deduplicates, rebroadcasts and responds to incoming ones. */
export class QueryHandler {
  readonly clock = new LamportClock();
  readonly queue: BroadcastQueue;
  readonly #deps: QueryHandlerDependencies;
  readonly #queries: OpenQueries;
  readonly #seen = new DuplicateFilter(this.clock);

  constructor(deps: QueryHandlerDependencies) {
    this.#deps = deps;
    this.queue = new BroadcastQueue(deps.maxQueued);
    this.#queries = new OpenQueries({ clock: this.clock, timers: deps.timers, random: deps.random });
  }

  /** Sends a query to all members, including this one. Returns a function that stops collecting responses. */
  ask(options: QueryOptions): () => void {
    const query = this.#queries.start(options, this.#deps.swim.table.self);
    this.onQuery(encodeSerf('query', query));
    return () => this.#queries.finish(query.ID);
  }

  onQuery(message: Buffer): void {
    const query = decodeSerf('query', message);
    if (!this.#seen.isNew(query.LTime, String(query.ID))) return;
    if ((query.Flags & noBroadcastFlag) === 0) this.queue.add(message);
    const { name } = this.#deps.swim.table.self;
    if (!matchesQueryFilters(query.Filters ?? [], { name, tags: this.#deps.tags() })) return;
    if ((query.Flags & ackFlag) !== 0) this.#respond(query, { flags: ackFlag, payload: null });
    this.#answer(query);
  }

  onResponse(response: QueryResponse): void {
    this.#queries.onResponse(response);
  }

  /** Passes a message on to another member, as it was asked to. */
  onRelay(message: Buffer, from: Address): void {
    const { to, content } = readRelay(message);
    if (!this.#isMember(from)) return;
    if (this.#isMember(to)) this.#deps.swim.send(to, withType(messageType.user, content));
  }

  /** Merges a peer's query clock. On the first merge, older queries are ignored to prevent replays after a restart. */
  mergeClock(time: number, isFirst: boolean): void {
    if (time > 0) this.clock.witness(time - 1);
    if (isFirst) this.#seen.ignoreBefore(time);
  }

  /** Responds to Serf's internal queries, whose names begin with `_serf_`. Others are ignored. */
  #answer(query: QueryMessage): void {
    const payload = Buffer.from(query.Payload ?? []);
    if (query.Name === '_serf_conflict') {
      const name = payload.toString('utf8');
      if (name === this.#deps.swim.table.self.name) return;
      const member = this.#deps.member(name);
      const body = member ? encodeMsgpack(memberShape, wireMember(member)) : Buffer.from([0xc0]);
      this.#respond(query, { flags: 0, payload: withType(serfType.conflictResponse, body) });
      return;
    }
    const operation = keyOperations.find((each) => keyQueries[each] === query.Name);
    if (operation === undefined) return;
    const key = operation === 'list' ? null : decodeSerf('keyRequest', payload).Key;
    this.#deps.onKeyRequest({
      operation,
      key: key ?? new Uint8Array(),
      answer: (response) => this.#respond(query, { flags: 0, payload: fitted(response) }),
    });
  }

  #respond(query: QueryMessage, { flags, payload }: { flags: number; payload: Uint8Array | null }): void {
    const { swim } = this.#deps;
    const { name } = swim.table.self;
    const response = { LTime: query.LTime, ID: query.ID, From: name, Flags: flags, Payload: payload };
    if (query.SourceNode === name) {
      this.onResponse(response);
      return;
    }
    const to = { host: ipFromBytes(query.Addr ?? new Uint8Array()), port: query.Port };
    if (this.#isMember(to)) swim.send(to, withType(messageType.user, encodeSerf('queryResponse', response)));
  }

  #isMember(address: Address): boolean {
    return this.#deps.swim.table.order.some((peer) => sameAddress(peer.address, address));
  }
}

/** Encodes a key response, truncating the key list to the response size limit. */
function fitted(response: KeyResponse): Buffer {
  const whole = encodeSerf('keyResponse', response);
  const room = maxQueryBytes - 64;
  if (whole.length <= room) return whole;
  const keys = response.Keys ?? [];
  for (let shown = keys.length - 1; shown > 0; shown--) {
    const message = `truncated key list response, showing first ${shown} of ${keys.length} keys`;
    const cut = encodeSerf('keyResponse', { ...response, Keys: keys.slice(0, shown), Message: message });
    if (cut.length <= room) return cut;
  }
  throw new PacketError('limit', 'an answer that is too long');
}

function wireMember(member: Member) {
  return {
    Name: member.name,
    Addr: ipBytes(member.address),
    Port: member.port,
    Tags: { ...member.tags },
    Status: statusNumbers.indexOf(member.status),
    ProtocolMin: member.protocol.min,
    ProtocolMax: member.protocol.max,
    ProtocolCur: member.protocol.current,
    DelegateMin: member.delegate.min,
    DelegateMax: member.delegate.max,
    DelegateCur: member.delegate.current,
  };
}

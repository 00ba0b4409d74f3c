// SPDX-License-Identifier: MPL-2.0
// Runs many gossip members in one process on virtual time. Packets are delivered directly, with simulated delay, loss
// and partitions.

import { nullLogger, type Random, seededRandom } from '#base';
import type { Address } from '../../src/gossip/codec/address.ts';
import type { Member, MemberChange } from '../../src/gossip/membership.ts';
import { Serf } from '../../src/gossip/serf/serf.ts';
import type { SwimOutput } from '../../src/gossip/swim/swim.ts';
import { TimerQueue } from '../../src/gossip/swim/timer-queue.ts';
import { localAreaTiming, type SwimTiming } from '../../src/gossip/swim/timing.ts';

/** Encryption overhead per packet, in bytes. */
const sealedBytes = 29;
/** Packet latency, in milliseconds. */
const delayMs = { least: 1, most: 5 };

export interface PoolOptions {
  readonly seed: number;
  readonly timing?: SwimTiming;
}

export interface PoolMember {
  readonly name: string;
  readonly address: Address;
  readonly serf: Serf;
  readonly changes: MemberChange[];
  /** The number of members that it considers alive, including itself. */
  readonly alive: number;
  up: boolean;
  wakeAtMs: number;
  sentBytes: number;
  sentPackets: number;
}

type Reaches = (from: PoolMember, to: PoolMember) => boolean;

export class GossipPool {
  readonly members: PoolMember[] = [];
  /** The fraction of packets that are lost, from 0 to 1. */
  loss = 0;
  /** Whether a packet or a connection reaches its destination. */
  reaches: Reaches = () => true;
  /** Whether UDP gets through between two members. Returning false blocks only UDP. */
  datagrams: Reaches = () => true;
  readonly #time = new TimerQueue();
  readonly #random: Random;
  readonly #timing: SwimTiming;
  readonly #byAddress = new Map<string, PoolMember>();

  constructor({ seed, timing = localAreaTiming }: PoolOptions) {
    this.#random = seededRandom(seed);
    this.#timing = timing;
  }

  get nowMs(): number {
    return this.#time.nowMs;
  }

  /** Adds a member. @param name the name of an earlier member, to restart it */
  add(
    name = `m${this.members.length}`,
    tags: Readonly<Record<string, string>> = { role: 'nomad' },
    host?: string,
  ): PoolMember {
    const before = this.members.findIndex((each) => each.name === name);
    const at = before < 0 ? this.members.length : before;
    const address = { host: host ?? `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}`, port: 4648 };
    const changes: MemberChange[] = [];
    const tally = { alive: 0 };
    const onChange = (change: MemberChange): void => {
      changes.push(change);
      if (change.kind === 'join') tally.alive += 1;
      else if (change.kind === 'failed' || change.kind === 'leave') tally.alive -= 1;
    };
    const serf: Serf = new Serf(
      {
        name,
        address,
        tags,
        incarnation: 1_700_000_000 + Math.floor(this.nowMs / 1000),
        timing: this.#timing,
        keepFailedMs: 3_600_000,
        keepLeftMs: 3_600_000,
        overheadBytes: sealedBytes,
      },
      {
        random: seededRandom(this.#random.int(2 ** 32)),
        log: nullLogger,
        onChange,
        refuses: (_name, { role, cluster }) => {
          if (role !== 'nomad') return 'is not a server';
          const own = serf.member(name)?.tags['cluster'];
          return cluster && own && cluster !== own ? 'belongs to another cluster' : undefined;
        },
        onTrial: ({ cluster }) => cluster === undefined,
        onKeyRequest: ({ answer }) => answer({ Result: true, Message: '', Keys: [name], PrimaryKey: '' }),
        onEvent: () => {},
        onFault: (error) => {
          throw error;
        },
      },
      this.nowMs,
    );
    const member: PoolMember = {
      name,
      address,
      serf,
      changes,
      get alive() {
        return tally.alive;
      },
      up: true,
      wakeAtMs: Number.POSITIVE_INFINITY,
      sentBytes: 0,
      sentPackets: 0,
    };
    const old = this.members[at];
    if (old) old.up = false;
    this.members[at] = member;
    this.#byAddress.set(address.host, member);
    return member;
  }

  /** Makes a member receive what is sent to a further address. */
  alias(host: string, member: PoolMember): void {
    this.#byAddress.set(host, member);
  }

  /** Makes all members know each other, without running discovery. */
  acquaint(): void {
    const { datagrams } = this;
    // UDP would only spread what is already known. TCP keeps the members from declaring each other dead.
    this.datagrams = () => false;
    const nodes = this.members.flatMap(({ name, serf }) =>
      serf.swim.table.states().filter((state) => state.Name === name),
    );
    for (const member of this.members) {
      this.act(member, (serf) => serf.swim.merge({ join: false, nodes, userState: Buffer.alloc(0) }));
    }
    this.run(this.members.length * 200);
    this.datagrams = datagrams;
    this.run(60_000);
  }

  /** Performs the initial state exchange with an existing member. */
  join(member: PoolMember, to: PoolMember): void {
    this.#exchange(member, to, true);
  }

  /** Runs `work` on one member: updates its time first, and sends its pending messages afterwards. */
  act<T>(member: PoolMember, work: (serf: Serf) => T): T {
    member.serf.advance(this.nowMs);
    const result = work(member.serf);
    this.#settle(member);
    return result;
  }

  run(forMs: number): void {
    this.#time.advance(this.nowMs + forMs);
  }

  /** Runs until a condition holds. @returns the elapsed time in milliseconds @throws if the condition never holds */
  runUntil(what: string, holds: () => boolean, withinMs = 600_000): number {
    const startMs = this.nowMs;
    while (!holds()) {
      if (this.nowMs - startMs > withinMs) throw new Error(`not within ${withinMs} ms: ${what}`);
      this.run(50);
    }
    return this.nowMs - startMs;
  }

  up(): PoolMember[] {
    return this.members.filter((member) => member.up);
  }

  view(of: PoolMember, name: string): Member['status'] | undefined {
    return of.serf.member(name)?.status;
  }

  #settle(member: PoolMember): void {
    if (!member.up) return;
    for (const output of member.serf.outputs()) this.#perform(member, output);
    const nextMs = member.serf.nextMs();
    if (nextMs === undefined || nextMs >= member.wakeAtMs) return;
    member.wakeAtMs = nextMs;
    this.#time.after(nextMs - this.nowMs, () => {
      if (member.wakeAtMs !== nextMs) return;
      member.wakeAtMs = Infinity;
      if (member.up) this.act(member, () => {});
    });
  }

  #perform(from: PoolMember, output: SwimOutput): void {
    const to = this.#byAddress.get(output.to.host);
    if (output.kind === 'packet') {
      from.sentBytes += output.content.length + sealedBytes;
      from.sentPackets += 1;
      if (to && this.datagrams(from, to) && this.#random.float() >= this.loss) {
        this.#later(from, to, () => this.act(to, (serf) => serf.swim.receive(from.address, output.content)));
      }
    } else if (to && output.kind === 'exchange') this.#exchange(from, to, false);
    else if (to && output.kind === 'stream-ping') {
      this.#later(from, to, () =>
        this.#later(to, from, () => this.act(from, (serf) => serf.swim.streamAnswered(output.seqNo))),
      );
    }
  }

  #exchange(from: PoolMember, to: PoolMember, join: boolean): void {
    const request = this.act(from, (serf) => serf.swim.localState(join));
    from.sentBytes += request.length + sealedBytes;
    this.#later(from, to, () => {
      const reply = this.act(to, (serf) => {
        const state = serf.swim.localState(join);
        serf.swim.merge(serf.swim.readExchange(request.subarray(1)));
        return state;
      });
      to.sentBytes += reply.length + sealedBytes;
      this.#later(to, from, () =>
        this.act(from, (serf) => {
          serf.swim.merge(serf.swim.readExchange(reply.subarray(1)));
          if (join) serf.announceJoin();
        }),
      );
    });
  }

  #later(from: PoolMember, to: PoolMember, work: () => void): void {
    if (!this.reaches(from, to)) return;
    const { least, most } = delayMs;
    this.#time.after(least + this.#random.float() * (most - least), () => {
      if (from.up && to.up) work();
    });
  }
}

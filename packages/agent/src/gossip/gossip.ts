// SPDX-License-Identifier: MPL-2.0
// A member: the state machines of Serf and SWIM between real sockets and a real clock.

import { lookup } from 'node:dns/promises';
import {
  AppError,
  type Clock,
  type Logger,
  type Metrics,
  type Random,
  type Startable,
  TaskSet,
  type Timer,
} from '#base';
import { type Address, normalIp } from './codec/address.ts';
import { PacketError } from './codec/packet-error.ts';
import { parseJoinAddress } from './join-address.ts';
import { KeyManager, type KeyringStore } from './keyring/key-manager.ts';
import type { JoinResult, Member, MemberChange, Membership } from './membership.ts';
import { Serf } from './serf/serf.ts';
import type { Tags } from './serf/tags.ts';
import type { SwimOutput } from './swim/swim.ts';
import { retransmitLimit, type SwimTiming, wideAreaTiming } from './swim/timing.ts';
import { Envelope } from './transport/envelope.ts';
import { Exchanger } from './transport/exchanger.ts';
import { GossipSockets } from './transport/sockets.ts';

const hour = 3_600_000;
/** Timeout in milliseconds for a gossip broadcast to be sent often enough. After it, the caller stops waiting. */
const broadcastTimeoutMs = 5000;
/** After the last word: others pass it on while this member still answers. */
const leavePropagateMs = 1000;

export interface GossipOptions {
  readonly name: string;
  /** IP address; port 0: any that is free */
  readonly bind: Address;
  /** what others are told: a name is looked up; port 0: as bound */
  readonly advertise: Address;
  readonly tags: Tags;
  readonly timing?: SwimTiming;
  /** in front of each packet; all members must have the same; left out: none, as Nomad's servers */
  readonly label?: string;
  /** how long a failed member is remembered and tried again */
  readonly keepFailedMs?: number;
  /** … and one that left */
  readonly keepLeftMs?: number;
}

export interface GossipDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly keyring: KeyringStore;
  /** Why a member is not wanted here, in words for its log; undefined: it is. */
  readonly refuses?: (name: string, tags: Tags) => string | undefined;
  /** It has not said yet where it belongs, and goes again when it does not fit. Left out: who is in stays. */
  readonly onTrial?: (tags: Tags) => boolean;
}

interface Running {
  readonly serf: Serf;
  readonly exchanger: Exchanger;
}

export class Gossip implements Membership, Startable {
  readonly keys: KeyManager;
  readonly #options: GossipOptions;
  readonly #deps: GossipDependencies;
  readonly #timing: SwimTiming;
  readonly #envelope: Envelope;
  readonly #sockets: GossipSockets;
  readonly #tasks: TaskSet;
  readonly #listeners = new Set<(change: MemberChange) => void>();
  #running: Running | undefined;
  #timer: Timer | undefined;

  constructor(options: GossipOptions, deps: GossipDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#timing = options.timing ?? wideAreaTiming;
    const { clock, random, log, keyring } = deps;
    this.#envelope = new Envelope(options.label ?? '', { random, keyring: () => keyring.ring });
    this.#tasks = new TaskSet(log);
    this.#sockets = new GossipSockets(
      {
        onPacket: (packet, from) => this.#onPacket(packet, from),
        onConnection: (socket, from) =>
          this.#tasks.run('gossip connection', async () => {
            const running = this.#running;
            if (!running) {
              socket.destroy();
              return;
            }
            await running.exchanger.serve(socket, from);
            this.#pump();
          }),
      },
      { clock, log },
    );
    this.keys = new KeyManager({
      store: keyring,
      log,
      expected: () =>
        this.members().flatMap(({ name, status }) =>
          status === 'alive' || status === 'leaving' ? [name] : [],
        ),
      query: (query) => {
        const finish = this.#serf.query({ ...query, timeoutMs: this.#queryTimeoutMs() });
        this.#pump();
        return finish;
      },
    });
  }

  /** Listens. There are no others before `join`, or before others join. */
  async start(): Promise<void> {
    const { bind, advertise, name, tags } = this.#options;
    const { clock, random, log } = this.#deps;
    const port = await this.#sockets.bind(bind);
    const address = { host: await resolveOne(advertise.host), port: advertise.port || port };
    const serf = new Serf(
      {
        name,
        address,
        tags,
        incarnation: Math.max(1, Math.floor(clock.nowMs() / 1000)),
        timing: this.#timing,
        keepFailedMs: this.#options.keepFailedMs ?? 72 * hour,
        keepLeftMs: this.#options.keepLeftMs ?? 24 * hour,
        overheadBytes: this.#envelope.overheadBytes,
      },
      {
        random,
        log,
        onChange: (change) => this.#changed(change),
        refuses: (member, memberTags) => this.#deps.refuses?.(member, memberTags),
        onTrial: (memberTags) => this.#deps.onTrial?.(memberTags) ?? false,
        onKeyRequest: (request) => this.keys.handle({ ...request, answer: this.#thenPump(request.answer) }),
        onEvent: (event) => log.debug('user event', { name: event.name }),
        onFault: (error) => this.#reject(error),
      },
      clock.monotonicMs(),
    );
    const exchanger = new Exchanger({
      serf: () => this.#serf,
      sockets: this.#sockets,
      envelope: this.#envelope,
      log,
      timeoutMs: this.#timing.streamTimeoutMs,
      onFault: (error) => this.#reject(error),
    });
    this.#running = { serf, exchanger };
    log.info('gossip listens', { address: `${address.host}:${address.port}` });
  }

  /** Without `leave` before, the others find out that this member failed. */
  async stop(): Promise<void> {
    this.#running = undefined;
    this.#timer?.cancel();
    await this.#sockets.close();
    await this.#tasks.stop();
  }

  members(): readonly Member[] {
    return this.#serf.members().sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  self(): Member {
    const member = this.#serf.members().find(({ name }) => name === this.#options.name);
    if (!member) throw new AppError('internal', 'this member does not know itself');
    return member;
  }

  onChange(listener: (change: MemberChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async join(addresses: readonly string[]): Promise<JoinResult> {
    const { exchanger } = this.#started;
    const failures: string[] = [];
    let joined = 0;
    await Promise.all(
      addresses.map(async (text) => {
        try {
          await this.#joinOne(exchanger, text);
          joined += 1;
        } catch (error) {
          failures.push(`Failed to join ${text}: ${AppError.from(error).message}`);
        }
      }),
    );
    for (const failure of failures) this.#deps.log.warn('join failed', { reason: failure });
    if (joined === 0 && failures.length > 0) {
      const count = `${failures.length} error${failures.length === 1 ? '' : 's'} occurred:`;
      throw new AppError('unavailable', [count, ...failures.map((each) => `\t* ${each}`)].join('\n'));
    }
    if (joined > 0) this.#serf.announceJoin();
    this.#pump();
    return { joined, failures };
  }

  async leave(): Promise<void> {
    const serf = this.#serf;
    const others = this.members().some(
      ({ name, status }) => status === 'alive' && name !== this.#options.name,
    );
    const say = async (words: (onTold: () => void) => void): Promise<void> => {
      const told = this.#told(words);
      if (others) await told;
    };
    await say((onTold) => serf.announceLeave(onTold));
    await say((onTold) => serf.swim.table.leave(onTold));
    if (others) await this.#deps.clock.sleep(leavePropagateMs);
  }

  async forceLeave(name: string, { prune = false }: { readonly prune?: boolean } = {}): Promise<void> {
    const member = this.members().find((each) => each.name === name);
    if (!member) throw new AppError('not-found', `No node found with name ${JSON.stringify(name)}`);
    const told = this.#told((onTold) => this.#serf.forceLeave(name, { prune, onTold }));
    const others = this.members().some((each) => each.status === 'alive' && each.name !== this.#options.name);
    if (others) await told;
  }

  setTags(tags: Tags): void {
    this.#serf.setTags(tags);
    this.#pump();
  }

  get #started(): Running {
    if (!this.#running) throw new AppError('unavailable', 'gossip does not run');
    return this.#running;
  }
  /** With its time up to date: it may have slept for long. */
  get #serf(): Serf {
    const { serf } = this.#started;
    serf.advance(this.#deps.clock.monotonicMs());
    return serf;
  }

  async #joinOne(exchanger: Exchanger, text: string): Promise<void> {
    const { host, port } = parseJoinAddress(text, this.self().port);
    const found = await lookup(host, { all: true });
    let failure: unknown = new AppError('unavailable', `${host} has no address`);
    for (const { address } of found) {
      try {
        await exchanger.exchange({ host: normalIp(address), port }, { join: true });
        return;
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /** Resolves when the words were sent often enough, or when that takes too long. */
  #told(words: (onTold: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#deps.clock.after(broadcastTimeoutMs, resolve, { unref: true });
      words(() => {
        timer.cancel();
        resolve();
      });
      this.#pump();
    });
  }

  #queryTimeoutMs(): number {
    return this.#timing.gossipIntervalMs * retransmitLimit(16, this.members().length);
  }

  #onPacket(packet: Buffer, from: Address): void {
    if (!this.#running) return;
    try {
      const content = this.#envelope.openPacket(packet);
      this.#serf.swim.receive(from, content);
    } catch (error) {
      if (!(error instanceof PacketError)) throw error;
      this.#reject(error);
    }
    this.#pump();
  }

  /** Does what the state machine wants done, and wakes it when it is time. */
  #pump(): void {
    const running = this.#running;
    if (!running) return;
    const { clock, metrics } = this.#deps;
    const startMs = clock.monotonicMs();
    running.serf.advance(startMs);
    for (const output of running.serf.outputs()) this.#perform(running, output);
    metrics.sample('nomad.memberlist.gossip', clock.monotonicMs() - startMs);
    this.#timer?.cancel();
    const nextMs = running.serf.nextMs();
    this.#timer =
      nextMs === undefined ? undefined : clock.after(nextMs - clock.monotonicMs(), () => this.#pump());
  }

  #perform({ exchanger }: Running, output: SwimOutput): void {
    if (output.kind === 'packet') {
      this.#sockets.send(this.#envelope.sealPacket(output.content), output.to);
      return;
    }
    this.#tasks.run('gossip exchange', async () => {
      if (output.kind === 'stream-ping') {
        if ((await exchanger.ping(output.to, output)) && this.#running)
          this.#serf.swim.streamAnswered(output.seqNo);
        return;
      }
      await exchanger.exchange(output.to, { join: false }).catch((error: unknown) => {
        this.#deps.log.debug('exchange with a member failed', { member: output.to.host, error });
      });
      this.#pump();
    });
  }

  #thenPump<T>(work: (value: T) => void): (value: T) => void {
    return (value) => {
      if (!this.#running) return;
      work(value);
      this.#pump();
    };
  }

  #changed(change: MemberChange): void {
    const { kind, member } = change;
    if (this.#running)
      this.#deps.log.info(`member ${kind}`, { member: member.name, address: member.address });
    for (const listener of this.#listeners) listener(change);
  }

  #reject(error: PacketError): void {
    this.#deps.metrics.incr('nomad.gossip.rejected', 1, { reason: error.fault });
    this.#deps.log.debug('gossip packet ignored', { reason: error.message });
  }
}

async function resolveOne(host: string): Promise<string> {
  const { address } = await lookup(host);
  return normalIp(address);
}

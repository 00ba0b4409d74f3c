// SPDX-License-Identifier: MPL-2.0
// Runs gossip for a server: keys, tags, joining, and what is persisted across restarts.

import { join } from 'node:path';
import { AppError, type Clock, type Lifecycle, type Logger, type Metrics, type Random, TaskSet } from '#base';
import { Gossip, GossipKey, type KeyringFile, type MemberChange, parseJoinAddress } from '#gossip';
import type { TlsStore } from '#pki';
import type { Server, ServerGossip, ServerOptions } from '#server';
import { clusterOf, ensureCluster } from '#state';
import { type JoinAttempts, keepJoining } from './joiner.ts';
import { openKeyring } from './keyring-source.ts';
import { MembersFile, membersFile } from './known-members.ts';
import { fetchHolders, fetchKeyring, type StateHolders } from './peer-queries.ts';
import { isOnTrial, memberRefusal, serverTags } from './server-tags.ts';
import type { GossipSettings } from './settings.ts';

export interface AgentGossipOptions {
  readonly settings: GossipSettings;
  readonly server: ServerOptions;
  /** of this server, with mode 0700 */
  readonly directory: string;
}

export interface AgentGossipDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore;
}

/**
 * Starts gossip, or returns undefined if it has no settings. It starts before the server, which may need to find its
 * peers to get a state.
 */
export async function startGossip(
  options: Omit<AgentGossipOptions, 'settings'> & { readonly settings: GossipSettings | null },
  deps: AgentGossipDependencies & { readonly lifecycle: Lifecycle },
): Promise<AgentGossip | undefined> {
  const { settings } = options;
  if (!settings) return undefined;
  const gossip = new AgentGossip({ ...options, settings }, deps);
  deps.lifecycle.onStop('gossip', () => gossip.stop());
  await gossip.start();
  return gossip;
}

interface Running {
  readonly gossip: Gossip;
  readonly keyring: KeyringFile;
}

export class AgentGossip {
  readonly #options: AgentGossipOptions;
  readonly #deps: AgentGossipDependencies;
  readonly #members: MembersFile;
  readonly #tasks: TaskSet;
  readonly #givenUp = Promise.withResolvers<never>();
  #running: Running | undefined;
  #rpcPort: number;
  /** somebody to join is looked for */
  #searching = false;

  constructor(options: AgentGossipOptions, deps: AgentGossipDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#rpcPort = options.server.rpcAdvertise.port;
    this.#members = new MembersFile(join(options.directory, membersFile), deps.log);
    this.#tasks = new TaskSet(deps.log);
    this.#givenUp.promise.catch(() => {});
  }

  /** Rejects when retry_max attempts to join were in vain. */
  get givenUp(): Promise<never> {
    return this.#givenUp.promise;
  }

  get gossip(): Gossip {
    return this.#parts.gossip;
  }

  /** For the server that is about to start. */
  get view(): ServerGossip {
    const { gossip, keyring } = this.#parts;
    return {
      membership: gossip,
      keys: () => keyring.ring.keys.map((key) => key.text),
      changeKeys: (operation, key) => gossip.keys.run(operation, key && GossipKey.fromText(key.reveal())),
    };
  }

  /** Listens and joins the others, as far as they are there. */
  async start(): Promise<void> {
    const { settings, server, directory } = this.#options;
    const { clock, random, log, metrics } = this.#deps;
    const known = await this.#members.load();
    const keyring = await openKeyring(join(directory, 'serf.keyring'), settings, { log, random });
    const gossip = new Gossip(
      {
        name: `${server.name}.${server.region}`,
        bind: settings.bind,
        advertise: settings.advertise,
        tags: this.#tags(),
        ...(settings.timing ? { timing: settings.timing } : {}),
      },
      {
        clock,
        random,
        log,
        metrics,
        keyring,
        refuses: (_name, tags) =>
          memberRefusal(tags, { region: server.region, clusterId: this.#members.known.clusterId }),
        onTrial: isOnTrial,
      },
    );
    await gossip.start();
    this.#running = { gossip, keyring };
    gossip.onChange((change) => this.#remember(change));
    const { startJoin, retryJoin } = settings.join;
    if (startJoin.length > 0) await gossip.join(startJoin);
    const before = known.left && !settings.rejoinAfterLeave ? [] : known.gossip;
    this.#members.update({ left: false });
    if (retryJoin.length > 0) this.#joinOthers(retryJoin, { max: settings.join.retryMax });
    // Whoever is configured may be gone by now; whoever was there last may still be.
    if (before.length > 0) this.#joinOthers(before, { max: 0 });
  }

  /**
   * The server runs: its port is known, and the cluster that it belongs to, or soon. Who leads names the cluster
   * before anybody can be told to join it: one without a name would be let into any other of its region.
   */
  async attach(server: Server): Promise<void> {
    const { context } = server;
    this.#rpcPort = Number(context.rpcAddress().split(':').at(-1));
    const isNamed = await this.#nameCluster(server);
    this.gossip.setTags(this.#tags());
    if (!isNamed) this.#followCluster(server);
    // The snapshot of another cluster brings that one's id.
    context.store.onCommit(({ reset }) => {
      if (reset) this.#followCluster(server);
    });
  }

  #followCluster(server: Server): void {
    const { clusterId: before } = this.#members.known;
    this.#tasks.run('cluster id', async (signal) => {
      while (!(await this.#nameCluster(server))) await this.#deps.clock.sleep(clusterPollMs, signal);
      if (this.#members.known.clusterId !== before) this.gossip.setTags(this.#tags());
    });
  }

  /** @returns false: another server leads, and has not named it yet */
  async #nameCluster({ context: { store, writes, isLeader } }: Server): Promise<boolean> {
    const { clock, random, log } = this.#deps;
    const made = { id: random.uuid(), nowNs: clock.nowNs() };
    if (!clusterOf(store.snapshot()) && isLeader()) {
      try {
        await writes.write('name cluster', (tx) => ensureCluster(tx, made));
      } catch (error) {
        log.warn('the cluster could not be named yet', { error });
      }
    }
    const clusterId = clusterOf(store.snapshot())?.ClusterID;
    if (clusterId !== undefined) this.#members.update({ clusterId });
    return clusterId !== undefined;
  }

  /** Others are there, or are looked for. */
  get hasOthers(): boolean {
    return this.#searching || this.gossip.members().some((member) => member.name !== this.gossip.self().name);
  }

  /** Who holds the state of the region; undefined: no other server knows now. */
  async askForHolders(signal: AbortSignal): Promise<StateHolders | undefined> {
    return await fetchHolders(this.#rpcServers(), this.#deps, signal);
  }

  /** Says goodbye: the others do not wait for this server to come back. */
  async leave(): Promise<void> {
    await this.gossip.leave();
    this.#members.update({ left: true });
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    await this.#running?.gossip.stop();
    await this.#members.settled();
  }

  get #parts(): Running {
    if (!this.#running) throw new AppError('unavailable', 'gossip does not run');
    return this.#running;
  }

  #tags(): Readonly<Record<string, string>> {
    const { settings, server } = this.#options;
    const { clusterId } = this.#members.known;
    return serverTags(server, { clusterId, expect: settings.expect, rpcPort: this.#rpcPort });
  }

  #joinOthers(addresses: readonly string[], until: Pick<JoinAttempts, 'max' | 'isDone'>): void {
    const { clock, log } = this.#deps;
    const attempts = { addresses, ...until, intervalMs: this.#options.settings.join.retryIntervalMs };
    this.#searching = true;
    this.#tasks.run('join servers', async (signal) => {
      const deps = { membership: this.gossip, clock, log, afterFailure: () => this.#renewKeys(signal) };
      try {
        await keepJoining(attempts, deps, signal);
      } catch (error) {
        if (signal.aborted) return;
        log.error('gave up joining', { error });
        this.#givenUp.reject(AppError.from(error));
      } finally {
        this.#searching = false;
      }
    });
  }

  /** All others are gone at once: rather this server is, or its keys are old. */
  #findOthers(): void {
    const isAccompanied = (): boolean =>
      this.gossip.members().filter(({ status }) => status === 'alive').length > 1;
    if (this.#searching || isAccompanied()) return;
    const failed = this.gossip.members().filter(({ status }) => status === 'failed');
    const addresses = failed.map(({ address, port }) => hostPort(address, port));
    if (addresses.length > 0) this.#joinOthers(addresses, { max: 0, isDone: isAccompanied });
  }

  /** The keys may have changed while this server was away. Who proves to be one of our servers tells them. */
  async #renewKeys(signal: AbortSignal): Promise<void> {
    const ring = await fetchKeyring(this.#rpcServers(), this.#deps, signal);
    const { keyring } = this.#parts;
    if (!ring || ring.sameAs(keyring.ring)) return;
    await keyring.replace(ring);
    this.#deps.log.info('gossip keys had changed: taken over from another server', {
      keys: ring.keys.length,
    });
  }

  /** Where other servers of the region may answer. */
  #rpcServers(): { readonly region: string; readonly addresses: readonly string[] } {
    const addresses = [...new Set([...this.#members.known.rpc, ...this.#configuredRpc()])];
    return { region: this.#options.server.region, addresses };
  }

  /** Where the servers to join have their RPC, if it is the same port as here. */
  #configuredRpc(): string[] {
    const { startJoin, retryJoin } = this.#options.settings.join;
    return [...startJoin, ...retryJoin].flatMap((text) => {
      try {
        return [hostPort(parseJoinAddress(text, this.#rpcPort).host, this.#rpcPort)];
      } catch {
        return [];
      }
    });
  }

  #remember({ kind }: MemberChange): void {
    if (kind === 'update') return;
    if (kind === 'failed') this.#findOthers();
    const { region, name } = this.#options.server;
    const others = this.gossip
      .members()
      .filter((member) => member.name !== `${name}.${region}` && member.status !== 'left');
    // Nobody left but this one: those that failed are still the ones to turn to.
    const gossip = others.map(({ address, port }) => hostPort(address, port));
    const rpc = others
      .filter(({ tags }) => tags['region'] === region)
      .map(({ address, tags }) => hostPort(tags['rpc_addr'] || address, Number(tags['port'])));
    this.#members.update({ gossip, rpc });
  }
}

/** Between two looks for the id of the cluster while another server leads. Milliseconds. */
const clusterPollMs = 500;

const hostPort = (host: string, port: number): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

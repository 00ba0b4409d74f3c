// SPDX-License-Identifier: MPL-2.0
// An etcd that this agent starts, monitors, maintains and stops. With a single server it has no network port. When a
// second server joins, its peer port opens, for the region's servers only.

import { X509Certificate } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { chmod, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import {
  AppError,
  type Backoff,
  backoffMs,
  type Clock,
  type Logger,
  type Metrics,
  makeDurableDirectory,
  type Random,
  SerialQueue,
  splitHostPort,
  TaskSet,
} from '#base';
import { EtcdClient } from '../client/etcd-client.ts';
import type { EtcdStatus } from '../wire/cluster.ts';
import type { PeerCertificate } from './etcd-arguments.ts';
import { etcdArguments, lonePeerUrl, managedFiles, type PeerMember } from './etcd-arguments.ts';
import { EtcdLog } from './etcd-log.ts';
import { EtcdMembers } from './etcd-members.ts';
import { EtcdProcess } from './etcd-process.ts';
import type { EtcdPlaces } from './etcd-programs.ts';
import { EtcdVersions } from './etcd-upgrade.ts';
import { type EtcdBootstrap, firstMember, loadMember } from './first-member.ts';
import { colocateLeaders, type LeaderColocationDependencies } from './leader-colocation.ts';
import { leaveEtcdCluster } from './leave-cluster.ts';
import { advanceLineage, readLineage } from './lineage.ts';
import { EtcdMaintenance } from './maintenance.ts';
import {
  readMemberFile,
  recordLostMembership,
  recordRemoval,
  type StoredMember,
  writeMemberFile,
} from './member-file.ts';
import { PeerAddresses, peerAddressOf } from './peer-addresses.ts';
import { writePeerCertificate } from './peer-certificate.ts';
import { checkPeerPort, peerPortAdvice } from './peer-port.ts';
import { rollingRestart } from './rolling-restart.ts';
import { PeerRoutes, type TunnelPeers, tunneledAddress, tunneledUrl } from './tunneled-peers.ts';

/** The binary, directory, addresses and quota of a managed etcd. */
interface ManagedEtcdOptions extends EtcdPlaces {
  /** The member name: the server's ID. */
  readonly name: string;
  /** The `https://host:port` at which peers reach it. */
  readonly peerUrl: string;
  /** The `https://ip:port` on which it listens for peers. */
  readonly listenUrl: string;
  /** The name in every peer's certificate: `server.<region>.nomad`. */
  readonly peerName: string;
  /** The database size in bytes above which writes are rejected. */
  readonly quotaBytes: number;
  /** If false, it exits whenever the agent does. */
  readonly outlivesAgent: boolean;
}

/**
 * What the agent needs to run its own etcd process: clock, random source, logger, metrics, and callbacks such as the
 * one that supplies the peer certificate.
 */
export interface ManagedEtcdDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Returns undefined if this server has no certificate yet. */
  readonly certificate: () => PeerCertificate | undefined;
  /** Called when the others have removed this member, so that it has stopped and must rejoin. */
  readonly onRemoved?: (() => void) | undefined;
  /** Omitted if every member's certificate covers its address. */
  readonly tunnelPeers?: TunnelPeers | undefined;
  /** Returns the `host:port` at which another member's server says that it is, if it is running. */
  readonly locatePeer?: ((name: string) => string | undefined) | undefined;
}

/**
 * Maximum size in bytes of a managed etcd's socket path, just under the kernel's limit. A longer path is reached
 * through /proc/self/fd instead.
 */
const maxSocketPath = 100;
/** Delay before etcd is restarted after an unexpected exit. */
const restartBackoff: Backoff = { minMs: 250, maxMs: 8_000 };
/** Uptime in milliseconds after which an exit no longer counts as a failed start. */
const steadyMs = 60_000;
/**
 * Timeout in milliseconds for a managed etcd to start as a single member from its existing data during recovery. After
 * it, the recovery fails.
 */
const recoverTimeoutMs = 300_000;

/** An etcd member that the agent runs: starts and supervises it, manages its peers and certificates, and recovers it. */
export class ManagedEtcd {
  readonly client: EtcdClient;
  readonly members: EtcdMembers;
  readonly versions: EtcdVersions;
  readonly #options: ManagedEtcdOptions;
  readonly #with: ManagedEtcdDependencies;
  readonly #process: EtcdProcess;
  readonly #output: EtcdLog;
  readonly #tasks: TaskSet;
  readonly #upkeep: EtcdMaintenance;
  readonly #routes: PeerRoutes;
  readonly #addresses: PeerAddresses;
  #member: StoredMember | undefined;
  #handOver = async (): Promise<void> => {};
  #leaves = false;
  #isSuperseded = false;
  #mayMove = false;
  #caPem = '';
  readonly #unreadable = Promise.withResolvers<never>();
  #directoryFd: number | undefined;
  /** Serializes starts and stops. */
  readonly #queue = new SerialQueue();

  constructor(options: ManagedEtcdOptions, dependencies: ManagedEtcdDependencies) {
    this.#options = options;
    this.#with = dependencies;
    const { clock, log, metrics } = dependencies;
    this.#process = new EtcdProcess(options, dependencies);
    this.#output = new EtcdLog(join(options.directory, managedFiles.log), { clock, log: log.child('etcd') });
    this.#tasks = new TaskSet(log);
    this.#unreadable.promise.catch(() => {});
    this.client = new EtcdClient({ endpoints: [] }, { clock, log });
    this.members = new EtcdMembers(this.client, clock);
    const restart = (): Promise<void> => this.#restartUnlessStopped();
    this.versions = new EtcdVersions(options, { clock, log, etcd: this, restart });
    const { members } = this;
    const route = (address: string): string | undefined => this.#addresses.route(address);
    const carry: TunnelPeers = async (peers) => dependencies.tunnelPeers?.({ ...peers, route });
    this.#routes = new PeerRoutes(options, carry);
    this.#addresses = new PeerAddresses(options, {
      clock,
      log,
      members,
      locate: (name) => dependencies.locatePeer?.(name),
      isLone: () => this.#member?.peerUrl === lonePeerUrl,
      ownUrl: () => (this.#mayMove ? this.#urlHere() : undefined),
      onMembers: (peerUrls) => this.#routes.learn(peerUrls),
      onListed: (peerUrl) => this.#takeUrl(peerUrl),
      restart: ({ inTurn }, signal) =>
        inTurn
          ? rollingRestart(
              restart,
              { ...dependencies, client: this.client, handOver: this.#handOver },
              signal,
            )
          : restart(),
    });
    this.#upkeep = new EtcdMaintenance(
      { quotaBytes: options.quotaBytes },
      { members: this.members, clock, log, metrics },
    );
  }

  /** The `unix:` endpoint for local clients. */
  get endpoint(): string {
    const path = join(this.#options.directory, managedFiles.clientSocket);
    if (Buffer.byteLength(path) <= maxSocketPath) return `unix:${path}`;
    this.#directoryFd ??= openSync(this.#options.directory, 'r');
    return `unix:/proc/self/fd/${this.#directoryFd}/${managedFiles.clientSocket}`;
  }

  /** Rejects when etcd reports that it cannot read its log, and so can never start. */
  get unreadable(): Promise<never> {
    return this.#unreadable.promise;
  }

  /** Starts etcd. Resolves once the process runs; it serves requests only with a quorum. */
  async start(first: EtcdBootstrap): Promise<void> {
    const { directory } = this.#options;
    await makeDurableDirectory(directory, 0o700);
    // Anyone who can enter the directory can read and write all state.
    await chmod(directory, 0o700);
    const isNew = typeof readMemberFile(directory) !== 'object';
    this.#member = await loadMember(first, this.#options);
    await this.versions.choose(first.kind === 'join' ? first.version : undefined);
    await this.#addresses.load({ isNew });
    this.client.setEndpoints([this.endpoint]);
    await this.#output.start();
    await this.#queue.run(() => this.#run());
    this.#tasks.run('forward etcd log', (signal) => this.#output.follow(signal));
    this.#tasks.run('supervise etcd', (signal) => this.#supervise(signal));
    this.#tasks.run('maintain etcd', (signal) => this.#upkeep.run(signal));
    this.#tasks.run('update etcd peer addresses', (signal) => this.#addresses.follow(signal));
  }

  /** Lets the member correct its listed address if its server has moved. Call it once the certificate is up to date. */
  allowMove(): void {
    this.#mayMove = true;
  }

  /** Returns a number that grows with each recovery in the cluster's history. It needs a quorum. */
  lineage(): Promise<number> {
    return readLineage(this.client);
  }

  /** Records that this cluster was recovered, and so supersedes any member that survived. Its lineage will exceed `former`. */
  async markRecovered(former = 0): Promise<void> {
    const { clock, log } = this.#with;
    // A full database rejects the write, but must not prevent a recovery.
    await advanceLineage(this.client, Math.max(clock.nowMs(), former + 1)).catch((error: unknown) =>
      log.error('the recovery was not recorded: restart any other server that is still running', { error }),
    );
  }

  /** Makes the member set its data aside when it stops, because a recovered cluster has superseded its own. */
  abandonOnStop(): void {
    this.#isSuperseded = true;
  }

  /** Returns the peer URL for this server's current address. It is tunneled unless the certificate covers that address. */
  #urlHere(): string {
    const address = peerAddressOf(this.#options.peerUrl);
    const direct = `https://${address}`;
    const pem = this.#with.certificate()?.certificatePem;
    if (pem === undefined || tunneledAddress(this.#member?.peerUrl ?? '')) return tunneledUrl(direct);
    const leaf = new X509Certificate(pem);
    const host = splitHostPort(address)?.host ?? '';
    return (isIP(host) === 0 ? leaf.checkHost(host) : leaf.checkIP(host)) ? direct : tunneledUrl(direct);
  }

  /** Stores the peer URL that etcd lists for this member. A change to or from the tunnel needs a restart. */
  async #takeUrl(peerUrl: string): Promise<void> {
    const before = this.#member;
    if (!before || before.peerUrl === peerUrl) return;
    const members = before.members.map((each) =>
      each.peerUrl === before.peerUrl ? { ...each, peerUrl } : each,
    );
    await this.#saveMember({ ...before, peerUrl, members });
    if (peerUrl.startsWith('https:') !== before.peerUrl.startsWith('https:'))
      await this.#restartUnlessStopped();
    else await this.#routes.open(peerUrl, []);
  }

  /** Keeps etcd's leader on the region's leader, whose member name `leaders` yields. Planned restarts call `handOver`. */
  colocateLeaderWith(
    election: Pick<LeaderColocationDependencies, 'leaders' | 'isRenewing'> & {
      readonly handOver: () => Promise<void>;
    },
  ): void {
    this.#handOver = election.handOver;
    const of = { ...this.#with, members: this.members, ...election };
    this.#tasks.run('colocate etcd leader', (signal) => colocateLeaders(of, signal));
  }

  /**
   * Makes this stopped member the only one, after a permanent loss of quorum, and stops it again. The others must not return
   * with their old data. Returns false if etcd cannot read its log.
   */
  async recover(): Promise<boolean> {
    const { directory } = this.#options;
    if (!(await stat(this.#path(managedFiles.data)).catch(() => undefined))) {
      throw new AppError('not-found', `there is no etcd state in "${directory}"`);
    }
    await this.versions.choose();
    this.client.setEndpoints([this.endpoint]);
    try {
      await this.#saveMember(firstMember({ kind: 'alone' }, this.#options));
      await this.#output.start();
      await this.#process.start(this.versions.program.path, [...this.#arguments(), '--force-new-cluster']);
      const own = await this.#firstStatus();
      if (!own) return false;
      await this.members.setPeerUrl(own.memberId, lonePeerUrl);
      await this.markRecovered();
      return true;
    } finally {
      await this.stop();
    }
  }

  /** Waits for etcd to load its state. Returns undefined if it exited because it cannot read its log. */
  async #firstStatus(): Promise<EtcdStatus | undefined> {
    const { clock } = this.#with;
    const endMs = clock.monotonicMs() + recoverTimeoutMs;
    for (;;) {
      try {
        return await this.members.status({ timeoutMs: 1_000 });
      } catch (error) {
        if (!this.#process.alive) {
          await this.#output.readAll();
          if (this.#output.unreadable !== '') return undefined;
          throw new AppError('unavailable', `etcd exited: ${this.#output.reason}`, { cause: error });
        }
        if (clock.monotonicMs() > endMs) throw error;
      }
    }
  }

  /** Makes the member leave the cluster when it stops, which reduces the quorum for the others. */
  leaveOnStop(): void {
    this.#leaves = true;
  }

  async stop(): Promise<void> {
    const own = { ...this.#with, members: this.members, etcd: this.#process, output: this.#output };
    const hasLeft = this.#isSuperseded || (this.#leaves && (await leaveEtcdCluster(own)));
    this.client.close();
    const stopped = this.#tasks.stop();
    await this.#queue.run(() => this.#process.stop());
    await stopped;
    if (hasLeft) await recordLostMembership(this.#options.directory);
    if (this.#directoryFd !== undefined) closeSync(this.#directoryFd);
    this.#directoryFd = undefined;
  }

  /**
   * Adds a server without a state as a member, and returns its initial member list. The first call restarts etcd to open the
   * peer port. Idempotent.
   */
  async addMember(member: PeerMember): Promise<PeerMember[]> {
    if (member.name !== this.#options.name && member.peerUrl === this.#options.peerUrl) {
      throw new AppError(
        'denied',
        `${member.peerUrl} is the address of this server's own etcd: ${peerPortAdvice}`,
      );
    }
    if (this.#member?.peerUrl === lonePeerUrl) await this.#openToPeers();
    const known = await this.members.list();
    // A retry from a member that was added but has not started.
    const isAwaited = known.some(({ name, peerUrls }) => name === '' && peerUrls.includes(member.peerUrl));
    if (!isAwaited) {
      // The caller has no state, so an existing member with its name or address is its former self, with a lost disk.
      for (const { id, name, peerUrls } of known) {
        if (name === member.name || peerUrls.includes(member.peerUrl)) await this.members.remove(id);
      }
      await this.members.add(member.peerUrl);
      this.#tasks.run('promote the new member', (signal) => this.#upkeep.promoteLearners(signal));
    }
    const now = await this.members.list();
    await this.#routes.learn(now.flatMap(({ peerUrls }) => peerUrls));
    return now.flatMap(({ name, peerUrls: [peerUrl] }) =>
      peerUrl === undefined ? [] : [{ name: peerUrl === member.peerUrl ? member.name : name, peerUrl }],
    );
  }

  /** Lists the members. One that was added but has not started has no name. */
  async listMembers(): Promise<PeerMember[]> {
    const members = await this.members.list();
    return members.map(({ name, peerUrls: [peerUrl = ''] }) => ({ name, peerUrl }));
  }

  /** Removes a member. Returns false if there is none with this name. */
  async removeMember(name: string): Promise<boolean> {
    const member = (await this.members.list()).find((each) => each.name === name);
    if (!member) return false;
    await this.members.remove(member.id);
    return true;
  }

  /** Installs a new certificate, which etcd reads at the next handshake. New CAs require a restart. */
  certificateChanged(): void {
    if (!this.#member || this.#member.peerUrl === lonePeerUrl) return;
    this.#tasks.run('certificate for peers', async (signal) => {
      const isTrustNew = await this.#queue.run(async () => {
        const before = this.#caPem;
        await this.#writeCertificate();
        return before !== this.#caPem;
      });
      if (!isTrustNew) return;
      const restart = async (): Promise<void> => {
        this.#with.log.info('the trusted CAs changed: restarting etcd');
        await this.#restart();
      };
      await rollingRestart(
        () => this.#queue.run(restart),
        { ...this.#with, client: this.client, handOver: this.#handOver },
        signal,
      );
    });
  }

  async #openToPeers(): Promise<void> {
    const { peerUrl, name } = this.#options;
    await this.#queue.run(async () => {
      if (this.#member?.peerUrl !== lonePeerUrl) return;
      await checkPeerPort(this.#options.listenUrl);
      await this.#writeCertificate();
      const own = await this.members.status();
      await this.members.setPeerUrl(own.memberId, peerUrl);
      await this.#saveMember({ ...this.#member, peerUrl, members: [{ name, peerUrl }] });
      this.#with.log.info('restarting etcd to open its peer port', { peer_url: peerUrl });
      await this.#restart();
    });
  }

  async #run(): Promise<void> {
    if (!this.#member) return;
    const { peerUrl, members } = this.#member;
    if (peerUrl !== lonePeerUrl) await this.#writeCertificate();
    await this.#routes.open(
      peerUrl,
      members.map((each) => each.peerUrl),
    );
    await this.#process.start(this.versions.program.path, this.#arguments(), this.#addresses.proxyUrl);
  }

  async #restart(): Promise<void> {
    await this.#process.stop();
    await this.#run();
  }

  #restartUnlessStopped(): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#tasks.signal.aborted) await this.#restart();
    });
  }

  #arguments(): string[] {
    const { name, quotaBytes, listenUrl } = this.#options;
    const member = this.#member;
    if (!member) throw new AppError('internal', 'the etcd member is not loaded yet');
    const domain = this.#with.certificate()?.alias?.domain;
    const isTunneled = tunneledAddress(member.peerUrl) !== undefined;
    return etcdArguments({
      ...member,
      name,
      peerName: domain === undefined ? this.#options.peerName : `server.${domain}`,
      quotaBytes,
      listenUrl: isTunneled || member.peerUrl === lonePeerUrl ? lonePeerUrl : listenUrl,
      version: this.versions.program.version,
    });
  }

  async #supervise(signal: AbortSignal): Promise<void> {
    const { clock, log, metrics } = this.#with;
    let failures = 0;
    while (!signal.aborted) {
      const startMs = clock.monotonicMs();
      await this.#process.ended(signal);
      await this.#output.caughtUp();
      if (this.#output.wasRemoved) {
        if (this.#leaves || signal.aborted) return;
        log.error('this server was removed from the etcd cluster: it has to join again');
        // An agent that is still starting does not restart, and "serai up" and "serai reset" read this.
        await recordRemoval(this.#options.directory).catch((error: unknown) =>
          log.warn('the removal could not be recorded', { error }),
        );
        this.#with.onRemoved?.();
        return;
      }
      if (this.#output.unreadable !== '') this.#unreadable.reject(this.#cantStart());
      if (clock.monotonicMs() - startMs > steadyMs) failures = 0;
      await clock.sleep(backoffMs(restartBackoff, failures), signal).catch(() => {});
      await this.#queue
        .run(async () => {
          // It may have been restarted deliberately.
          if (signal.aborted || this.#process.alive) return;
          failures += 1;
          metrics.incr('serai.state.etcd_restarts');
          log.error('etcd exited unexpectedly: restarting it', { reason: this.#output.reason });
          await this.#run();
        })
        .catch((error: unknown) => {
          // Disk space may be freed, or a binary that is being upgraded may reappear.
          if (!signal.aborted) log.error("etcd can't be started: retrying", { error });
        });
    }
  }

  #cantStart(): AppError {
    return new AppError(
      'invalid',
      `etcd can't read its log (${this.#output.unreadable}), so it never starts. If other servers hold the state, remove "${this.#options.directory}" and start this agent again to get it from them. Otherwise "serai server recover-state -alone" restores it from etcd's database`,
    );
  }

  async #writeCertificate(): Promise<void> {
    this.#caPem = await writePeerCertificate(this.#options.directory, this.#with.certificate());
  }

  async #saveMember(member: StoredMember): Promise<void> {
    await writeMemberFile(this.#options.directory, member);
    this.#member = member;
  }

  #path(name: string): string {
    return join(this.#options.directory, name);
  }
}

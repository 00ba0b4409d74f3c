// SPDX-License-Identifier: MPL-2.0
// Starts the server half of an agent: gossip, then the storage engine, then the server. A new server in a multi-server
// region must find its peers before it has a state.

import { existsSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { join } from 'node:path';
import type { AgentFacts, AgentTlsStatus } from '@serai/api';
import type { Auditor, ServerEvidence } from '#audit';
import { imagesDirectory, Restic } from '#backup';
import {
  AppError,
  type Clock,
  type Conditions,
  type Lifecycle,
  type Logger,
  type Metrics,
  type Random,
  TaskSet,
} from '#base';
import type { AgentTls } from '#certs';
import { isUnspecified } from '#config';
import {
  checkPeerPort,
  type EtcdBootstrap,
  type EtcdMembership,
  installedEtcds,
  isOnlyEtcdMember,
  managedDirectory,
  type OpenedEngine,
  peerAddressOf,
  readEtcdMembership,
  recordLostMembership,
  tunneledUrl,
} from '#engine';
import { BlobFiles } from '#images';
import type { GossipSettings } from '#membership';
import {
  type AgentGossip,
  bootstrapGossip,
  hasLostState,
  MembersFile,
  membersFile,
  planEtcdBootstrap,
  startGossip,
} from '#membership';
import type { TlsMaterial } from '#pki';
import type { AgentDiagnostics, RpcCaller } from '#rpc';
import { HostHealthMonitor } from '#runtime';
import { Server, ServerCalls, type ServerDependencies, type ServerOptions, type StateMembers } from '#server';
import { writeArchive } from '#state';
import {
  EtcdPeerTunnel,
  keepLocalSnapshots,
  refuseInterruptedRecovery,
  reportDivergedStates,
} from '#storage';
import type { AgentOptions } from '../options.ts';
import { gitSourceReader } from './git-reader.ts';
import { keepMachineToken } from './machine-token.ts';
import { reportOwnHosts } from './own-hosts.ts';
import { setResetNotice } from './reset-notice.ts';
import { soloMembers } from './solo-members.ts';
import { startStateEngine } from './state-engine.ts';
import { watchForRecovery } from './superseded.ts';

/**
 * The clock, logger, TLS configuration and status callbacks that an agent passes in to start its server role: gossip,
 * state storage and the server itself.
 */
export interface ServerSideDependencies {
  readonly lifecycle: Lifecycle;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly conditions: Conditions;
  readonly tls: AgentTls;
  readonly diagnostics: AgentDiagnostics;
  readonly tlsStatus: (signal: AbortSignal) => Promise<AgentTlsStatus>;
  readonly agentFacts: (signal: AbortSignal, withPorts?: boolean) => Promise<AgentFacts>;
  readonly rebootMachine: (bootId: string) => Promise<string>;
  readonly serverEvidence: ServerEvidence | undefined;
  readonly auditor: Auditor;
  readonly checkState: NonNullable<ServerDependencies['checkState']>;
  /** Returns why the audit log rejects requests, or undefined if it does not. */
  readonly auditError: () => string | undefined;
  /** Registers a listener that is called when the audit log starts to fail. */
  readonly onAuditFailure: (listener: () => void) => void;
  /** Called when another server wants to join, so that the state must move to etcd. */
  readonly onMoveState: () => void;
  /** Called when this server has stored another address to advertise, so that it must restart. */
  readonly onNewAddress: () => void;
  /** Called when the others have removed this server from etcd, so that it must restart and rejoin. */
  readonly onRemoved: () => void;
  /** Serves the HTTP API on a connection, to callers with an ACL token. */
  readonly serveApi: (socket: Socket) => void;
  /** Called once gossip runs, before the server waits for its peers. */
  readonly onGossip?: (gossip: AgentGossip) => void;
  /** Aborts waiting for other servers. */
  readonly signal: AbortSignal;
}

/** The running components of an agent's server role, as opposed to its client role. */
export interface ServerSide {
  readonly server: Server;
  readonly gossip: AgentGossip | undefined;
  /** Makes the server leave the etcd cluster when it stops. */
  readonly leaveOnStop: () => void;
}

/** Milliseconds for which a starting server waits for the leader to store its machine token. It then goes on without. */
const machineTokenWaitMs = 5_000;

/** Agent options with the server ID from the data directory. */
type OwnOptions = AgentOptions & { readonly server: ServerOptions };

/** Starts an agent's server role: gossip, the storage engine and the server, in that order. */
export async function startServerSide(
  options: OwnOptions,
  deps: ServerSideDependencies,
): Promise<ServerSide> {
  // Without its etcd directory, the server would wait for the peers that it has lost.
  refuseInterruptedRecovery(join(options.dataDir, 'server'));
  return await new ServerStart(options, deps).run();
}

class ServerStart {
  readonly #options: OwnOptions;
  readonly #deps: ServerSideDependencies;
  readonly #directory: string;
  readonly #calls: ServerCalls;
  readonly #hasLostState: boolean;

  constructor(options: OwnOptions, deps: ServerSideDependencies) {
    this.#options = { ...options, state: reachable(options, deps.tls.store.current?.material) };
    this.#deps = deps;
    this.#directory = join(options.dataDir, 'server');
    this.#hasLostState = hasLostState(this.#directory);
    this.#calls = new ServerCalls({}, { ...deps, tls: deps.tls.store });
  }

  async run(): Promise<ServerSide> {
    const { server: options } = this.#options;
    const {
      clock,
      random,
      log,
      metrics,
      tls,
      diagnostics,
      auditor,
      tlsStatus,
      agentFacts,
      rebootMachine,
      serverEvidence,
      lifecycle,
    } = this.#deps;
    try {
      const gossip = await this.#startGossip();
      const { engine, managed } = await this.#startEngine(gossip);
      const machine = new HostHealthMonitor(
        { directory: this.#directory, holdsEtcd: managed !== undefined },
        this.#deps,
      );
      await lifecycle.start('machine', machine);
      const directory = this.#directory;
      const tasks = new TaskSet(log);
      lifecycle.onStop('diverged states', () => tasks.stop());
      tasks.run('diverged states', (signal) => reportDivergedStates(directory, this.#deps, signal));
      const server = new Server(options, {
        conditions: this.#deps.conditions,
        engine,
        clock,
        random,
        log,
        metrics,
        diagnostics,
        auditor,
        tlsStatus,
        agentFacts,
        rebootMachine,
        serverEvidence,
        tls: tls.store,
        checkState: this.#deps.checkState,
        imageFiles: new BlobFiles(join(this.#directory, imagesDirectory)),
        readGitSource: gitSourceReader(this.#options, this.#deps),
        backupTools: {
          restic: new Restic(join(this.#directory, 'restic'), { clock }),
          directory: this.#directory,
        },
        stateMembers: managed ? membersOf(managed) : soloMembers(this.#options, this.#deps),
        ...(gossip ? { gossip: gossip.view } : {}),
      });
      const watch = managed && gossip && watchForRecovery({ server, managed, gossip, directory }, this.#deps);
      await this.#startServer(server);
      this.#keepSnapshots(server);
      await gossip?.attach(server);
      watch?.();
      managed?.allowMove();
      this.#reportOwnHosts(server);
      await this.#keepMachineToken(server);
      // A server that could not leave was not reset.
      await setResetNotice(server, false);
      return { server, gossip, leaveOnStop: () => managed?.leaveOnStop() };
    } finally {
      await this.#calls.stop();
    }
  }

  #reportOwnHosts(server: Server): void {
    if (!server.context.pki || !isUnspecified(this.#options.server.rpcBind?.host ?? '')) return;
    const tasks = new TaskSet(this.#deps.log);
    this.#deps.lifecycle.onStop('own addresses', () => tasks.stop());
    tasks.run('own addresses', (signal) => reportOwnHosts(server, signal));
  }

  /** Waits for the first token, so that nobody else can bootstrap a new cluster once its API is open. */
  async #keepMachineToken(server: Server): Promise<void> {
    const { options, pki } = server.context;
    if (!options.acl.enabled || !pki) return;
    const { clock, log, lifecycle } = this.#deps;
    const { dataDir } = this.#options;
    const tasks = new TaskSet(log);
    lifecycle.onStop('machine token', () => tasks.stop());

    const checked = Promise.withResolvers<void>();
    tasks.run('machine token', (signal) =>
      keepMachineToken({ server, dataDir, log, signal }, checked.resolve),
    );
    const timer = clock.after(machineTokenWaitMs, checked.resolve);
    await checked.promise.finally(() => timer.cancel());
  }

  #keepSnapshots({ context }: Server): void {
    const { snapshots, temporaryData } = this.#options;
    if (!snapshots || snapshots.intervalMs === 0 || temporaryData) return;
    const { clock, log, lifecycle } = this.#deps;
    const tasks = new TaskSet(log);
    lifecycle.onStop('state snapshots', () => tasks.stop());
    tasks.run('state snapshots', (signal) =>
      keepLocalSnapshots(join(this.#directory, 'snapshots'), snapshots, {
        clock,
        log,
        signal,
        index: () => context.store.index,
        archive: (directory) => writeArchive(context, { directory }),
      }),
    );
  }

  /** Starts the server, which may wait for its peers and can be interrupted meanwhile. */
  async #startServer(server: Server): Promise<void> {
    const { lifecycle, signal } = this.#deps;
    const interrupted = Promise.withResolvers<never>();
    const stop = (): void => {
      const reason = new AppError('canceled', 'interrupted while waiting for other servers');
      void server.stop().finally(() => interrupted.reject(reason));
    };
    signal.addEventListener('abort', stop, { once: true });
    try {
      await Promise.race([lifecycle.start('server', server), interrupted.promise]);
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  async #startGossip(): Promise<AgentGossip | undefined> {
    const { gossip: settings, server, state } = this.#options;
    const { log, tls } = this.#deps;
    const etcdAddress = state.kind === 'managed' ? peerAddressOf(state.peerUrl) : undefined;
    const gossip = await startGossip(
      {
        settings: settings && (await this.#introduced(settings)),
        server,
        etcdAddress,
        directory: this.#directory,
      },
      { ...this.#deps, log: log.child('gossip'), tls: tls.store },
    );
    if (gossip) this.#deps.onGossip?.(gossip);
    return gossip;
  }

  /** Fetches the gossip keys and addresses for a server that joined with a token. */
  async #introduced(settings: GossipSettings): Promise<GossipSettings> {
    const { servers, region } = this.#options;
    const keyringFile = join(this.#directory, 'serf.keyring');
    // A current or former etcd member cannot work alone, so it contacts its known peers.
    if (this.#hasLostState || readEtcdMembership(join(this.#directory, managedDirectory)) !== 'none')
      return { ...settings, rejoinAfterLeave: true };
    if (!this.#learnsFromServers || settings.key) return settings;
    const before = await new MembersFile(join(this.#directory, membersFile), this.#deps.log).load();
    if (existsSync(keyringFile) && before.gossip.length > 0) return settings;
    const gossip = await bootstrapGossip(
      { region, servers, keyringFile },
      this.#peerCalls,
      this.#deps.signal,
    );
    const { join: known } = settings;
    return { ...settings, join: { ...known, retryJoin: [...known.retryJoin, ...gossip] } };
  }

  async #startEngine(gossip: AgentGossip | undefined): Promise<OpenedEngine> {
    const { state, region, server } = this.#options;
    const { tls, lifecycle } = this.#deps;
    const first = await this.#firstStart(gossip);
    const shared = { ...this.#deps, log: this.#deps.log.child('engine'), tls: tls.store };
    const carrier = new EtcdPeerTunnel(region, shared);
    lifecycle.onStop('etcd peer tunnel', () => carrier.stop());
    return await startStateEngine(
      state.kind === 'managed' ? { ...state, first } : state,
      { region, serverId: server.serverId, directory: this.#directory },
      {
        ...shared,
        ownCa: tls.options.auto,
        tunnelPeers: (peers) => carrier.carry(peers),
        locatePeer: (serverId) => gossip?.etcdAddressOf(serverId),
      },
    );
  }

  async #firstStart(gossip: AgentGossip | undefined): Promise<EtcdBootstrap> {
    const { state, region, server } = this.#options;
    if (state.kind !== 'managed' || !gossip) return { kind: 'alone' };
    const membership = await this.#membership(gossip, state.peerUrl);
    const comesBack = membership === 'former';
    if (membership === 'member' || !(comesBack || this.#joins || this.#expect > 1)) return { kind: 'alone' };
    if (comesBack && !gossip.hasOthers) {
      throw new AppError(
        'invalid',
        'this server has left its region and knows no server to join: set server { server_join { retry_join = […] } }',
      );
    }
    if (!this.#deps.tls.store.current) {
      throw new AppError(
        'invalid',
        'several servers share their state over TLS: give each a certificate (tls { rpc = true, ca_file, cert_file, key_file }), or start the first with "serai up" and the others with "serai join"',
      );
    }
    await checkPeerPort(state.listenUrl);
    const { serverId } = server;
    const versions = installedEtcds(state).map(({ version }) => version);
    const own = { region, serverId, versions, peerUrl: state.peerUrl, expect: comesBack ? 0 : this.#expect };
    return await planEtcdBootstrap(own, { membership: gossip.gossip, ...this.#peerCalls }, this.#deps.signal);
  }

  /** Checks whether this server is still an etcd member or was removed while it was offline. */
  async #membership(gossip: AgentGossip, peerUrl: string): Promise<EtcdMembership> {
    const directory = join(this.#directory, managedDirectory);
    const membership = this.#hasLostState ? 'former' : readEtcdMembership(directory);
    if (membership !== 'member' || isOnlyEtcdMember(directory)) return membership;
    const members = await gossip.fetchEtcdMembers(this.#deps.signal);
    const { serverId } = this.#options.server;
    // A member that was added but never started has no name.
    if (
      !members ||
      members.some(({ Name, PeerURL }) => Name === serverId || (Name === '' && PeerURL === peerUrl))
    )
      return membership;
    this.#deps.log.warn(
      'this server was removed while it was offline: setting its old state aside and rejoining',
    );
    await recordLostMembership(directory);
    return 'former';
  }

  get #expect(): number {
    return this.#options.gossip?.expect ?? 1;
  }

  /** Whether this server joins an existing region instead of creating one. */
  get #joins(): boolean {
    const join = this.#options.gossip?.join;
    const learnsFromServers =
      (join?.retryJoin.length ?? 0) + (join?.startJoin.length ?? 0) > 0 || this.#learnsFromServers;
    return this.#options.state.kind === 'managed' && this.#expect === 0 && learnsFromServers;
  }

  /** Whether this server learns its gossip settings over RPC from the configured servers. */
  get #learnsFromServers(): boolean {
    const { state, servers, tls } = this.#options;
    if (this.#expect !== 0 || servers.length === 0) return false;
    return state.kind === 'managed' || (state.kind === 'external' && tls.auto && tls.joinTokenFile !== '');
  }

  get #peerCalls(): { callerTo: (address: string) => RpcCaller; clock: Clock; log: Logger } {
    const { region } = this.#options;
    return { ...this.#deps, callerTo: (address) => this.#calls.to({ region, address }) };
  }
}

function membersOf(managed: NonNullable<OpenedEngine['managed']>): StateMembers {
  return {
    list: () => managed.listMembers(),
    add: (member) => managed.addMember(member),
    remove: (name) => managed.removeMember(name),
    versions: managed.versions,
  };
}

/**
 * Tunnels etcd's peer traffic through the agents if the certificate does not cover the peer address, as etcd requires.
 * Operator-provided certificates often name only a role.
 */
function reachable(
  { state }: Pick<AgentOptions, 'state'>,
  material: Pick<TlsMaterial, 'leaf'> | undefined,
): AgentOptions['state'] {
  if (state.kind !== 'managed' || !material) return state;
  const host = new URL(state.peerUrl).hostname.replace(/^\[|\]$/g, '');
  const isFor = isIP(host) === 0 ? material.leaf.checkHost(host) : material.leaf.checkIP(host);
  return isFor ? state : { ...state, peerUrl: tunneledUrl(state.peerUrl) };
}

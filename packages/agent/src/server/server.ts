// SPDX-License-Identifier: MPL-2.0
// Creates and wires a server's services.

import type { Evaluation } from '@serai/api';
import { managementAcl } from '#acl';
import { noAuditor, noEvidence } from '#audit';
import { type AppError, Conditions, isHostUp, Lifecycle, type Logger } from '#base';
import { isShared } from '#engine';
import type { ApiGate } from '#network';
import {
  JoinLimiter,
  LocalCaller,
  NodeConnections,
  Router,
  type RpcCaller,
  RpcListener,
  serverStoppingError,
} from '#rpc';
import type { NodeIntroduction } from '#secrets';
import { findCertSubject, StateStore, WriteLoop } from '#state';
import { VaultClusters, vaultSigner } from '#vault';
import { AuditReplica } from './audit/replica.ts';
import { type AgentRequest, authorizeAgentRequest, awaitNewToken } from './authz/authorize.ts';
import { RegionAuthorizer } from './authz/authorizer.ts';
import { DenialLog } from './authz/denials.ts';
import { anonymousCaller, type Principal } from './authz/principal.ts';
import { Reauthorizer } from './authz/reauthorizer.ts';
import { storedCallerLookup } from './authz/stored-identities.ts';
import { TokenRateLimiter } from './authz/token-rates.ts';
import { Leadership } from './cluster/leadership/leadership.ts';
import { SelfCheck } from './cluster/leadership/self-check.ts';
import { OldCopy } from './cluster/old-copy.ts';
import { gossipPeers, noPeers, type Peers } from './cluster/peers.ts';
import { noLeaderError } from './cluster/read-index.ts';
import { RegionServers } from './cluster/region-servers.ts';
import { ServerCalls } from './cluster/server-calls.ts';
import { ServerReports } from './cluster/server-reports.ts';
import { Unsealer } from './cluster/unsealer.ts';
import { CatalogTokenResolver, catalogAclDefaults } from './consul/acl/token-resolver.ts';
import { SessionTimers } from './consul/session-timers.ts';
import type { ServerContext } from './context.ts';
import { BlockedEvals } from './evals/blocked-evals.ts';
import { EvalBroker } from './evals/eval-broker.ts';
import { isQuickEval } from './evals/queues/eval-size.ts';
import { placementShape } from './evals/queues/wait-queue.ts';
import { EventBroker } from './events/event-broker.ts';
import { ImageReplica } from './images/replica.ts';
import { watchForMissingLego } from './ingress/lego-check.ts';
import { IngressNodes } from './ingress/nodes.ts';
import { Keyring } from './keyring/keyring.ts';
import { authenticateWorkload } from './keyring/workload-identities.ts';
import { Leader } from './leader/leader.ts';
import type { WorkerPool } from './leader/workers.ts';
import { MeshReports } from './mesh/reports.ts';
import { DenialReports } from './network/denial-reports.ts';
import { NetworkFeed } from './network/feed.ts';
import { serverApiGate } from './network/incoming.ts';
import { Heartbeats } from './nodes/heartbeats.ts';
import { awaitsItsNode } from './nodes/lost-allocs.ts';
import { introductionDefaults, signIntroductionToken } from './nodes/node-introduction.ts';
import { DirectNotifier } from './notify/direct-notifier.ts';
import { operationKinds } from './operation-kinds.ts';
import type { ServerDependencies, ServerOptions } from './options.ts';
import { Pki } from './pki/pki.ts';
import { renewAtLeader } from './pki/renew-at-leader.ts';
import { registerEndpoints, registerJoin } from './register.ts';
import { type ServerGauges, serverGauges } from './server-gauges.ts';
import { VariableLocks } from './variables/variable-locks.ts';

/** The server role of an agent: the state, its write loop, the RPC endpoints and, on the leader, the schedulers. */
export class Server {
  readonly #options: ServerOptions;
  readonly #deps: ServerDependencies;
  readonly #log: Logger;
  readonly #parts: Lifecycle;
  readonly #context: ServerContext;
  readonly #leader: Leader;
  readonly #leadership: Leadership;
  readonly #stopping = new AbortController();
  #keyringOpen = false;
  readonly router = new Router();
  readonly #joinRouter = new Router();
  readonly #listener: RpcListener | undefined;

  constructor(options: ServerOptions, deps: ServerDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#log = deps.log.child('server');
    this.#parts = new Lifecycle(this.#log);
    this.#context = this.#makeContext();
    this.#leader = new Leader(this.#context);
    const { store, writes, servers, calls } = this.#context;
    const { engine, clock } = deps;
    const log = this.#log;
    const unsealing = new Unsealer(options.keyring.wrapping, {
      store,
      calls,
      livePeers: () => servers.livePeers,
      start: () => this.#startSealed(),
      clock,
      log,
    });
    this.#leadership = new Leadership(options.serverId, {
      engine,
      store,
      writes,
      duties: this.#leader,
      unsealing,
      clock,
      log,
    });
    registerEndpoints(this.router, this.#context);
    registerJoin(this.#joinRouter, this.#context);
    this.#listener = this.#makeListener();
  }

  /** Read access for the composition root: metrics, agent self, simulation. */
  get context(): ServerContext {
    return this.#context;
  }

  /** Authorizes a request that the agent serves itself. @throws AppError `denied` or `unavailable` */
  authorize(request: AgentRequest): Principal {
    if (request.right !== '' && this.#context.oldCopy.isInUse) throw noLeaderError();
    return authorizeAgentRequest(this.#context, request);
  }

  /** Returns what to wait for before `authorize`, if the token may be newer than this server's tables. */
  awaitNewToken(token: string): Promise<void> | undefined {
    return awaitNewToken(this.#context, token);
  }

  /** Signs an introduction token for this agent's client, which may register with another server. */
  introduce(node: NodeIntroduction): string {
    return signIntroductionToken(this.#context, node, introductionDefaults.defaultTtlMs);
  }

  /** This server's scheduler workers. */
  get workers(): WorkerPool {
    return this.#leader.workers;
  }

  /** Returns the gauges. Only the leader reports jobs and queues, so that sums across servers are correct. */
  gauges(options: { readonly children: boolean }): ServerGauges {
    const { leading: leads, revoking } = this.#leader;
    return serverGauges(this.#context, { ...options, leads, revoking });
  }

  /** Applies the settings that can be reloaded at run time. */
  async configure({ heartbeat, vaults = [] }: Pick<ServerOptions, 'heartbeat' | 'vaults'>): Promise<void> {
    this.#context.heartbeats.configure(heartbeat);
    await this.#context.vaults.configure(vaults);
  }

  /** Resolves once this server leads, follows a leader, or has found no quorum. On failure, it stops everything that it started. */
  async start(): Promise<void> {
    try {
      await this.#start();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async #start(): Promise<void> {
    const { engine } = this.#deps;
    const { store, writes, servers, selfCheck, serverReports, vaults, images } = this.#context;
    this.#parts.onStop('engine', () => engine.close());
    const stored = await engine.open({ allowStale: true });
    await store.load(stored);
    if (stored.isStale) await this.#parts.start('old copy', this.#context.oldCopy);
    this.#deps.checkState?.(store.snapshot().tables, 'stored');
    // With a shared engine, only the leader starts the write loop.
    if (!engine.shared) await this.#parts.start('write loop', writes);
    // This must precede listening, because the listener needs the certificate.
    if (engine.shared) await this.#leadership.follow();
    else await this.#startSealed();
    if (this.#listener) await this.#parts.start('rpc listener', this.#listener);
    await this.#parts.start('vaults', vaults);
    this.#parts.onStop('lego check', watchForMissingLego(this.#context));
    await this.#parts.start('self-check', selfCheck);
    await this.#parts.start('other servers', servers);
    await this.#parts.start('server reports', serverReports);
    await this.#parts.start('direct notifications', new DirectNotifier(this.#context));
    await this.#parts.start('image files', images);
    await this.#parts.start('audit copies', this.#context.auditReplica);
    this.#parts.onStop('leadership', () => this.#leadership.stop());
    await this.#leadership.start({ hasQuorum: !stored.isStale });
  }

  /** Starts the keyring and the CA. It is called again after a partial failure. */
  async #startSealed(): Promise<void> {
    const { keyring, pki } = this.#context;
    if (!this.#keyringOpen) await this.#parts.start('keyring', keyring);
    this.#keyringOpen = true;
    if (pki) await this.#parts.start('pki', pki);
  }

  /** Transfers leadership to another server, if this one leads and there is another. */
  async transferLeadership(): Promise<void> {
    const { engine } = this.#deps;
    if (this.#leader.leading && isShared(engine)) await engine.transferLeadership();
  }

  /** Stops the server, first failing blocking queries. */
  async stop(): Promise<void> {
    this.#stopping.abort(serverStoppingError());
    this.#context.events?.close();
    await this.#parts.stop();
  }

  /** A caller for code in this process. `reverse` serves calls to the client that runs here too. */
  localCaller(options: { reverse?: RpcCaller } = {}): LocalCaller {
    const { clock } = this.#deps;
    return new LocalCaller(options, {
      router: this.router,
      clock,
      log: this.#log,
      nodes: this.#context.nodes,
    });
  }

  #makeContext(): ServerContext {
    const options = this.#options;
    const { engine, clock, random, metrics } = this.#deps;
    const log = this.#log;
    const store = new StateStore({ allocLimits: this.#deps.allocLimits }, { clock });
    const events = options.events.enabled ? new EventBroker(options.events, { metrics }) : undefined;
    store.onCommit(({ index, operations, reset, snapshot }) =>
      reset ? events?.reset() : events?.publish(index, operations, snapshot),
    );
    const authorizer = new RegionAuthorizer({
      store,
      clock,
      identities: options.acl.enabled ? storedCallerLookup() : undefined,
      defaultCaller: anonymousCaller(managementAcl),
      verifyWorkload: (token) => authenticateWorkload({ store, clock }, token),
    });
    const writes = this.#makeWrites(store);
    const nodes = new NodeConnections({ clock, log: log.child('nodes') });
    const calls = new ServerCalls(options, { clock, log, metrics, tls: this.#deps.tls });
    const isLeader = (): boolean => this.#leader.leading;
    const shared = { engine, store, nodes, calls, clock, random, log, metrics, isLeader };
    const { gossip, peers = gossip ? gossipPeers(gossip.membership) : noPeers } = this.#deps;
    const servers = new RegionServers(options, { ...shared, peers, stopping: this.#stopping.signal });
    const tools = { clock, random, metrics, mayResume: awaitsItsNode };
    const keyring = new Keyring(options.keyring, { ...tools, store, writes, log: log.child('keyring') });
    const { catalogAcl = catalogAclDefaults(options) } = options;
    const audit = this.#auditServices({ peers, servers, calls });
    return {
      options,
      engine,
      store,
      writes,
      keyring,
      pki: this.#makePki(store, writes, keyring),
      vaults: this.#makeVaults(log.child('vault')),
      joins: new JoinLimiter({ clock }),
      ingressNodes: new IngressNodes(clock),
      meshReports: new MeshReports({ store, clock, ...audit }),
      networkFeed: new NetworkFeed(store, this.#deps),
      broker: this.#makeBroker(store),
      blocked: new BlockedEvals(
        (evaluations) => this.#leader.onUnblock(evaluations),
        (evaluation) => placementShape(store.snapshot(), evaluation),
      ),
      heartbeats: this.#makeHeartbeats(),
      locks: new VariableLocks({ clock, onLost: (lock) => this.#leader.onLockLost(lock) }),
      sessions: new SessionTimers({ clock, onExpired: (id) => this.#leader.onSessionExpired(id) }),
      authorizer,
      catalogTokenResolver: new CatalogTokenResolver(catalogAcl, { store, clock, authorizer, keyring }),
      reauthorizer: new Reauthorizer({ authorizer, clock }),
      denials: new DenialLog({ clock, random }),
      ...audit,
      rates: new TokenRateLimiter(options.limits.rates, { clock, metrics }),
      nodes,
      calls,
      servers,
      ...this.#healthServices(servers, calls, store),
      events,
      clock,
      random,
      log,
      metrics,
      rpcAddress: () => this.#rpcAddress(),
      verifyNames: () => this.#deps.tls?.current?.rules.verifyServerHostname ?? false,
      isLeader,
      ...this.#agentServices(),
      volumeDeleteRequests: new Set(),
      stopping: this.#stopping.signal,
      collectAll: () => this.#leader.collectAll(),
      self: () => this.localCaller(),
      ...this.#gitServices(),
    };
  }

  #gitServices(): Pick<ServerContext, 'syncGitSource' | 'requestGitSync' | 'stopGitBuild'> {
    return {
      syncGitSource: (name, signal) => this.#leader.gitSources.sync(name, signal),
      requestGitSync: (name) => this.#leader.gitSources.request(name),
      stopGitBuild: (name) => this.#leader.gitSources.releases.stop(name),
    };
  }

  /** Creates the services that record this server's calls, and copy the other servers' events. */
  #auditServices(cluster: {
    readonly peers: Peers;
    readonly servers: RegionServers;
    readonly calls: ServerCalls;
  }) {
    const { auditor = noAuditor, serverEvidence, clock } = this.#deps;
    const { region } = this.#options;
    const log = this.#log.child('audit');
    return {
      auditor,
      serverEvidence,
      evidence: serverEvidence?.recorder ?? noEvidence,
      auditReplica: new AuditReplica({ ...cluster, evidence: serverEvidence?.log, region, clock, log }),
    };
  }

  /** Creates the services that raise and track the conditions of this server and of the others. */
  #healthServices(servers: RegionServers, calls: ServerCalls, store: StateStore) {
    const { engine, clock, imageFiles: files, conditions = new Conditions(clock) } = this.#deps;
    const { serverId: id, name, region } = this.#options;
    const shared = { engine, clock, log: this.#log, conditions };
    const { stateMembers } = this.#deps;
    const voters = stateMembers && {
      list: () => stateMembers.list(),
      nameOf: (server: string) => findCertSubject(store.snapshot(), 'server', server)?.NodeName || server,
    };
    return {
      conditions,
      taskAddresses: new Map(),
      denialReports: new DenialReports(clock),
      aclReplication: { failure: undefined },
      oldCopy: new OldCopy(servers, shared),
      selfCheck: new SelfCheck(shared),
      serverReports: new ServerReports(
        { id, name: `${name}.${region}` },
        { ...shared, servers, calls, voters },
      ),
      images: new ImageReplica({
        ...shared,
        files,
        region,
        store,
        servers,
        calls,
        log: this.#log.child('images'),
      }),
    };
  }

  /** Returns the agent's services that the context passes on unchanged. */
  #agentServices() {
    const {
      stateMembers,
      gossip,
      tlsStatus,
      agentFacts,
      rebootMachine,
      checkState,
      diagnostics,
      readGitSource,
      probeHost = isHostUp,
    } = this.#deps;
    return {
      probeHost,
      operationKinds: this.#deps.operationKinds ?? operationKinds,
      operationActivity: (id: string) => this.#leader.operationActivity(id),
      backupTools: this.#deps.backupTools,
      readGitSource,
      stateMembers,
      gossip,
      tlsStatus,
      agentFacts,
      rebootMachine,
      checkState,
      diagnostics,
    };
  }

  #makeWrites(store: StateStore): WriteLoop {
    const { engine, clock, metrics } = this.#deps;
    const onFenced = (): void => this.#leadership.onFenced();
    const onFailed = ({ context }: AppError): void => {
      if (context['needsRestart'] !== true) return;
      this.#context.conditions.raise({
        id: 'state-log',
        kind: 'failure',
        what: 'its state log could not be repaired after a failed write, so all writes are disabled',
        fix: 'fix the disk, and restart the agent',
      });
    };
    const log = this.#log.child('state');
    return new WriteLoop({}, { engine, store, clock, log, metrics, onFenced, onFailed });
  }

  #makeHeartbeats(): Heartbeats {
    const { clock, random } = this.#deps;
    return new Heartbeats(this.#options.heartbeat, {
      clock,
      random,
      onExpired: (nodeId) => this.#leader.onNodeSilent(nodeId),
      onPresent: (nodeId) => this.#leader.onNodePresent(nodeId),
    });
  }

  #makeBroker(store: StateStore): EvalBroker {
    const isQuick = (evaluation: Evaluation): boolean => isQuickEval(store.snapshot(), evaluation);
    return new EvalBroker(this.#options.evalBroker, { ...this.#deps, isQuick });
  }

  #makeVaults(log: Logger): VaultClusters {
    const { clock, random, metrics, connectVault: connect } = this.#deps;
    return new VaultClusters(this.#options.vaults ?? [], { clock, random, metrics, log, connect });
  }

  #makePki(store: StateStore, writes: WriteLoop, sealer: Keyring): Pki | undefined {
    const { pki, region, serverId, name } = this.#options;
    if (!pki) return undefined;
    const { clock, random, metrics, tls } = this.#deps;
    const log = this.#log.child('pki');
    return new Pki(
      pki,
      { region, serverId, name },
      {
        store,
        writes,
        sealer,
        clock,
        random,
        log,
        metrics,
        tls,
        ...(pki.vaultPath ? { signer: vaultSigner(pki.vaultPath, () => this.#context.vaults) } : {}),
        ...(this.#deps.engine.shared
          ? {
              leader: {
                isSelf: () => writes.accepts,
                statePeers: this.#deps.stateMembers !== undefined,
                renew: (request) => renewAtLeader(this.#context, request),
              },
            }
          : {}),
      },
    );
  }

  #makeListener(): RpcListener | undefined {
    const { rpcBind, limits, region, yamux } = this.#options;
    if (rpcBind === null) return undefined;
    const { clock, metrics, tls } = this.#deps;
    return new RpcListener(
      {
        ...rpcBind,
        region,
        ...(yamux === undefined ? {} : { yamux }),
        handshakeTimeoutMs: limits.handshakeTimeoutMs,
        maxConnectionsPerClient: limits.maxConnsPerClient,
      },
      {
        router: this.router,
        nodes: this.#context.nodes,
        admits: (socket) => this.apiGate?.admits(socket) ?? true,
        clock,
        log: this.#log.child('rpc'),
        metrics,
        ...(tls === undefined ? {} : { tls }),
        ...(this.#context.pki === undefined
          ? {}
          : {
              join: {
                router: this.#joinRouter,
                admit: (address) => this.#context.joins.admit(address),
              },
            }),
      },
    );
  }

  /** `host:port` of the RPC port; '' before it listens */
  get listening(): string {
    return this.#listener?.address ?? '';
  }

  /** Who may reach the API. Undefined if everybody may. */
  get apiGate(): ApiGate | undefined {
    return serverApiGate(this.#context);
  }

  #rpcAddress(): string {
    const { host, port } = this.#options.rpcAdvertise;
    const shown = port === 0 ? (this.#listener?.address.split(':').at(-1) ?? '') : port;
    return host.includes(':') ? `[${host}]:${shown}` : `${host}:${shown}`;
  }
}

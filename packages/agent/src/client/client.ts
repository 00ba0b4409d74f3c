// SPDX-License-Identifier: MPL-2.0
// The client's composition root: builds its components, starts them in order and stops them in reverse.

import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type HostStats, hasCondition, type Node, type PostureTask } from '@serai/api';
import { Lifecycle, type Logger, makeDirectory, must, Notifier, TaskSet } from '#base';
import type { KeptTasks } from '#drivers';
import type { NativeMeshTask } from '#mesh';
import { wasResumed } from '#model';
import type { ApiGate, GuardFacts } from '#network';
import { noDiagnostics, type Router } from '#rpc';
import { isMigrateToken } from '#secrets';
import { ClientVaultConfig } from '#vault';
import type { Allocs } from './allocs/allocs.ts';
import { watchDisconnect } from './allocs/disconnect-stop.ts';
import { collectKeptContainers, removeKeptTasks } from './allocs/kept-containers.ts';
import { OrphanReaper } from './allocs/orphans.ts';
import { secretsOnDiskFingerprinter } from './allocs/secrets-on-disk.ts';
import { sweepLeftovers } from './allocs/sweep.ts';
import { auditRunningTasks } from './allocs/task-audit.ts';
import { NodeBackups } from './backup/node-backups.ts';
import { type AllocsParts, buildAllocs } from './build-allocs.ts';
import type { ConsulDependency } from './consul/build-consul.ts';
import { Evictor } from './disk-pressure/evictor.ts';
import { registerClient } from './endpoints/list.ts';
import { DriverFingerprints } from './fingerprint/driver-fingerprints.ts';
import { FingerprintManager } from './fingerprint/fingerprint-manager.ts';
import { nameFilter } from './fingerprint/name-filter.ts';
import { AllocCollector } from './gc/collector.ts';
import type { HostReader } from './host/host-reader.ts';
import { systemHost } from './host/system-host.ts';
import { CredentialNotices } from './identity/credential-notices.ts';
import { TaskApi } from './identity/task-api.ts';
import { NodeImages } from './images/node-images.ts';
import { NodeIngress } from './ingress/node-ingress.ts';
import { TaskLogs } from './logs/task-logs.ts';
import { NodeMesh } from './mesh/node-mesh.ts';
import { buildNetworks, type ClientNetworks } from './networks/build-networks.ts';
import { ClusterRecord } from './node/cluster-record.ts';
import { DynamicMeta } from './node/dynamic-meta.ts';
import { NodeIdentityToken } from './node/identity-token.ts';
import { introductionOf } from './node/introduction.ts';
import { buildNode } from './node/node-builder.ts';
import { NodeEvents } from './node/node-events.ts';
import { loadNodeIdentity, type NodeIdentity } from './node/node-identity.ts';
import { Registration, type RegistrationStatus } from './node/registration.ts';
import type { ClientDependencies, ClientOptions } from './options.ts';
import type { ClientParts as Parts } from './parts.ts';
import { openSecretPlugins, type SecretPlugins } from './secrets/secret-plugins.ts';
import { RegistrationSync } from './services/registration-sync.ts';
import { buildStats } from './stats/build-stats.ts';
import { AllocSync } from './sync/alloc-sync.ts';
import { AllocWatcher } from './sync/alloc-watcher.ts';
import { clientFingerprinters } from './vault/build-vaults.ts';
import { InheritedVaults } from './vault/inherited-vaults.ts';
import { adoptKeptVolumes } from './volumes/adoption.ts';
import { openVolumes } from './volumes/open.ts';
import { VolumeGate } from './volumes/volume-gate.ts';

/** The client role of an agent: registers the node, and runs the allocations that are placed on it. */
export class Client {
  #options: ClientOptions;
  readonly #deps: ClientDependencies & ConsulDependency;
  readonly #log: Logger;
  readonly #host: HostReader;
  readonly #lifecycle: Lifecycle;
  readonly #work: TaskSet;
  readonly #orphans: OrphanReaper;
  readonly #taskApi: TaskApi | undefined;
  readonly #network: ClientNetworks;
  readonly #vaults: ClientVaultConfig;
  readonly #inheritedVaults: InheritedVaults;
  readonly #cluster: ClusterRecord;
  readonly #mesh: NodeMesh;
  readonly #secretPlugins: SecretPlugins | undefined;
  readonly #notices = new CredentialNotices();
  /** The pushed images and files of this node's allocations. */
  readonly images: NodeImages;
  readonly #volumeGate = new VolumeGate();
  readonly #firstList = new Notifier();
  #parts: Parts | undefined;
  #node: Node | undefined;
  #startedMs = 0;
  #swept = false;
  readonly #driverAllowed = (name: string): boolean => nameFilter(this.#options.options, 'driver')(name);
  #ingress: NodeIngress | undefined;
  #endsTasks = false;
  readonly #instance: string;

  constructor(options: ClientOptions, dependencies: ClientDependencies & ConsulDependency) {
    this.#options = options;
    this.#deps = dependencies;
    this.#instance = dependencies.random.uuid();
    this.#log = dependencies.log;
    this.#host = dependencies.host ?? systemHost;
    this.#lifecycle = new Lifecycle(this.#log);
    this.#work = new TaskSet(this.#log);
    this.#orphans = new OrphanReaper({ supervisor: dependencies.supervisor, log: this.#log });
    this.#vaults = new ClientVaultConfig(options.vaults);
    this.#inheritedVaults = new InheritedVaults(options.stateDir, this.#vaults);
    this.#cluster = new ClusterRecord(options.stateDir);
    this.#secretPlugins = openSecretPlugins(options.secretPlugins, dependencies);
    this.#network = buildNetworks(options, dependencies, {
      log: this.#log.child('network'),
      attribute: (name) => this.#node?.Attributes?.[name],
      node: () => this.node,
      registered: (signal) => this.#running.registration.untilRegistered(signal),
      usesMesh: () => this.#mesh.isUsed,
    });
    this.#mesh = new NodeMesh(options, {
      ...dependencies,
      log: this.#log.child('mesh'),
      node: () => this.node,
    });
    this.images = new NodeImages(options, {
      ...dependencies,
      log: this.#log.child('images'),
      node: () => this.node,
      allocs: () => this.#running.allocs.runners().map(({ alloc }) => alloc),
    });
    const { serveTask: serve, catalogAddress } = dependencies;
    this.#taskApi = serve && new TaskApi({ serve, catalogAddress, log: this.#log.child('task_api') });
  }

  /** Restores existing allocations and starts the background loops. It does not wait for the servers. */
  async start(): Promise<void> {
    const { stateDir, allocDir } = this.#options;
    this.#startedMs = this.#deps.clock.nowMs();
    makeDirectory(allocDir, 0o711);
    const identity = await loadNodeIdentity(stateDir, this.#deps.random);
    await mkdir(this.#taskStateDir, { recursive: true, mode: 0o700 });
    const parts = this.#build(identity);
    await parts.meta.load();
    await this.#inheritedVaults.load();
    await this.#cluster.load();
    this.#parts = parts;
    await this.#lifecycle.start('fingerprints', parts.fingerprints);
    await this.#lifecycle.start('backups', parts.backups);
    await this.#lifecycle.start('host volumes', parts.volumes);
    this.#node = this.#buildNode(parts);
    const unsubscribe = this.#deps.conditions.onChange(() => this.#conditionsChanged());
    this.#lifecycle.onStop('task API', async () => this.#taskApi?.closeAll());
    await this.#network.networks?.load();
    this.#network.incoming?.start();
    this.#lifecycle.onStop('incoming rules', async () => this.#network.incoming?.stop());
    await this.#network.cluster?.start();
    const { outbound } = this.#network;
    await outbound?.start();
    this.#lifecycle.onStop('outbound rules', async () => outbound?.stop({ isLeaving: this.#endsTasks }));
    this.#lifecycle.onStop('cluster network', async () =>
      this.#network.cluster?.stop({ isLeaving: this.#endsTasks }),
    );
    await this.#lifecycle.start('CSI volumes', parts.csi.mounts);
    this.#lifecycle.onStop('CSI plugins', () => parts.csi.plugins.stop());
    await this.#lifecycle.start('service mesh', this.#mesh);
    await this.#lifecycle.start('images', this.images);
    await parts.allocs.restore();
    await this.#lifecycle.start('task logs', parts.logs);
    this.#lifecycle.onStop('allocations', () => this.#stopAllocs(parts));
    for (const known of [this.#network.cluster?.guests, outbound?.egress]) {
      await known?.retain((allocId) => parts.allocs.isAlive(allocId)).catch(() => {});
      this.#lifecycle.onStop('rules of tasks', async () => known?.close());
    }
    await this.#lifecycle.start('alloc sync', parts.sync);
    await this.#lifecycle.start('service sync', parts.services);
    await this.#lifecycle.start('node events', parts.events);
    await this.#lifecycle.start('registration', parts.registration);
    this.#lifecycle.onStop('conditions', async () => unsubscribe());
    // Before the ingress, which adds to the saved history.
    await this.#lifecycle.start('usage history', parts.usage);
    const ofIngress = { ...this.#deps, ...parts, node: () => this.node, isLeaving: () => this.#endsTasks };
    this.#ingress = new NodeIngress(this.#options, ofIngress);
    await this.#lifecycle.start('ingress', this.#ingress);
    await this.#lifecycle.start('alloc watcher', parts.watcher);
    await this.#lifecycle.start('collector', parts.collector);
    const evictor = new Evictor(this.#options, {
      ...this.#deps,
      ...parts,
      host: this.#host,
      kept: this.#kept,
    });
    await this.#lifecycle.start('disk pressure', evictor);
    await this.#lifecycle.start('statistics', parts.publisher);
    this.#lifecycle.onStop('client', () => this.#work.stop());
    const heardMs = (): number => parts.registration.status.lastHeartbeatMs ?? this.#startedMs;
    const heartbeat = (): void => parts.registration.announce();
    const watched = { clock: this.#deps.clock, allocs: parts.allocs, heardMs, heartbeat };
    this.#work.run('disconnect check', (signal) => watchDisconnect(watched, signal));
    const registered = (signal: AbortSignal): Promise<void> => parts.registration.untilRegistered(signal);
    const ofAdoption = { ...this.#deps, volumes: parts.volumes, registered };
    const node = { ...identity, region: this.#options.region };
    this.#work.run('kept volumes', (signal) => adoptKeptVolumes(node, ofAdoption, signal));
  }

  /** Makes `stop` end all tasks, and keep only sticky disks. Allocations that are still wanted restart with the next client. */
  endTasksOnStop(): void {
    this.#endsTasks = true;
  }

  /** Fails the load balancers' checks of the ingress until a client runs here again. */
  async withdrawIngress(): Promise<void> {
    await this.#ingress?.announceStop();
  }

  /** Stops the tasks' processes for a shutdown of the machine. Call it before `stop`, while servers are still reached. */
  async interruptTasks(): Promise<void> {
    await this.withdrawIngress();
    this.#parts?.backups.interrupt();
    await this.#parts?.allocs.interruptAll();
  }

  /** Leaves the tasks running, unless the options or `endTasksOnStop` say otherwise. */
  async stop(): Promise<void> {
    this.#parts?.backups.interrupt();
    await this.#lifecycle.stop();
  }

  get nodeId(): string {
    return this.#running.identity.nodeId;
  }

  /** Who may reach the API. Undefined if everybody may. */
  get apiGate(): ApiGate | undefined {
    return this.#network.networks?.firewall.apiGate;
  }

  /** Returns what decides who may reach the ports of allocations. */
  guardFacts(): GuardFacts | undefined {
    return this.#network.networks?.firewall.guardFacts();
  }

  /** Why the firewall rules for allocations could not be applied. */
  get firewallError(): string | undefined {
    return this.#network.networks?.firewall.status.rulesError;
  }

  /** The node as it is registered. */
  get node(): Node {
    return must(this.#node, 'node of the client');
  }
  /** Returns the node's secret for authenticating calls, once the node is registered. */
  async secret(signal: AbortSignal): Promise<string> {
    await this.#running.registration.untilRegistered(signal);
    return this.node.SecretID;
  }
  get status(): RegistrationStatus {
    return this.#running.registration.status;
  }
  /** Sends a heartbeat now, so that the servers can reach this node over a new connection. */
  announce(): void {
    this.#parts?.registration.announce();
  }
  /** Applies a reloaded configuration, and registers any resulting changes to the node. */
  async reloaded({ vaults, options }: ClientOptions, how: { changesDrivers: boolean }): Promise<void> {
    this.#vaults.configure(vaults);
    this.#options = { ...this.#options, options };
    if ((this.#deps.isHttps?.() ?? false) !== this.#node?.TLSEnabled) this.#nodeChanged();
    this.#parts?.fingerprints.refresh();
    if (how.changesDrivers) await this.#parts?.fingerprints.driversChanged();
  }
  /** Streams an allocation's ephemeral disk to a Nomad client. Returns undefined if the migration token is invalid. */
  movedDisk(allocId: string, token: string): AsyncIterable<Uint8Array> | undefined {
    if (!isMigrateToken(token, allocId, this.node.SecretID)) return undefined;
    const { dir, tasks } = this.#running.allocs.get(allocId);
    return dir.packDisk([...tasks.keys()]);
  }
  /** The services of this node's allocations, for the agent's Consul API. */
  get services(): Pick<RegistrationSync, 'registrations' | 'onChange' | 'attachChecks'> {
    return this.#running.services;
  }
  /** Returns the running Connect native task to which this node gave a token, if any. */
  nativeMeshTask(token: string): NativeMeshTask | undefined {
    return this.#mesh.natives.taskOf(token);
  }
  get allocationCount(): number {
    return this.#running.allocs.size;
  }
  /** Returns the running tasks that this client no longer allows, or that have access to the host. */
  auditTasks(): PostureTask[] {
    return auditRunningTasks(this.#running.allocs.runners());
  }
  hostStats(): Promise<HostStats> {
    return this.#running.hostStats.latest();
  }

  /** Registers the client's RPC endpoints on a router. */
  register(router: Router): void {
    registerClient(router, {
      ...this.#deps,
      diagnostics: this.#deps.diagnostics ?? noDiagnostics,
      disableRemoteExec: this.#options.disableRemoteExec,
      driverAllowed: this.#driverAllowed,
      nodeId: () => this.nodeId,
      instance: this.#instance,
      parts: () => this.#running,
      stats: () => this.hostStats(),
      onMetaChange: () => this.#nodeChanged({ isAwaited: true }),
    });
  }

  get #running(): Parts {
    return must(this.#parts, 'parts of a started client');
  }
  get #taskStateDir(): string {
    return join(this.#options.stateDir, 'tasks');
  }

  #build(identity: NodeIdentity): Parts {
    const { rpc, clock, random, untilCatalogRestored } = this.#deps;
    const options = this.#options;
    const fingerprints = this.#buildFingerprints();
    const identityToken = new NodeIdentityToken(options.stateDir);
    const registration = this.#buildRegistration(identityToken);
    const registered = (signal: AbortSignal): Promise<void> => registration.untilRegistered(signal);
    const shared = { rpc, clock, random, registered, notices: this.#notices };
    const id = { region: options.region, ...identity };
    const events = new NodeEvents(id, { ...shared, log: this.#log });
    const sync = new AllocSync(id, { ...shared, log: this.#log.child('alloc_sync') });
    const ready = (signal: AbortSignal) => registered(signal).then(() => untilCatalogRestored?.(signal));
    const ofServices = { ...shared, registered: ready, log: this.#log.child('service_sync') };
    const services = new RegistrationSync(id, ofServices);
    const { volumes, csi } = this.#openVolumes(id, events, (allocId) => allocs.isAlive(allocId));
    const allocs = this.#buildAllocs({ sync, services, registration, csi });
    const watcher = new AllocWatcher(
      { ...id, devMode: options.devMode },
      {
        ...shared,
        log: this.#log.child('alloc_watcher'),
        onForgotten: () => registration.forgotten(),
        onRewound: () => {
          registration.nodeChanged({ isAwaited: true });
          allocs.rewind();
          services.repeat();
        },
        indexes: () => allocs.indexes(),
        apply: (changes) => {
          allocs.apply(changes);
          if (changes.allocs.values().some(wasResumed)) services.repeat();
          this.#sweepOnce(allocs);
          if (changes.diff.added.length > 0) this.#work.run('make room', () => collector.keepRoom());
        },
      },
    );
    const ofGc = { clock, log: this.#log.child('gc'), host: this.#host, allocs };
    const collector = new AllocCollector({ ...options.gc, allocDir: options.allocDir }, ofGc);
    const measured = { host: this.#host, allocs, node: () => this.node, status: () => registration.status };
    return {
      identity,
      identityToken,
      meta: new DynamicMeta({ path: join(options.stateDir, 'node-meta.json'), fixed: options.meta }),
      fingerprints,
      volumes,
      csi,
      backups: this.#buildBackups(volumes, allocs),
      registration,
      events,
      allocs,
      sync,
      services,
      watcher,
      collector,
      logs: new TaskLogs(options, {
        ...this.#deps,
        ...measured,
        isTrial: () => registration.isTrial,
        runners: () => allocs.runners(),
      }),
      ...buildStats(options, { ...this.#deps, ...measured }),
    };
  }

  #buildRegistration(identityToken: NodeIdentityToken): Registration {
    const options = this.#options;
    // A server's own client follows that server's state, or the agent would never become ready.
    const runsTasks = (): boolean =>
      this.#deps.serverId === undefined && this.#running.allocs.runners().some(({ isOver }) => !isOver);
    return new Registration(options, {
      ...this.#deps,
      identityToken,
      vaults: this.#inheritedVaults,
      log: this.#log,
      node: () => this.node,
      hasAllocs: () => this.#running.allocs.size > 0,
      replacedNomad: existsSync(join(options.stateDir, 'state.db.nomad')),
      hostAddresses: () => this.#host.addresses().map(({ address }) => address),
      cluster: { record: this.#cluster, runsTasks },
      introduction: () => introductionOf(this.node, options, this.#deps.introduce),
      onServers: this.#deps.onServers ?? (() => {}),
      onReturned: () => {
        this.#running.watcher.refresh();
        this.#running.allocs.reportAll();
        this.#running.services.repeat();
      },
      onRefused: () => this.#running.allocs.suspend(),
    });
  }

  #openVolumes(
    id: NodeIdentity & { readonly region: string },
    events: NodeEvents,
    isAlive: (allocId: string) => boolean,
  ): ReturnType<typeof openVolumes> {
    return openVolumes(this.#options, {
      ...this.#deps,
      host: this.#host,
      log: this.#log,
      node: () => id,
      isAlive,
      onChange: () => this.#nodeChanged({ isAwaited: true }),
      onEvent: (message, details) => events.add({ subsystem: 'Storage', message, details }),
    });
  }

  #buildBackups(volumes: Parts['volumes'], allocs: Allocs): NodeBackups {
    const parts = { volumes, gate: this.#volumeGate, runners: () => allocs.runners() };
    return new NodeBackups(this.#options, { ...this.#deps, ...parts, log: this.#log.child('backup') });
  }

  #buildFingerprints(): FingerprintManager {
    const { clock, drivers } = this.#deps;
    const log = this.#log.child('fingerprint_mgr');
    const extra = this.#network.fingerprinters.concat(this.#secretPlugins ?? []);
    const runners = () => this.#running.allocs.runners();
    if (this.#deps.supervisor)
      extra.push(secretsOnDiskFingerprinter(runners, () => this.#running.csi.mounter.canMount));
    return new FingerprintManager(this.#options, {
      clock,
      log,
      host: this.#host,
      fingerprinters: [...clientFingerprinters(this.#vaults, this.#deps), ...extra],
      drivers: new DriverFingerprints(this.#driverAllowed, { drivers, clock, log }),
      onChange: (how) => this.#nodeChanged(how),
      onDriverChange: ({ driver, description, healthy }) =>
        this.#parts?.events.add({
          subsystem: 'Driver',
          message: description !== '' ? description : healthy ? 'Healthy' : 'Unhealthy',
          details: { driver },
        }),
    });
  }

  #buildAllocs(parts: Pick<AllocsParts, 'sync' | 'services' | 'registration' | 'csi'>): Allocs {
    return buildAllocs(this.#options, this.#deps, {
      ...parts,
      node: () => this.node,
      taskStateDir: this.#taskStateDir,
      driverAllowed: this.#driverAllowed,
      host: this.#host,
      guests: this.#network.cluster?.guests,
      outbound: this.#network.outbound,
      networks: this.#network.networks,
      incoming: this.#network.incoming,
      mesh: this.#mesh,
      images: this.images,
      taskApi: this.#taskApi,
      volumeGate: this.#volumeGate,
      untilListed: async (signal) => (this.#swept ? undefined : await this.#firstList.next(signal)),
      secretPlugins: this.#secretPlugins,
      vaults: this.#vaults,
      notices: this.#notices,
      stopping: this.#work.signal,
      reap: (taskStateDir) => this.#orphans.reap(taskStateDir),
      releaseLogs: (runner) => this.#running.logs.release(runner),
    });
  }

  /** Removes orphaned tasks and networks after the first allocation list from the servers. */
  #sweepOnce(allocs: Allocs): void {
    if (this.#swept) return;
    this.#swept = true;
    this.#firstList.notify();
    const of = { ...this.#deps, orphans: this.#orphans, network: this.#network, mesh: this.#mesh };
    const where = { taskStateDir: this.#taskStateDir, isAllowed: this.#driverAllowed };
    this.#work.run('orphans', () => sweepLeftovers(allocs, { ...of, ...where }));
    const kept = this.#kept;
    if (!kept) return;
    const node = { ...this.#running.identity, region: this.#options.region };
    this.#work.run('kept containers', (signal) =>
      collectKeptContainers({ ...this.#deps, log: this.#log, node, allocs, kept }, signal),
    );
  }

  get #kept(): KeptTasks | undefined {
    const { drivers } = this.#deps;
    return drivers.names.includes('docker') ? drivers.get('docker').kept : undefined;
  }

  #buildNode(parts: Parts): Node {
    return buildNode({
      options: this.#options,
      identity: parts.identity,
      instance: this.#instance,
      serverId: this.#deps.serverId,
      meta: parts.meta.merged,
      https: this.#deps.isHttps?.() ?? false,
      fingerprint: parts.fingerprints.merged,
      conditions: this.#deps.conditions.list,
      volumes: parts.volumes,
      plugins: parts.csi.plugins.infos,
      drivers: parts.fingerprints.drivers,
    });
  }

  #nodeChanged(how: Parameters<Registration['nodeChanged']>[0] = {}): void {
    const parts = this.#parts;
    if (!parts) return;
    this.#node = this.#buildNode(parts);
    parts.registration.nodeChanged(how);
  }

  /** The servers learn at once that the node can't take allocations, or can again. Other changes are batched. */
  #conditionsChanged(): void {
    const isFailing = this.#deps.conditions.list.some(({ kind }) => kind === 'failure');
    this.#nodeChanged({ isAwaited: isFailing !== hasCondition(this.node, 'failure') });
  }

  async #stopAllocs(parts: Parts): Promise<void> {
    if (this.#options.destroyAllocsOnStop) {
      await parts.allocs.destroyAll();
      await removeKeptTasks(this.#kept);
    } else if (this.#endsTasks) await parts.allocs.endAll();
    else await parts.allocs.detach();
  }
}

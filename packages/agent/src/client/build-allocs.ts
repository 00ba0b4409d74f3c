// SPDX-License-Identifier: MPL-2.0
// Wires the allocation and task runners to the client's features.

import type { Node } from '@serai/api';
import { KeyedSemaphore } from '#base';
import { restartsPublishedGroup } from '#ingress';
import { countAcceptedConnections, type Guests } from '#network';
import type { RpcCaller } from '#rpc';
import type { ClientVaultConfig } from '#vault';
import { allocHooks } from './alloc-runner/hooks/list.ts';
import { Allocs, type AllocsDependencies } from './allocs/allocs.ts';
import { exitWatcher } from './allocs/predecessors.ts';
import { maxChecksAtOnce, maxChecksPerNamespace } from './checks/check-runner.ts';
import type { ConsulDependency } from './consul/build-consul.ts';
import type { HostReader } from './host/host-reader.ts';
import type { CredentialNotices } from './identity/credential-notices.ts';
import { IdentitySigner } from './identity/identity-signer.ts';
import type { TaskApi } from './identity/task-api.ts';
import type { NodeImages } from './images/node-images.ts';
import { awaitIngressDrain } from './ingress/drain.ts';
import type { NodeMesh } from './mesh/node-mesh.ts';
import type { ClientNetworks } from './networks/build-networks.ts';
import { fetchNodeAddresses } from './networks/incoming-feed.ts';
import type { Registration } from './node/registration.ts';
import type { ClientDependencies, ClientOptions } from './options.ts';
import type { SecretPlugins } from './secrets/secret-plugins.ts';
import { awaitCallerDrain } from './services/caller-drain.ts';
import type { RegistrationSync } from './services/registration-sync.ts';
import type { DrainCallers } from './services/withdrawal.ts';
import { AllocStore } from './store/alloc-store.ts';
import { SetupsInMemory } from './store/setups-in-memory.ts';
import { diskReader } from './task/disk-reader.ts';
import { openSecrets } from './task/secrets-mounts.ts';
import { SharedMemorySecrets } from './task/shared-memory-secrets.ts';
import { noEvaluator } from './task/template-settings.ts';
import { taskHooks } from './task-runner/hooks/list.ts';
import { catalogSource } from './templates/catalog/catalog-source.ts';
import { identityToken } from './templates/identity-token.ts';
import { NomadSource } from './templates/nomad-source.ts';
import type { SourceFactory, TaskSources } from './templates/task-sources.ts';
import { buildVaults } from './vault/build-vaults.ts';
import type { CsiVolumes } from './volumes/open-csi.ts';
import type { VolumeGate } from './volumes/volume-gate.ts';

/** The components of a client that its allocations use. */
export interface AllocsParts
  extends Pick<AllocsDependencies, 'node' | 'driverAllowed' | 'reap' | 'releaseLogs' | 'sync'> {
  readonly taskStateDir: string;
  readonly host: HostReader;
  readonly registration: Registration;
  readonly services: RegistrationSync;
  readonly csi: CsiVolumes;
  readonly volumeGate: VolumeGate;
  /** Resolves once the servers' list of this node's allocations has been applied. */
  readonly untilListed: (signal: AbortSignal) => Promise<void>;
  readonly networks: ClientNetworks['networks'];
  readonly incoming: ClientNetworks['incoming'];
  readonly guests: Guests | undefined;
  readonly outbound: ClientNetworks['outbound'];
  readonly mesh: NodeMesh;
  readonly images: NodeImages;
  readonly taskApi: TaskApi | undefined;
  readonly secretPlugins: SecretPlugins | undefined;
  readonly vaults: ClientVaultConfig;
  readonly notices: CredentialNotices;
  /** Aborted when the client stops. */
  readonly stopping: AbortSignal;
}

/** Builds a client's allocation manager, with the hooks of its allocations and tasks. */
export function buildAllocs(
  options: ClientOptions,
  deps: ClientDependencies & ConsulDependency,
  parts: AllocsParts,
): Allocs {
  const { region, allocDir, maxKillTimeoutMs, composeKillTimeoutMs, stateDir, catalog } = options;
  const { node, registration, csi, mesh, stopping, taskStateDir } = parts;
  const secretId = (): string => node().SecretID;
  const identities = new IdentitySigner({ region, secretId }, deps);
  const log = deps.log.child('alloc_runner');
  const vault = buildVaults(options, deps, { known: parts.vaults, identities, stopping });
  parts.notices.onRecheck(() => vault.vaults.verifyAll());
  const hooks = taskHooks({
    ...deps,
    ...parts,
    identities,
    nodeSecret: secretId,
    options: options.options,
    artifacts: deps.artifacts,
    nodeAddresses: (signal) => fetchNodeAddresses(deps.rpc, { region, node: node(), signal }),
    devices: deps.devices,
    templates: options.templates,
    sources: { vault: vault.source, ...clusterSources(options, deps, { identities, node, mesh }) },
    rollsRestarts: (job, group) => {
      const { rollsRestarts, ingressSettings: settings } = registration;
      return rollsRestarts && settings !== undefined && restartsPublishedGroup(job, group, settings);
    },
    waitsForVault: async (context) => (await vault.vaults.find(context)?.blocksStart()) ?? false,
    evaluator: deps.templateEvaluator ?? noEvaluator,
    vaults: vault.vaults,
  });
  const { clock, random, metrics, drivers } = deps;
  // Without a supervisor, tasks are not processes on this machine.
  const setups =
    deps.supervisor && new SetupsInMemory(new SharedMemorySecrets({ allocDir: stateDir }, { log }));
  return new Allocs(
    { region, allocDir, stateDir, maxKillTimeoutMs, composeKillTimeoutMs, taskStateDir },
    {
      ...parts,
      clock,
      random,
      metrics,
      log,
      drivers,
      hooks,
      allocHooks: allocHooks({ ...parts, region, drivers }),
      // The servers may have given an allocation up while the machine was off, and restored its volume elsewhere.
      confirmed: (signal) => registration.untilRegistered(signal).then(() => parts.untilListed(signal)),
      isHeldElsewhere: () => registration.isRefused,
      store: new AllocStore({ stateDir }, { log, setups }),
      secrets: openSecrets(allocDir, { ...deps, mounter: csi.mounter, log }),
      awaitExit: exitWatcher({ region, secretId }, { ...deps, log }),
      readDisk: diskReader({ region, secretId }, deps),
      services: {
        sync: parts.services,
        slots: new KeyedSemaphore({ total: maxChecksAtOnce, perKey: maxChecksPerNamespace }),
        catalog,
        consul: deps.consul?.services,
        egressOf: (allocId) => parts.outbound?.egress.of(allocId),
        drain: callerDrain(options, deps, parts),
      },
    },
  );
}

/** Returns the function that drains a stopping task from the ingress, its names and the mesh. */
function callerDrain(
  { region }: ClientOptions,
  deps: ClientDependencies,
  { node, registration, networks }: AllocsParts,
): DrainCallers {
  return async (services, signal, alloc) => {
    const caller = { region, secretId: node().SecretID, signal };
    const readsTraefikTags = registration.ingressSettings?.TraefikTags === true;
    const countConnections = async (withLoopback: boolean): Promise<number> => {
      const path = [...(networks?.records() ?? [])].find(({ allocId }) => allocId === alloc.ID)?.namespace
        ?.path;
      return path && deps.networkHost
        ? await countAcceptedConnections(deps.networkHost.run, { path, withLoopback })
        : 0;
    };
    await Promise.all([
      awaitIngressDrain(services, { ...caller, readsTraefikTags }, deps),
      awaitCallerDrain({ ...caller, alloc, services }, { ...deps, countConnections }),
    ]);
  };
}

/**
 * Creates the sources from which task templates read data held by the cluster's own servers: Nomad variables, Nomad
 * services and the Consul-compatible catalog.
 */
function clusterSources(
  options: ClientOptions,
  dependencies: ClientDependencies & ConsulDependency,
  of: { readonly identities: IdentitySigner; readonly node: () => Node; readonly mesh: NodeMesh },
): TaskSources {
  const { blockQueryWaitMs } = options.templates;
  return {
    nomad: nomadSource({ rpc: dependencies.rpc, identities: of.identities, blockQueryWaitMs }),
    ...catalogSource(options, dependencies, { ...of, node: () => of.node().Name }),
  };
}

/** Each task's queries use its own workload identity, even if that is not exposed to the task. */
const nomadSource =
  (deps: {
    readonly rpc: RpcCaller;
    readonly identities: IdentitySigner;
    readonly blockQueryWaitMs: number;
  }): SourceFactory =>
  ({ alloc, task }) => {
    const { rpc, identities, blockQueryWaitMs } = deps;
    return new NomadSource(
      { namespace: alloc.Namespace, job: alloc.JobID, blockQueryWaitMs },
      { rpc, token: identityToken(identities, { alloc, taskName: task.Name }) },
    );
  };

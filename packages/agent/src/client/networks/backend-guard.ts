// SPDX-License-Identifier: MPL-2.0
// Closes the backend ports of ingress routes with a guard, such as a login, to all but the cluster's nodes.

import {
  type AllocatedPortMapping,
  type Allocation,
  Ingress_GetNodeAddresses,
  IngressSettings,
  type Job,
  make,
  type Node,
  type Port,
  type TaskGroup,
} from '@serai/api';
import { AppError, backoffMs, type Clock, type Logger, TaskSet } from '#base';
import { isGuardedIngressPolicy, publishedServices } from '#ingress';
import { usesClusterNetwork } from '#model';
import type { AllocNetworks, NodeAddressFeed } from '#network';
import type { RpcCaller } from '#rpc';

/** Maximum wait in milliseconds of a client's blocking query for the nodes' addresses. */
const maxAddressesWaitMs = 300_000;
const retryBackoff = { minMs: 200, maxMs: 3_000 };

/** Returns an allocation's dynamic ports that are behind a route with a guard, whichever tags define it. */
function guardedPorts(
  { AllocatedResources: resources }: Allocation,
  { job, group }: { readonly job: Job; readonly group: TaskGroup },
  settings: IngressSettings,
): number[] {
  const labels = publishedServices(job, settings)
    // A mesh service's backend is its sidecar, which authenticates the ingress.
    .filter((each) => each.group.Name === group.Name && !each.service.Connect?.SidecarService)
    .filter(({ regular, canary }) =>
      [...regular, ...canary].some(({ policy }) => isGuardedIngressPolicy(policy)),
    )
    .map(({ service }) => service.PortLabel);
  const ofGroup = (group.Networks ?? []).flatMap(({ DynamicPorts }) => DynamicPorts ?? []);
  if (usesClusterNetwork(group)) return publishedBackends(resources?.Shared.Ports ?? [], ofGroup, labels);
  const ofTasks = Object.values(resources?.Tasks ?? {}).flatMap(({ Networks }) => Networks ?? []);
  return [
    ...(resources?.Shared.Ports ?? []).filter(({ Label }) => ofGroup.some((port) => port.Label === Label)),
    ...ofTasks.flatMap(({ DynamicPorts }) => DynamicPorts ?? []),
  ].flatMap(({ Label, Value }) => (labels.includes(Label) ? Value : []));
}

/** Returns the dynamic ports of a cluster-mode group that are published and lead to a backend, given by label or number. */
function publishedBackends(
  allocated: readonly AllocatedPortMapping[],
  dynamic: readonly Port[],
  backends: readonly string[],
): number[] {
  const target = ({ To, Value }: AllocatedPortMapping): number => (To > 0 ? To : Value);
  const targets = backends.map((backend) => {
    const port = allocated.find(({ Label }) => Label === backend);
    return port ? target(port) : Number(backend);
  });
  const published = dynamic
    .filter(({ Protocol }) => Protocol && Protocol !== 'udp')
    .map(({ Label }) => Label);
  return allocated
    .filter((port) => published.includes(port.Label) && targets.includes(target(port)))
    .map(({ Value }) => Value);
}

/** Where a client learns the ingress settings that decide which routes exist. */
export interface IngressSettingsSource {
  /** Undefined until a server has responded. */
  readonly ingressSettings: IngressSettings | undefined;
  onIngressSettings(listener: () => Promise<void>): void;
}

interface GuardedAlloc {
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
}

type Firewall = Pick<AllocNetworks['firewall'], 'guard'>;

/** Keeps the guarded ports of a node's allocations in step with their jobs and with the ingress settings. */
export class BackendGuards {
  readonly #firewall: Firewall;
  readonly #source: IngressSettingsSource;
  readonly #allocs = new Map<string, GuardedAlloc>();

  constructor(firewall: Firewall, source: IngressSettingsSource) {
    this.#firewall = firewall;
    this.#source = source;
    source.onIngressSettings(async () => {
      await Promise.all(Array.from(this.#allocs.values(), (each) => this.apply(each, { isRestored: true })));
    });
  }

  /** Closes the ports of an allocation's guarded routes, and opens its others. */
  async apply({ alloc, job, group }: GuardedAlloc, how: { readonly isRestored: boolean }): Promise<void> {
    this.#allocs.set(alloc.ID, { alloc, job, group });
    const known = this.#source.ingressSettings;
    // Until the settings are known, a running allocation keeps its stored guards, and a new one gets all that it may need.
    if (!known && how.isRestored) return;
    const settings = known ?? make(IngressSettings, { TraefikTags: true });
    await this.#firewall.guard(alloc.ID, guardedPorts(alloc, { job, group }, settings), how);
  }

  /** Stops following an allocation that has ended. */
  forget(allocId: string): void {
    this.#allocs.delete(allocId);
  }
}

/** Asks the servers once for the addresses that may reach guarded ports. @throws AppError `unavailable` */
export async function fetchNodeAddresses(
  rpc: RpcCaller,
  { region, node, signal }: { readonly region: string; readonly node: Node; readonly signal: AbortSignal },
): Promise<readonly string[]> {
  const args = make(Ingress_GetNodeAddresses.request, {
    Region: region,
    NodeID: node.ID,
    AuthToken: node.SecretID,
  });
  try {
    return (await rpc.call(Ingress_GetNodeAddresses, args, { signal })).Addresses ?? [];
  } catch (error) {
    signal.throwIfAborted();
    throw new AppError(
      'unavailable',
      `failed to get the addresses of the nodes from the servers: ${AppError.from(error).message}`,
    );
  }
}

/** What a client needs to ask the servers for the nodes' addresses. */
interface NodeAddressesDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => Node;
  readonly registered: (signal: AbortSignal) => Promise<void>;
}

/** Follows the addresses of the cluster's nodes while this one has guarded ports. */
export class NodeAddresses implements NodeAddressFeed {
  readonly #region: string;
  readonly #deps: NodeAddressesDependencies;
  readonly #work: TaskSet;
  #first: Promise<void> | undefined;

  constructor(region: string, dependencies: NodeAddressesDependencies) {
    this.#region = region;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  follow(reader: Parameters<NodeAddressFeed['follow']>[0]): Promise<void> {
    this.#first ??= new Promise((onAttempt) => {
      this.#work.run('node addresses', (signal) =>
        this.#follow(reader, onAttempt, signal).finally(onAttempt),
      );
    });
    return this.#first;
  }

  stop(): Promise<void> {
    return this.#work.stop();
  }

  async #follow(
    { isNeeded, apply }: Parameters<NodeAddressFeed['follow']>[0],
    onAttempt: () => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { rpc, clock, log, node, registered } = this.#deps;
    await registered(signal);
    for (let Digest = '', failures = 0; isNeeded(); ) {
      try {
        const args = make(Ingress_GetNodeAddresses.request, {
          Region: this.#region,
          NodeID: node().ID,
          AuthToken: node().SecretID,
          Digest,
          MaxQueryTime: maxAddressesWaitMs * 1e6,
        });
        const reply = await rpc.call(Ingress_GetNodeAddresses, args, {
          signal,
          timeoutMs: 2 * maxAddressesWaitMs,
        });
        if (reply.Digest !== Digest) await apply(reply.Addresses ?? []);
        [Digest, failures] = [reply.Digest, 0];
        onAttempt();
      } catch (error) {
        if (signal.aborted) throw error;
        onAttempt();
        log.debug('failed to get the addresses of the nodes', { error });
        await clock.sleep(backoffMs(retryBackoff, failures++), signal);
      }
    }
    this.#first = undefined;
  }
}

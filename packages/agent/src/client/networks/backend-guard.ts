// SPDX-License-Identifier: MPL-2.0
// Tells the firewall which ports of an allocation are closed by default: its dynamic ports, and the backends of ingress
// routes with a guard, such as a login.

import {
  type AllocatedPortMapping,
  type Allocation,
  IngressSettings,
  type Job,
  make,
  type Port,
  type TaskGroup,
} from '@serai/api';
import { isGuardedIngressPolicy, publishedServices } from '#ingress';
import { reachablePortsOf, usesClusterNetwork } from '#model';
import type { AllocNetworks } from '#network';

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

type Firewall = Pick<AllocNetworks['firewall'], 'guard' | 'applyGuards'>;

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
      await firewall.applyGuards();
    });
  }

  /** Records an allocation's guarded ports in the firewall, which closes them when it next applies its rules. */
  async apply({ alloc, job, group }: GuardedAlloc, how: { readonly isRestored: boolean }): Promise<void> {
    this.#allocs.set(alloc.ID, { alloc, job, group });
    const known = this.#source.ingressSettings;
    // Until the settings are known, a running allocation keeps its stored guards, and a new one gets all that it may need.
    const settings = known ?? (how.isRestored ? undefined : make(IngressSettings, { TraefikTags: true }));
    await this.#firewall.guard(alloc.ID, {
      backends: settings && guardedPorts(alloc, { job, group }, settings),
      dynamic: reachablePortsOf(alloc).flatMap(({ port, isStatic }) => (isStatic ? [] : port)),
    });
  }

  /** Stops following an allocation that has ended. */
  forget(allocId: string): void {
    this.#allocs.delete(allocId);
  }
}

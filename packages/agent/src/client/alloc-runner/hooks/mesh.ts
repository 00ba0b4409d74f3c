// SPDX-License-Identifier: MPL-2.0
// Has the node's mesh proxy serve a group's sidecars from before its first task starts until after the last one stops.

import { AppError } from '#base';
import { meshVirtualNetwork, planSidecars } from '#mesh';
import type { AllocNetworks } from '#network';
import type { NodeMesh } from '../../mesh/node-mesh.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { AllocHook } from '../alloc-hook.ts';

/** Timeout in milliseconds for an allocation's sidecars to be ready again after a reboot. Then its tasks start anyway. */
const restoreTimeoutMs = 10_000;

/** The mesh proxy and the networks used by the allocation hook that starts a group's sidecars. */
export interface MeshHookDependencies {
  /** Undefined if this client can't run the service mesh. */
  readonly mesh?: NodeMesh | undefined;
  readonly networks: AllocNetworks | undefined;
}

/** Allocation hook for a group's `sidecar_service` blocks. It must follow the network hook. */
export const meshHook = ({ mesh, networks }: MeshHookDependencies): AllocHook => ({
  name: 'mesh',
  async prerun({ alloc, group, services, restored, signal, emit, clock, log }) {
    // A migrated allocation keeps its own proxy task until its job is submitted again.
    if (group.Tasks?.some(({ Kind }) => Kind.startsWith('connect-proxy:'))) {
      if (restored) return {};
      throw new AppError(
        'unsupported',
        "the job still has Nomad's Envoy sidecar task: submit it again to use the built-in service mesh",
      );
    }
    if (!group.Services?.some(({ Connect }) => Connect?.SidecarService)) return {};
    const network = networks?.find(alloc.ID);
    const sidecars = planSidecars(alloc, { ...group, Services: services() }, network?.status?.Address);
    const netns = network?.namespace?.path;
    if (!mesh || netns === undefined)
      throw new AppError(
        'unsupported',
        "this client can't run the service mesh: it needs the built-in catalog and bridge networking",
      );
    const isNew = !mesh.serves(alloc.ID, { netns, sidecars });
    for (const { transparent } of sidecars) {
      if (!transparent || !isNew) continue;
      const { listen, excludedUids, openPorts } = transparent;
      await networks?.intercept(netns, {
        network: meshVirtualNetwork,
        proxyPort: listen.port,
        excludedUids,
        openPorts,
      });
    }
    const redirects = sidecars
      .flatMap(({ upstreams }) => upstreams)
      .flatMap(({ listen: { address, port }, redirectedPort: from }) =>
        from ? [{ address, from, to: port }] : [],
      );
    if (isNew && redirects.length > 0) await networks?.redirect(netns, redirects);
    if (isNew) mesh.add(alloc.ID, { netns, sidecars });
    const ready = (until: AbortSignal): Promise<void> =>
      mesh.untilReady(alloc.ID, until, (reason) => emit(taskEvents.waitingForMesh(reason)));
    if (!restored) await ready(signal);
    if (!restored || !isNew) return {};
    // Tasks that ran before must be reattached or restarted whatever the state of the servers or the proxy.
    const late = new AbortController();
    const timer = clock.after(restoreTimeoutMs, () => late.abort());
    await ready(AbortSignal.any([signal, late.signal])).catch((error: unknown) =>
      log.warn('restoring an allocation whose sidecars are not ready', { error }),
    );
    timer.cancel();
    return {};
  },
  async postrun({ alloc }) {
    mesh?.remove((allocId) => allocId === alloc.ID);
  },
});

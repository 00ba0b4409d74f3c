// SPDX-License-Identifier: MPL-2.0
// Releases the host ports of former ingress backends. An ingress node that is cut off keeps its routes, so the scheduler
// gives such a port to no other namespace until every ingress node has confirmed routes without it.

import type { IngressBackend } from '@serai/api';
import { AppError } from '#base';
import { allIngressBackends } from '#ingress';
import { isTerminal } from '#model';
import { holdAllocPort, type IngressPortRow, ingressPortKey, type StateReader } from '#state';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { lostCandidates } from '../services/backends.ts';
import { ingressCanaries } from './canaries.ts';
import type { IngressContext } from './context.ts';
import { ingressRoutes } from './routes.ts';

/**
 * Maximum number of ports of former ingress backends that are held for one namespace on one address. Beyond it, the
 * newest are released, since an ingress node that is cut off is least likely to know them.
 */
const maxHeldPortsPerNamespace = 500;
/** Interval in milliseconds at which the leader checks whether held ports can be released. */
const releaseIntervalMs = 2_000;
/** Maximum wait in milliseconds for a change while no port is waiting to be released. */
const idleMs = 600_000;

/** Releases the held ports of former ingress backends for as long as this server leads. */
export async function releaseIngressPorts(context: IngressContext, signal: AbortSignal): Promise<void> {
  const { store, writes, clock, log } = context;
  // Each registration replaces its port's row, which restarts the wait. So does a new leader.
  const unusedSince = new WeakMap<IngressPortRow, number>();
  for (; ; await clock.sleep(releaseIntervalMs, signal)) {
    const state = store.snapshot();
    const backends = backendsByPort(state);
    const unheld = [...backends].flatMap(([key, backend]) =>
      state.get('ingressPorts', key) ? [] : [backend],
    );
    const unused = unusedPorts(state).filter((row) => !backends.has(ingressPortKey(row)));
    for (const key of backends.keys()) {
      const row = state.get('ingressPorts', key);
      if (row) unusedSince.delete(row);
    }
    for (const row of unused) if (!unusedSince.has(row)) unusedSince.set(row, state.index);
    const confirmed = confirmedIndex(context, state);
    const free = [
      ...Map.groupBy(unused, ({ Address, Namespace }) => `${Address} ${Namespace}`).values(),
    ].flatMap((rows) =>
      rows.filter((row, i) => i >= maxHeldPortsPerNamespace || (unusedSince.get(row) ?? 0) <= confirmed),
    );
    if (free.length > 0 || unheld.length > 0)
      await writes
        .write('release ingress ports', (tx) => {
          for (const backend of unheld) {
            const alloc = tx.alloc(backend.AllocID);
            if (alloc) holdAllocPort(tx, backend, alloc);
          }
          for (const row of free)
            if (tx.get('ingressPorts', ingressPortKey(row))?.ModifyIndex === row.ModifyIndex)
              tx.delete('ingressPorts', ingressPortKey(row));
        })
        .catch((error: unknown) => {
          if (!signal.aborted)
            log.warn('failed to release ingress ports', { error: AppError.from(error).message });
        });
    if (unused.length > 0) continue;
    await store.blockingQuery({
      minIndex: state.index,
      maxWaitMs: idleMs,
      signal,
      run: (snapshot, watch) => {
        ingressRoutes(snapshot, watch);
        for (const { service } of ingressCanaries(snapshot, watch))
          watch.index('services', 'alloc', service.AllocID);
        return { index: snapshot.index, value: undefined };
      },
    });
  }
}

/**
 * Returns the backends of all routes that need a held port, by its key. An authentication server has no tags, and a service
 * may have registered before its Traefik tags counted, so their registrations did not hold one.
 */
function backendsByPort(state: StateReader): Map<string, IngressBackend> {
  const backends = new Map<string, IngressBackend>();
  for (const backend of ingressRoutes(state).flatMap(allIngressBackends)) {
    const { AllocID, Address, Port, Mesh, Problem } = backend;
    const alloc = state.alloc(AllocID);
    if (alloc && !isTerminal(alloc) && !Mesh && Problem === '' && !state.get('networkAddresses', Address))
      backends.set(ingressPortKey({ Address, Port, Namespace: alloc.Namespace }), backend);
  }
  return backends;
}

/** Returns the held ports that no published instance, canary or last resort has, oldest first. */
function unusedPorts(state: StateReader): IngressPortRow[] {
  const used = new Set(state.byIndex('services', 'ingress', 'yes').map(ingressPortKey));
  for (const { service } of ingressCanaries(state)) used.add(ingressPortKey(service));
  for (const { service } of lostCandidates(state)) used.add(ingressPortKey(service));
  return [...state.list('ingressPorts')]
    .filter((row) => !used.has(ingressPortKey(row)))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
}

/** Returns the state index that the routes of all ingress nodes have reached, including nodes that are down. */
function confirmedIndex({ ingressNodes }: IngressContext, state: StateReader): number {
  const indexes = state
    .byIndex('nodes', 'ingress', 'yes')
    // A running agent stops its proxy when the settings exclude it.
    .filter((node) => node.Status !== 'ready' || !ingressNodeDenial(state, node))
    .map(({ ID }) => ingressNodes.get(ID)?.routesIndex ?? 0);
  return Math.min(state.index, ...indexes);
}

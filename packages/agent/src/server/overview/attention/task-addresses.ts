// SPDX-License-Identifier: MPL-2.0
// Attention issues for services whose addresses other nodes can't reach.

import type { IngressRoute } from '@serai/api';
import type { StateReader } from '#state';
import { activeIngressNodes } from '../../ingress/nodes.ts';
import { hostPortServices, type TaskAddressProbes } from '../../machines/task-addresses.ts';
import type { Issue } from './issue.ts';

/** Maximum number of services, addresses or nodes that an issue names. The rest are counted. */
const maxNamed = 5;

function some(names: readonly string[]): string {
  const all = [...new Set(names)].sort();
  return (
    all.slice(0, maxNamed).join(', ') + (all.length > maxNamed ? ` and ${all.length - maxNamed} more` : '')
  );
}

/** Returns one issue for each job that has services at an address which has failed two probes in a row. */
export function taskAddressIssues(
  state: StateReader,
  probes: TaskAddressProbes,
  routes: readonly Pick<IngressRoute, 'Namespace' | 'JobID' | 'Service'>[],
): Issue[] {
  const isReady = (id: string): boolean => state.node(id)?.Status === 'ready';
  const cutOff = [...probes].flatMap(([id, { missedBy, sinceMs, atMs }]) => {
    const from = missedBy.filter(isReady);
    const node = from.length > 0 && atMs > sinceMs && isReady(id) && state.node(id);
    return node ? hostPortServices(state, node).map((service) => ({ ...service, from, sinceMs })) : [];
  });

  return [...Map.groupBy(cutOff, ({ Namespace, JobID }) => `${Namespace} ${JobID}`).values()].flatMap(
    (all) => {
      if (!all[0]) return [];
      const { Namespace: namespace, JobID: id, sinceMs } = all[0];
      const from = all.flatMap((each) => each.from);
      const published = routes.filter(({ Namespace, JobID }) => Namespace === namespace && JobID === id);
      const failsVisitors = all
        .filter(({ ServiceName }) => published.some(({ Service }) => Service === ServiceName))
        .some((each) => activeIngressNodes(state).some(({ ID }) => each.from.includes(ID)));
      return {
        kind: 'service-address-unreachable',
        object: 'job',
        namespace,
        id,
        name: id,
        severity: failsVisitors ? 'high' : 'low',
        what: `Some ${failsVisitors ? 'ingress nodes' : 'nodes'} cannot reach service ${some(all.map((each) => each.ServiceName))}`,
        why: `${some(all.map((each) => each.Address))} does not respond to node ${some(from.map((each) => each.slice(0, 8)))}: they share no network, or a firewall is in between`,
        next: 'use cluster mode, which works across networks: network { mode = "cluster" } in the group and its callers. Or connect the networks, and allow the task ports',
        command: 'serai node status',
        sinceMs,
      } satisfies Issue;
    },
  );
}

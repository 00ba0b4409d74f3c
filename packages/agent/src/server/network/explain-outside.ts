// SPDX-License-Identifier: MPL-2.0
// Judges an allocation's connection to something outside the cluster network, as its node's rules do. Pure.

import { isIP } from 'node:net';
import type { Allocation } from '@serai/api';
import { joinHostPort } from '#base';
import {
  allowEgressCommand,
  allowsEgress,
  describePlace,
  egressFor,
  egressRules,
  findTaskGroup,
  localEgressAttributes,
  networkHas,
  placeOf,
  placesOf,
  whyUnenforced,
} from '#model';
import type { StateReader } from '#state';
import { egressView, type ServerFacts, subjectOf } from './egress-view.ts';
import { addressesOf } from './node-addresses.ts';

/** An address or name outside the cluster network's range. */
export interface OutsideTarget {
  readonly host: string;
  readonly port: number | undefined;
  readonly isUdp?: boolean;
}

type Verdict = readonly [isAllowed: boolean, reason: string];

/** Returns whether an allocation's node lets it connect to a target outside the cluster network, and why. */
export function judgeOutside(
  state: StateReader,
  alloc: Allocation,
  target: OutsideTarget & { readonly servers: ServerFacts },
): Verdict {
  const { host } = target;
  const network = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Networks?.[0];
  const isLoopback = ['localhost', '::1'].includes(host) || networkHas('127.0.0.0/8', host);
  if (isLoopback && (network?.Mode || 'host') !== 'host')
    return [true, `${host} is the allocation's own loopback, not its node's`];
  if (isIP(host) === 6 && network?.Mode === 'cluster')
    return [false, `${host} is an IPv6 address: tasks in cluster mode connect over IPv4`];
  if (network?.Internal)
    return [false, `${host} is outside the cluster network, and the group has internal = true`];
  if (isIP(host) === 0 && !isLoopback)
    return [true, `${host} is outside the cluster network, so the outbound rules for its address decide`];
  const verdict = judgeAddress(state, alloc, { ...target, host: host === 'localhost' ? '127.0.0.1' : host });
  return isLoopback && !verdict[0]
    ? [false, `unless a task of its namespace listens there: ${verdict[1]}`]
    : verdict;
}

/** Returns whether the outbound rules let an allocation connect to an IP address and port, and the reason. */
function judgeAddress(
  state: StateReader,
  alloc: Allocation,
  { host: address, port, isUdp, servers }: OutsideTarget & { readonly servers: ServerFacts },
): Verdict {
  const { Namespace, NodeID } = alloc;
  const view = egressView(state, NodeID, servers);
  const policy = view.Policies?.find((each) => each.Namespace === Namespace);
  const subject = subjectOf(alloc);
  const egress = policy && egressFor(policy.Egress, subject, view.IsEnforced);
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!egress || !group) return [true, 'no outbound rules apply to this job'];
  const node = state.node(NodeID);
  const gap = whyUnenforced(node, group, subject.isConfined);
  if (gap) return [true, `the outbound rules are not enforced for this allocation: ${gap}`];

  const name = port ? joinHostPort(address, port) : address;
  const isTarget = (each: { readonly Address: string; readonly Port: number }): boolean =>
    each.Address === address && each.Port === port;
  if (policy.OwnPorts?.some((each) => isTarget(each) && each.Protocol === (isUdp ? 'udp' : 'tcp')))
    return [true, `${name} belongs to an allocation of namespace "${Namespace}"`];
  if (!isUdp && view.Ingresses?.some(isTarget)) return [true, `${name} is the ingress`];
  const reported = (key: keyof typeof localEgressAttributes): string[] =>
    node?.Attributes?.[localEgressAttributes[key]]?.split(',') ?? [];
  const gateway = node?.Attributes?.['driver.docker.bridge_ip'];
  const own = [...(node ? addressesOf(node) : []), ...reported('addresses'), ...(gateway ? [gateway] : [])];
  const isLocal = networkHas('127.0.0.0/8', address) || own.includes(address);
  if (port === 53 && (isLocal || reported('resolvers').includes(address))) return [true, `${name} is DNS`];
  if (isLocal && reported('localPorts').includes(String(port)))
    return [true, `${name} is its node's catalog or ingress`];

  const { MinDynamicPort: first = 0, MaxDynamicPort: last = 0 } = node?.NodeResources ?? {};
  const rules = egressRules(egress, {
    server: view.ServerPorts ?? [],
    isCluster: subject.isCluster,
    ...(subject.isCluster && { dynamic: { range: [first, last], except: policy.StaticPorts ?? [] } }),
  });
  const target = {
    address,
    port,
    place: placeOf(placesOf([...(view.NodeAddresses ?? []), ...own], reported('tasks')), address),
  };
  const what = `${address} is ${describePlace(target.place)}, and the outbound rules of namespace "${Namespace}"`;
  return allowsEgress(rules, target)
    ? [true, `${what} allow ${name}`]
    : [false, `${what} deny ${name}. An operator can allow it: ${allowEgressCommand(Namespace, target)}`];
}

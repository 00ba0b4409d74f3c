// SPDX-License-Identifier: MPL-2.0
// Finds what an allocation's connection to a name or address should reach, and which rule would stop it. Pure.

import { isIP } from 'node:net';
import type { Allocation, NetworkEndpoint, NetworkExplanation } from '@serai/api';
import { splitHostPort } from '#base';
import { clusterNameKey } from '#consul';
import { clusterNamesOf, findTaskGroup, networkHas, nodeAddressesOf, overlappingNetwork } from '#model';
import { mayConnect, type NetworkCaller, NetworkView, planNames, zonesOf } from '#network';
import { networkSettings, type StateReader } from '#state';
import type { ServerFacts } from './egress-view.ts';
import { endpointOf, entriesOf, isGuest, peerOf, withLinkedNamespaces } from './entries.ts';
import { guestAccess } from './explain-guest.ts';
import { judgeOutside, type OutsideTarget } from './explain-outside.ts';
import { linkBetween } from './status.ts';

/** Maximum number of instances that the explanation of a connection covers. */
const maxExplainedInstances = 20;

/** One line of an explanation. */
export type Step = NonNullable<NetworkExplanation['Steps']>[number];
/** Returns one line of an explanation. */
export const step = (OK: boolean, Text: string): Step => ({ OK, Text });
const shortId = ({ AllocID }: NetworkEndpoint): string => AllocID.slice(0, 8);
const quoted = (names: readonly string[] | null): string =>
  (names ?? []).map((name) => `"${name}"`).join(', ');

/** What an allocation tries to reach, and the namespaces whose objects the caller may see. */
interface Question {
  /** A name or address, with or without a port, and optionally `/udp` or `/tcp`. */
  readonly target: string;
  readonly mayRead: (namespace: string) => boolean;
  readonly servers: ServerFacts;
}

/** What the cluster state says about a connection. */
export interface Expectation {
  readonly target: OutsideTarget & { readonly isUdp: boolean };
  readonly steps: readonly Step[];
  /** Where a connection can be tried. `address` is '' outside the cluster network. */
  readonly destination?: { readonly address: string; readonly instances: readonly NetworkEndpoint[] };
}

/** Returns what the cluster state says about an allocation's connection to a target. */
export function expectConnection(state: StateReader, alloc: Allocation, question: Question): Expectation {
  const written = question.target.replace(/\/(tcp|udp)$/, '');
  const { host = written, port } = splitHostPort(written) ?? {};
  const target = {
    host: host.replace(/\.$/, '').toLowerCase(),
    port,
    isUdp: question.target.endsWith('/udp'),
  };
  const source = endpointOf(state, state.byIndex('networkAddresses', 'alloc', alloc.ID)[0]);
  const judge = (): Step => step(...judgeOutside(state, alloc, { ...question, ...target }));
  if (source) return { target, ...expectFrom(state, source, { ...question, ...target, judge }) };
  const isInside = target.host.endsWith('.consul') || networkHas(networkSettings(state).Range, target.host);
  if (!isInside && isGuest(alloc) && /[.:]|^localhost$/.test(target.host)) {
    const rule = judge();
    // A trial from the host's network has the node's access, so it can't be trusted with a name.
    const hasNetwork = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Networks?.[0]?.Mode === 'bridge';
    const mayTry = rule.OK && (hasNetwork || isIP(target.host) !== 0);
    return { target, steps: [rule], ...(mayTry && { destination: { address: '', instances: [] } }) };
  }
  return { target, ...expectFromGuest(state, alloc, { ...question, ...target }) };
}

/** An allocation in another network mode reaches instances by their addresses, which the catalog's names lead to. */
function expectFromGuest(
  state: StateReader,
  alloc: Allocation,
  { host, mayRead }: Question & OutsideTarget,
): Omit<Expectation, 'target'> {
  const [access, text] = guestAccess(state, alloc);
  const first = step(access !== 'nothing', `allocation ${alloc.ID.slice(0, 8)} ${text}`);
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!first.OK || !group) return { steps: [first] };
  const source = {
    Namespace: alloc.Namespace,
    NodeID: alloc.NodeID,
    Services: clusterNamesOf(group).services,
  };
  const [, name, namespace = alloc.Namespace] =
    /^([^.]+)\.service(?:\.([^.]+)\.ns)?\.consul$/.exec(host) ?? [];
  const rows = name
    ? state
        .byIndex('networkAddresses', 'namespace', namespace)
        .filter(({ Services }) => Services.includes(name))
    : [state.get('networkAddresses', host)];
  const found = rows
    .flatMap((row) => endpointOf(state, row) ?? [])
    .filter((each) => mayRead(each.Namespace) || mayConnect(source, each))
    .slice(0, maxExplainedInstances);
  if (!found[0]) {
    const why = `${host} is not the address or <name>.service.consul of an allocation in the cluster network that this token may read`;
    return { steps: [first, step(false, why)] };
  }
  const destination = { address: found[0].Address, instances: found };
  if (access === 'everything') return { steps: [first], destination };
  const steps = [first, ...found.flatMap((each) => stepsTo(state, source, each))];
  // On the host's network, a trial has the node's access instead of the task's.
  return found.every((each) => mayConnect(source, each)) ? { steps, destination } : { steps };
}

function expectFrom(
  state: StateReader,
  source: NetworkEndpoint,
  { host, mayRead, judge }: Question & OutsideTarget & { readonly judge: () => Step },
): Omit<Expectation, 'target'> {
  const view = new NetworkView();
  for (const topic of withLinkedNamespaces(state, new Set([source.Namespace])))
    view.put(entriesOf(state, topic));
  const { zones, services } = planNames(view, [source]);
  const key = clusterNameKey(host, ['consul']);
  const names = new Map(
    zonesOf(source)
      .toReversed()
      .flatMap((zone) => [...(zones.get(zone) ?? [])]),
  );
  const address = isIP(host) === 0 ? names.get(key) : host;
  const first = step(
    true,
    `${shortId(source)} has the address ${source.Address} in namespace "${source.Namespace}", network ${quoted(source.Networks)}`,
  );
  const outside = (): Omit<Expectation, 'target'> => {
    const rule = judge();
    return { steps: [first, rule], ...(rule.OK && { destination: { address: '', instances: [] } }) };
  };
  if (address === undefined) {
    const why = missingInstance(names, key) ?? whyUnknown(state, source, { key, mayRead });
    // The node passes other names on to its own resolvers.
    if (why === undefined && /\.|^localhost$/.test(host) && !host.endsWith('.consul')) return outside();
    const reason = why ?? 'no running group in cluster mode has a service or alias of that name';
    return { steps: [first, step(false, `${host} does not resolve: ${reason}`)] };
  }
  if (overlappingNetwork(networkSettings(state).Range, [address]) === undefined) return outside();
  const resolved = address === host ? [] : [step(true, `${host} resolves to ${address}`)];
  const ready = services.get(address);
  if (ready?.length === 0)
    return {
      steps: [
        first,
        ...resolved,
        step(false, `${host} has no ready instance: see its allocations and checks with "serai job status"`),
      ],
    };
  const instances: NetworkEndpoint[] = [];
  const targets = (ready ?? [address]).slice(0, maxExplainedInstances).flatMap((each) => {
    const found = endpointOf(state, state.get('networkAddresses', each));
    if (found && (mayRead(found.Namespace) || mayConnect(source, found))) {
      instances.push(found);
      return stepsTo(state, source, found);
    }
    const isNode = state
      .list('networkMembers')
      .some(({ Blocks }) => Object.values(nodeAddressesOf(Blocks)).includes(each));
    return step(
      false,
      isNode
        ? `${each} is a node's address in the cluster network, which accepts no connections: use its machine's address`
        : `${each} is not the address of an allocation that this token may read`,
    );
  });
  return {
    steps: [first, ...resolved, ...targets],
    ...(instances.length > 0 && { destination: { address, instances } }),
  };
}

function stepsTo(
  state: StateReader,
  source: NetworkCaller & Pick<NetworkEndpoint, 'NodeID'>,
  target: NetworkEndpoint,
): Step[] {
  const who = `${shortId(target)} (${target.Address})`;
  if (!mayConnect(source, target))
    return [
      step(
        false,
        `${who} rejects the connection: ${whyDenied(source, { ...target, name: target.Services?.[0] ?? '*' })}`,
      ),
    ];
  const allowed = step(
    true,
    `${who} accepts the connection: ${source.Namespace === target.Namespace ? 'they share a network' : 'an intention allows it'}`,
  );
  if (source.NodeID === target.NodeID) return [allowed];
  const [from, to] = [source, target].map(({ NodeID }) => peerOf(state, NodeID));
  if (!from || !to) return [allowed, step(false, 'one of the nodes was revoked or removed')];
  const link = linkBetween(state, from, to);
  const text = link
    ? `${link.State}${link.Detail === '' ? '' : ` (${link.Detail})`}`
    : 'not reported as faulty';
  return [
    allowed,
    step(
      !['broken', 'connecting'].includes(link?.State ?? ''),
      `the link from node ${from.Name} to ${to.Name} is ${text}`,
    ),
  ];
}

function whyDenied(
  source: NetworkCaller,
  target: Pick<NetworkEndpoint, 'Namespace' | 'Networks'> & { readonly name: string },
): string {
  if (source.Namespace === target.Namespace)
    return `it is in network ${quoted(target.Networks)}; add a common one to "networks" in the network blocks`;
  const pair = `'${source.Namespace}/${source.Services?.[0] ?? '*'}' '${target.Namespace}/${target.name}'`;
  return `it is in namespace "${target.Namespace}"; allow it with "serai mesh allow ${pair}", and connect to ${target.name}.service.${target.Namespace}.ns.consul`;
}

/** Explains a name such as `web-5`, if `web` resolves. */
function missingInstance(names: ReadonlyMap<string, string>, key: string): string | undefined {
  const parts = (each: string) => /^(.+)-(\d+)(\.service\.[^.]+\.ns)?$/.exec(each) ?? [];
  const [, name, index, suffix = ''] = parts(key);
  if (name === undefined || !names.has(name + suffix)) return undefined;
  const indexes = [...names.keys()]
    .map(parts)
    .flatMap(([, base, own, rest = '']) => (base === name && rest === suffix ? Number(own) : []))
    .sort((a, b) => a - b);
  const present = indexes.slice(0, maxExplainedInstances).map((each) => `${name}-${each}`);
  return `${name} has no instance ${index}${present.length > 0 ? `, only ${present.join(', ')}` : ''}`;
}

function whyUnknown(
  state: StateReader,
  source: NetworkEndpoint,
  { key, mayRead }: Pick<Question, 'mayRead'> & { readonly key: string },
): string | undefined {
  const [, name = key, namespace] = /^(.+)\.service\.([^.]+)\.ns$/.exec(key) ?? [];
  const [other] = [...state.list('networkAddresses')]
    .filter((row) => [...row.Services, ...row.Aliases].includes(name) && mayRead(row.Namespace))
    .filter((row) => (namespace ?? row.Namespace) === row.Namespace && endpointOf(state, row))
    .sort((a, b) => Number(b.Namespace === source.Namespace) - Number(a.Namespace === source.Namespace));
  return other && whyDenied(source, { ...other, name });
}

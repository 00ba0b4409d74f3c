// SPDX-License-Identifier: MPL-2.0
// Explains whether an allocation can connect to a name or address, with the rules that its node applies. Pure.

import type { Allocation, NetworkEndpoint, NetworkExplanation } from '@serai/api';
import { clusterNameKey } from '#consul';
import { mayConnect, NetworkView, planNames, zonesOf } from '#network';
import type { StateReader } from '#state';
import { endpointOf, entriesOf, peerOf, withLinkedNamespaces } from './entries.ts';
import { linkBetween } from './status.ts';

/** Maximum number of instances that the explanation of a connection covers. */
const maxExplainedInstances = 20;

type Step = NonNullable<NetworkExplanation['Steps']>[number];
const step = (OK: boolean, Text: string): Step => ({ OK, Text });
const shortId = ({ AllocID }: NetworkEndpoint): string => AllocID.slice(0, 8);
const quoted = (names: readonly string[] | null): string =>
  (names ?? []).map((name) => `"${name}"`).join(', ');

/** What an allocation tries to reach, and the namespaces whose objects the caller may see. */
interface Question {
  /** A name or address, with or without a port. */
  readonly target: string;
  readonly mayRead: (namespace: string) => boolean;
}

/** Explains whether an allocation can connect to a target in the cluster network. */
export function explainConnection(
  state: StateReader,
  alloc: Allocation,
  question: Question,
): NetworkExplanation {
  const source = endpointOf(state, state.byIndex('networkAddresses', 'alloc', alloc.ID)[0]);
  const Steps = source
    ? stepsFrom(state, source, question)
    : [
        step(
          false,
          `allocation ${alloc.ID.slice(0, 8)} has no address in the cluster network: it must be running, with network { mode = "cluster" }`,
        ),
      ];
  return { Reachable: Steps.every(({ OK }) => OK), Steps };
}

function stepsFrom(state: StateReader, source: NetworkEndpoint, { target, mayRead }: Question): Step[] {
  const host = target.replace(/:\d+$/, '').replace(/\.$/, '').toLowerCase();
  const view = new NetworkView();
  for (const topic of withLinkedNamespaces(state, new Set([source.Namespace])))
    view.put(entriesOf(state, topic));
  const { zones, services } = planNames(view, [source]);
  const key = clusterNameKey(host, ['consul']);
  const address = /^[\d.]+$/.test(host)
    ? host
    : zonesOf(source).flatMap((zone) => zones.get(zone)?.get(key) ?? [])[0];
  const first = step(
    true,
    `${shortId(source)} has the address ${source.Address} in namespace "${source.Namespace}", network ${quoted(source.Networks)}`,
  );
  if (address === undefined)
    return [first, step(false, `${host} does not resolve: ${whyUnknown(state, source, { key, mayRead })}`)];
  const resolved = address === host ? [] : [step(true, `${host} resolves to ${address}`)];
  const ready = services.get(address);
  if (ready?.length === 0)
    return [
      first,
      ...resolved,
      step(false, `${host} has no ready instance: see its allocations and checks with "serai job status"`),
    ];
  const targets = (ready ?? [address]).slice(0, maxExplainedInstances).flatMap((each) => {
    const found = endpointOf(state, state.get('networkAddresses', each));
    if (found && (mayRead(found.Namespace) || mayConnect(source, found)))
      return stepsTo(state, source, found);
    return step(false, `${each} is not the address of an allocation that this token may read`);
  });
  return [first, ...resolved, ...targets];
}

function stepsTo(state: StateReader, source: NetworkEndpoint, target: NetworkEndpoint): Step[] {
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
    step(link?.State !== 'broken', `the link from node ${from.Name} to ${to.Name} is ${text}`),
  ];
}

function whyDenied(
  source: NetworkEndpoint,
  target: Pick<NetworkEndpoint, 'Namespace' | 'Networks'> & { readonly name: string },
): string {
  if (source.Namespace === target.Namespace)
    return `it is in network ${quoted(target.Networks)}; add a common one to "networks" in the network blocks`;
  const pair = `'${source.Namespace}/${source.Services?.[0] ?? '*'}' '${target.Namespace}/${target.name}'`;
  return `it is in namespace "${target.Namespace}"; allow it with "serai consul intention create ${pair}", and connect to ${target.name}.service.${target.Namespace}.ns.consul`;
}

function whyUnknown(
  state: StateReader,
  source: NetworkEndpoint,
  { key, mayRead }: Pick<Question, 'mayRead'> & { readonly key: string },
): string {
  const [, name = key, namespace] = /^(.+)\.service\.([^.]+)\.ns$/.exec(key) ?? [];
  const [other] = [...state.list('networkAddresses')]
    .filter((row) => [...row.Services, ...row.Aliases].includes(name) && mayRead(row.Namespace))
    .filter((row) => (namespace ?? row.Namespace) === row.Namespace && endpointOf(state, row))
    .sort((a, b) => Number(b.Namespace === source.Namespace) - Number(a.Namespace === source.Namespace));
  return other
    ? whyDenied(source, { ...other, name })
    : 'no running group in cluster mode has a service or alias of that name';
}

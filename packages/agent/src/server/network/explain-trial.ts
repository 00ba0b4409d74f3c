// SPDX-License-Identifier: MPL-2.0
// Decides what `serai network explain` may try from an allocation's network, and turns the result into its verdict. Pure.
//
// A reader of the job gets connections only to the ports that the destination's services declare, whose health it can see
// anyway. Any other port, address or name needs alloc-exec, with which the caller could try it from a shell.

import { isIP } from 'node:net';
import type {
  ClientNetwork_Try,
  NetworkEndpoint,
  NetworkExplanation,
  NetworkTrial,
  RequestOf,
} from '@serai/api';
import { joinHostPort } from '#base';
import type { StateReader } from '#state';
import { type Expectation, type Step, step } from './explain.ts';

/** What a node should try. */
export interface TrialPlan {
  readonly request?: Pick<
    RequestOf<typeof ClientNetwork_Try>,
    'Host' | 'Port' | 'Expected' | 'Instances' | 'IsExec'
  >;
  /** Why it makes no connection, or ''. */
  readonly limit: string;
}

const needsExec = "anything but a service's own port needs the alloc-exec capability";

/** Returns the ports that an instance's services have on its own address, those of the service that `host` names first. */
function servicePorts(state: StateReader, { AllocID, Address }: NetworkEndpoint, host: string): number[] {
  const [label = ''] = host.split('.');
  const rank = (name: string): number => [label.replace(/-\d+$/, ''), label].lastIndexOf(name.toLowerCase());
  return [...state.servicesByAlloc(AllocID), ...state.byIndex('ingressLastInstances', 'alloc', AllocID)]
    .filter((each) => each.Address === Address && each.Port > 0)
    .sort((a, b) => rank(b.ServiceName) - rank(a.ServiceName))
    .map(({ Port }) => Port);
}

function isUdpOnly(state: StateReader, { AllocID }: NetworkEndpoint, port: number | undefined): boolean {
  const all = state.alloc(AllocID)?.AllocatedResources?.Shared.Ports ?? [];
  const same = all.filter(({ To, Value }) => (To > 0 ? To : Value) === port);
  return same.length > 0 && same.every(({ Protocol }) => Protocol === 'udp');
}

/** Plans the trial of a connection. */
export function planTrial(
  state: StateReader,
  { target, destination }: Expectation,
  { mayExec }: { readonly mayExec: boolean },
): TrialPlan {
  if (!destination) return { limit: 'there is no permitted destination to connect to' };
  const { address: Expected, instances } = destination;
  const declared = instances.map((each) => servicePorts(state, each, target.host));
  const Port = target.port ?? declared.flat()[0] ?? 0;
  const IsExec = declared.length === 0 || !declared.every((ports) => ports.includes(Port));
  const isUdp = target.isUdp || instances.some((each) => isUdpOnly(state, each, Port));
  const limit =
    (isUdp && 'UDP has no connection to observe') ||
    (Port === 0 && `no port is known; add one, as in ${joinHostPort(target.host, 80)}`) ||
    (IsExec && !mayExec ? needsExec : '');
  const Instances = instances.length > 1 ? instances.map(({ Address }) => Address) : [];
  const request = { Host: target.host, Port, Expected, Instances, IsExec };
  if (limit === '') return { request, limit };
  const isClusterName = isIP(target.host) === 0 && Expected !== '';
  return isClusterName ? { request: { ...request, Port: 0, IsExec: false }, limit } : { limit };
}

const failures = new Map([
  [
    'ECONNREFUSED',
    'was refused: a rule rejects it, or nothing listens there on 0.0.0.0 (for a UDP service, or to check only the rules, append /udp)',
  ],
  ['ETIMEDOUT', 'got no response: see "serai network status" and "serai attention"'],
]);

/** Returns the explanation. What the node observed overrules what the cluster state suggests. */
export function explainTrial(
  { target, steps, destination }: Expectation,
  plan: TrialPlan,
  trial: NetworkTrial,
): NetworkExplanation {
  const { host } = target;
  const from = `task "${trial.Task}"`;
  const own = steps.slice(0, 1);
  if (trial.LookupError !== '') {
    const hint =
      trial.UsesHostResolver && destination?.address
        ? ": its driver uses the node's resolver, so connect by address, or use exec or docker"
        : '';
    const failed = step(false, `${host} does not resolve in ${from} (${trial.LookupError})${hint}`);
    return { Reachable: false, Observed: true, Steps: [...own, failed] };
  }
  const connections = (trial.Connections ?? []).map(({ Address, Error: code }) => {
    const result = code === '' ? 'succeeded' : (failures.get(code) ?? `failed with ${code}`);
    return step(
      code === '',
      `a TCP connection from ${from} to ${joinHostPort(Address, plan.request?.Port ?? 0)} ${result}`,
    );
  });
  // In a Compose service, its own name leads to the container itself.
  const isInstance = destination?.instances.some(({ Address }) => Address === trial.Address);
  if (destination?.address && !isInstance && trial.Address !== '' && trial.Address !== destination.address) {
    const other = step(
      false,
      `${host} resolves to ${trial.Address} in ${from}, not to ${destination.address}: see its extra_hosts and DNS servers`,
    );
    return { Reachable: false, Observed: true, Steps: [...own, other] };
  }
  const isOk = ({ OK }: Step): boolean => OK;
  if (connections.length === 0) {
    const skipped = {
      ...step(
        true,
        `no connection was tried: ${trial.Skipped || plan.limit || `${host} is ${trial.Address} in ${from}; pass that address`}`,
      ),
      Skipped: true,
    };
    return { Reachable: steps.every(isOk), Steps: [...steps, skipped] };
  }
  const Reachable = connections.every(isOk);
  return { Reachable, Observed: true, Steps: [...(Reachable ? steps.filter(isOk) : steps), ...connections] };
}

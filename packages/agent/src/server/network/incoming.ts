// SPDX-License-Identifier: MPL-2.0
// Who may connect to the cluster's machines: the limit of the API, and the ports of jobs that are open to everyone.

import { isIP } from 'node:net';
import {
  type IncomingRules,
  Ingress_GetNodeAddresses,
  type Job,
  Network_LimitAPI,
  Network_OpenPorts,
  nodeSupports,
  type Port,
} from '@serai/api';
import { AppError, parseCidr, splitHostPort } from '#base';
import { jobHostPorts } from '#model';
import { ApiGate } from '#network';
import {
  apiAllowFrom,
  closeJobPorts,
  currentSchemaVersion,
  isPortOpen,
  limitApi,
  networkSettings,
  openJobPorts,
  openPortLabels,
  portsInUse,
  type StateReader,
  schemaVersion,
  type WatchSet,
} from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { digestOf, digestQuery, namespaceOf } from '../core/query.ts';
import type { NetworkContext } from './context.ts';
import { nodeAddresses } from './node-addresses.ts';

/** Maximum number of networks to which the API can be limited. More are rejected. */
const maxApiNetworks = 100;

const isUpgraded = (state: StateReader): boolean => schemaVersion(state) >= currentSchemaVersion;

/** Returns what a node needs to close its ports. Undefined until the upgrade has recorded which ones are in use. */
function incomingRules(state: StateReader, nodeId: string, watch: WatchSet): IncomingRules | undefined {
  watch.table('schema', 'apiLimit', 'openPorts');
  if (!isUpgraded(state)) return undefined;
  const hasGrants = state.count('openPorts') > 0;
  if (hasGrants) watch.index('allocs', 'node', nodeId);
  const OpenPorts = (hasGrants ? state.allocsByNode(nodeId) : []).flatMap((alloc) => {
    const { job, ports } = portsInUse(alloc);
    return ports.flatMap((each) => (isPortOpen(state, job, each) ? each.port : []));
  });
  const allowed = apiAllowFrom(state);
  if (allowed.length > 0) watch.table('networkSettings');
  return { APIAllowFrom: withTaskNetwork(state, allowed), OpenPorts };
}

function withTaskNetwork(state: StateReader, allowed: readonly string[]): readonly string[] {
  const { Range } = networkSettings(state);
  return allowed.length > 0 && Range !== '' ? [...allowed, Range] : allowed;
}

type GateContext = Pick<NetworkContext, 'store' | 'servers'>;

function gateFor({ servers }: GateContext, state: StateReader, allowed: readonly string[]): ApiGate {
  const ofServers = servers.members.flatMap(({ address }) => splitHostPort(address)?.host ?? []);
  const machines = [...nodeAddresses(state).Addresses, ...ofServers.filter((host) => isIP(host) !== 0)];
  // The limit always admits the cluster's machines, and the tasks' address range once the cluster network has one.
  return new ApiGate([...withTaskNetwork(state, allowed), ...machines]);
}

const gates = new WeakMap<GateContext['store'], { readonly key: string; readonly gate: ApiGate }>();

/** Returns who may reach a server's API, or undefined if everybody may. Each request asks. */
export function serverApiGate(context: GateContext): ApiGate | undefined {
  const state = context.store.snapshot();
  const allowed = apiAllowFrom(state);
  if (allowed.length === 0) return undefined;
  const indexes = (['nodes', 'apiLimit', 'networkSettings'] as const).map((table) => state.tableIndex(table));
  const key = [...indexes, ...context.servers.members.map(({ address }) => address)].join();
  const known = gates.get(context.store);
  if (known?.key === key) return known.gate;
  const gate = gateFor(context, state, allowed);
  gates.set(context.store, { key, gate });
  return gate;
}

function requireUpgrade(state: StateReader): void {
  if (!isUpgraded(state))
    throw new AppError('conflict', 'this needs all servers upgraded first: see "serai server members"');
}

const olderNodes = (state: StateReader): string[] =>
  [...state.nodes()].flatMap((node) => (nodeSupports(node, 'incomingRules') ? [] : node.Name));

function checkNetworks(networks: readonly string[]): void {
  if (networks.length > maxApiNetworks)
    throw new AppError('invalid', `the API can be limited to at most ${maxApiNetworks} networks`);
  const invalid = networks.find((each) => each.includes('%') || !parseCidr(each, { prefixOptional: true }));
  if (invalid !== undefined)
    throw new AppError(
      'invalid',
      `${JSON.stringify(invalid)} is not an IP address or a network such as 10.0.0.0/8`,
    );
}

/** @throws AppError unless the job has a port with each label */
function portsWithLabels(job: Job | undefined, labels: readonly string[]): Port[] {
  if (!job) throw new AppError('not-found', 'job not found');
  const ports = jobHostPorts(job);
  const known = ports.map(({ Label }) => Label);
  if (labels.length === 0 || labels.some((label) => !known.includes(label)))
    throw new AppError('invalid', `name ports of job "${job.ID}", which has: ${known.join(', ') || 'none'}`);
  return ports.filter(({ Label }) => labels.includes(Label));
}

/** Returns the RPC endpoints with which operators decide, and nodes learn, who may connect to the machines. */
export function incomingEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, writes } = context;
  return [
    endpoint(Ingress_GetNodeAddresses, (args, rpc) =>
      digestQuery(context, { args, rpc }, (state, watch) => {
        watch.table('nodes');
        const { Addresses, Digest: ofAddresses } = nodeAddresses(state);
        const Rules = incomingRules(state, args.NodeID, watch);
        const Digest = digestOf([ofAddresses, Rules]);
        return { value: { Addresses, ...(Rules && { Rules }), Digest }, isKnown: Digest === args.Digest };
      }),
    ),
    endpoint(Network_OpenPorts, async (args) => {
      const job = { Namespace: namespaceOf(args), JobID: args.JobID };
      const labels = args.Labels ?? [];
      const { index } = await writes.write('open ports', (tx) => {
        requireUpgrade(tx);
        if (args.Open)
          return openJobPorts(tx, job, portsWithLabels(tx.job(job.Namespace, job.JobID), labels));
        const before = openPortLabels(tx, job);
        if (before.length === 0 || labels.some((label) => !before.includes(label)))
          throw new AppError(
            'not-found',
            `the opened ports of job "${job.JobID}" are: ${before.join(', ') || 'none'}`,
          );
        closeJobPorts(tx, job, labels);
      });
      return { Index: index, IgnoredBy: args.Open ? [] : olderNodes(store.snapshot()) };
    }),
    endpoint(Network_LimitAPI, async ({ AllowFrom, Via }, rpc) => {
      const allowed = [...new Set(AllowFrom)];
      checkNetworks(allowed);
      const caller = Via?.Address ?? rpc.remoteAddress;
      const remoteAddress = isIP(caller) === 0 ? splitHostPort(caller)?.host : caller;
      const isRemote = remoteAddress !== undefined && isIP(remoteAddress) !== 0;
      if (
        allowed.length > 0 &&
        isRemote &&
        !gateFor(context, store.snapshot(), allowed).admits({ remoteAddress })
      )
        throw new AppError(
          'conflict',
          `nothing was changed, because this would lock you out: your requests come from ${remoteAddress}. Add that address, or its network`,
        );
      const { index } = await writes.write('limit the API', (tx) => {
        requireUpgrade(tx);
        limitApi(tx, allowed);
      });
      return { Index: index, IgnoredBy: allowed.length > 0 ? olderNodes(store.snapshot()) : [] };
    }),
  ];
}

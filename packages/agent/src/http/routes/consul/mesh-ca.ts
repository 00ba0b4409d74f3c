// SPDX-License-Identifier: MPL-2.0
// Consul's routes for the mesh CA and for services that do their own TLS.

import {
  any,
  bool,
  formatDuration,
  int,
  Mesh_Check,
  Mesh_GetTrust,
  Mesh_InitializeCA,
  Mesh_SignService,
  Mesh_UpdateCA,
  type MeshTrust,
  map,
  parseDuration,
  str,
  struct,
} from '@serai/api';
import { AppError } from '#base';
import {
  consulLeafView,
  consulRootsView,
  type MeshCredential,
  MeshLeafCache,
  meshKey,
  type NativeMeshQuery,
  type NativeMeshTask,
  splitMeshKey,
} from '#mesh';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody } from './body.ts';
import { get, post, put, requiredParam } from './entry.ts';
import { agentOf, done, json, read, readArgs, readResponse, regionOf, writeArgs } from './rpc-call.ts';
import { requestedNamespace } from './scope.ts';

/** Maximum wait in milliseconds of a blocking query for a mesh certificate. */
const maxLeafWaitMs = 300_000;

const leafCaches = new WeakMap<object, MeshLeafCache>();

/** Returns the calling task if it is a native service on this node, which answers it without the servers. */
function nativeTask(call: Call): NativeMeshTask | undefined {
  const isLocal = regionOf(call) === agentOf(call).local.options.region;
  return isLocal ? call.services.nativeMeshTask?.(call.token) : undefined;
}

/** Returns the identity that a service's name stands for in a request of a native task. */
const identityFor = (call: Call, task: NativeMeshTask, name: string): string =>
  meshKey(splitMeshKey(name, requestedNamespace(call) || task.namespace));

function blockingQuery(call: Call): NativeMeshQuery {
  const { MinQueryIndex: index, MaxQueryTime } = readArgs(call);
  return { index, waitMs: Math.min(MaxQueryTime / 1e6 || maxLeafWaitMs, maxLeafWaitMs), signal: call.signal };
}

const atIndex = (value: unknown, Index: number): Outcome =>
  readResponse(value, { reply: { Index, KnownLeader: true, LastContact: 0 }, headers: {} });

const rootsView = (trust: MeshTrust) => ({
  ActiveRootID: trust.ActiveRootID,
  TrustDomain: trust.TrustDomain,
  Roots: consulRootsView(trust),
});

const leafResponse = (identity: string, credential: MeshCredential): Outcome =>
  atIndex(consulLeafView(identity, credential), credential.leaf.IssuedMs);

async function agentRoots(call: Call): Promise<Outcome> {
  const known = await nativeTask(call)?.roots(blockingQuery(call));
  return known ? atIndex(rootsView(known.trust), known.index) : await roots(call);
}

async function roots(call: Call): Promise<Outcome> {
  const ask = () => read(call, Mesh_GetTrust, { Service: '' }, { cacheable: true });
  let found = await ask();
  if (found.reply.Trust.TrustDomain === '') {
    await call.services.rpc.call(Mesh_InitializeCA, writeArgs(call), call);
    found = await read(call, Mesh_GetTrust, { Service: '', MinQueryIndex: 0 });
  }
  return readResponse(rootsView(found.reply.Trust), found);
}

async function leaf(call: Call): Promise<Outcome> {
  const Service = requiredParam(call, 'Missing service name');
  const task = nativeTask(call);
  const known = await task?.leaf(identityFor(call, task, Service), blockingQuery(call));
  if (task && known) return leafResponse(identityFor(call, task, Service), known);
  const { rpc, clock } = call.services;
  const agent = agentOf(call);
  const cache = leafCaches.get(agent) ?? new MeshLeafCache(clock);
  leafCaches.set(agent, cache);
  const { region: Region, datacenter: Datacenter } = agent.local.options;
  const own = { Region, Namespace: requestedNamespace(call) };
  const args = { ...readArgs(call), ...own, Service };
  const { identity, credential } = await cache.next(
    {
      trust: (MinQueryIndex, waitMs) =>
        rpc.call(Mesh_GetTrust, { ...args, MinQueryIndex, MaxQueryTime: waitMs * 1e6 }, call),
      sign: async (RequestPEM) =>
        (
          await rpc.call(
            Mesh_SignService,
            { ...writeArgs(call), ...own, Name: Service, Datacenter, RequestPEM },
            call,
          )
        ).Leaf,
    },
    blockingQuery(call),
  );
  return leafResponse(identity, credential);
}

const authorizeBody = struct('ConnectAuthorizeRequest', {
  Target: str,
  ClientCertURI: str,
  ClientCertSerial: str,
});

async function authorize(call: Call): Promise<Outcome> {
  const { Target: Destination, ClientCertURI: ClientURI } = await jsonBody(call, authorizeBody);
  if (Destination === '') throw new AppError('invalid', 'Bad request: Target service must be specified');
  if (!ClientURI.startsWith('spiffe://'))
    throw new AppError('invalid', 'Bad request: ClientCertURI not a valid Connect identifier');
  const task = nativeTask(call);
  const decision = task?.authorize(identityFor(call, task, Destination), ClientURI);
  if (decision) return json(decision);
  const { reply } = await read(call, Mesh_Check, {
    Source: '',
    Destination,
    ClientURI,
    Namespace: requestedNamespace(call),
  });
  return json({ Authorized: reply.Allowed, Reason: reply.Reason });
}

async function configuration(call: Call): Promise<Outcome> {
  const found = await read(call, Mesh_GetTrust, { Service: '' });
  const { Index, Trust } = found.reply;
  const Config = { LeafCertTTL: formatDuration(Trust.LeafTTL).replace(/(?<=h)0m0s$/, '') };
  const value = { Provider: 'consul', Config, State: null, ForceWithoutCrossSigning: false };
  return readResponse({ ...value, CreateIndex: Index, ModifyIndex: Index }, found);
}

const configurationBody = struct('CAConfiguration', {
  Provider: str,
  Config: map(any),
  State: any,
  ForceWithoutCrossSigning: bool,
  CreateIndex: int,
  ModifyIndex: int,
});

async function configure(call: Call): Promise<Outcome> {
  const { Provider, Config } = await jsonBody(call, configurationBody);
  const { LeafCertTTL, ...others } = Config ?? {};
  const [other] = Object.keys(others);
  if (Provider !== 'consul' || other !== undefined)
    throw new AppError(
      'invalid',
      `the mesh CA has only the provider "consul" and the setting LeafCertTTL, not ${JSON.stringify(other ?? Provider)}; rotate its root with "serai mesh ca rotate"`,
    );
  const LeafTTL = parseDuration(String(LeafCertTTL ?? '72h'));
  if (!LeafTTL) throw new AppError('invalid', 'LeafCertTTL must be a duration such as "72h"');
  await call.services.rpc.call(
    Mesh_UpdateCA,
    { ...writeArgs(call), Rotate: false, Force: false, LeafTTL },
    call,
  );
  return done;
}

/** The routes of Consul's API for the mesh CA, leaf certificates and the authorization of connections. */
export const meshCaEntries: readonly Entry[] = [
  ...get('/v1/connect/ca/roots', roots),
  ...get('/v1/agent/connect/ca/roots', agentRoots),
  ...get('/v1/agent/connect/ca/leaf/:name', leaf),
  // Called for each connection, and it changes nothing.
  ...post('/v1/agent/connect/authorize', authorize, { rate: 'read' }),
  ...get('/v1/connect/ca/configuration', configuration),
  ...put('/v1/connect/ca/configuration', configure),
];

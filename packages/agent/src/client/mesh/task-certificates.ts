// SPDX-License-Identifier: MPL-2.0
// Mesh certificates for the template functions `caLeaf` and `caRoots`. Keys are made on this node.

import { Mesh_GetTrust, Mesh_InitializeCA, Mesh_SignService, type MeshTrust, make } from '@serai/api';
import type { Clock } from '#base';
import { consulLeafView, consulRootsView, MeshLeafCache } from '#mesh';
import type { RpcCaller } from '#rpc';
import type { SourceReading } from '#template';

/**
 * The parameters of a blocking query to the service mesh CA for a template's `caLeaf` or `caRoots` function,
 * authenticated with the task's workload identity.
 */
export interface MeshTemplateRead {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly region: string;
  readonly datacenter: string;
  readonly namespace: string;
  readonly token: string;
  readonly index: number;
  readonly waitMs: number;
  readonly call: { readonly signal: AbortSignal; readonly timeoutMs: number };
}

const caches = new WeakMap<RpcCaller, MeshLeafCache>();

const common = (of: MeshTemplateRead) => ({
  Region: of.region,
  Namespace: of.namespace,
  AuthToken: of.token,
});

function readTrust(of: MeshTemplateRead, Service: string, MinQueryIndex: number, waitMs: number) {
  const args = make(Mesh_GetTrust.request, {
    ...common(of),
    Service,
    MinQueryIndex,
    MaxQueryTime: waitMs * 1e6,
  });
  return of.rpc.call(Mesh_GetTrust, args, of.call);
}

/**
 * Implements the `caRoots` template function: reads the service mesh CA's root certificates, with consul-template's
 * field names.
 */
export async function readTemplateRoots(of: MeshTemplateRead): Promise<SourceReading> {
  let reply = await readTrust(of, '', of.index, of.waitMs);
  if (reply.Trust.TrustDomain === '') {
    await of.rpc.call(Mesh_InitializeCA, make(Mesh_InitializeCA.request, common(of)), of.call);
    reply = await readTrust(of, '', 0, 0);
  }
  return { index: reply.Index, value: templateRoots(reply.Trust) };
}

/** Converts the service mesh's roots to the result of the `caRoots` template function. */
export function templateRoots(trust: MeshTrust): readonly object[] {
  return consulRootsView(trust).map(({ ID, Name, RootCert, Active }) => ({
    ID,
    Name,
    RootCertPEM: RootCert,
    Active,
  }));
}

/** Implements the `caLeaf` template function: reads the certificate and key of one of the task's own mesh services. */
export async function readTemplateLeaf(of: MeshTemplateRead, name: string): Promise<SourceReading> {
  const { identity, credential } = await nextLeaf(of, name);
  return { index: credential.leaf.IssuedMs, value: consulLeafView(identity, credential) };
}

function nextLeaf(of: MeshTemplateRead, Name: string) {
  const cache = caches.get(of.rpc) ?? new MeshLeafCache(of.clock);
  caches.set(of.rpc, cache);
  const sign = async (RequestPEM: string) => {
    const args = make(Mesh_SignService.request, {
      ...common(of),
      Name,
      Datacenter: of.datacenter,
      RequestPEM,
    });
    return (await of.rpc.call(Mesh_SignService, args, of.call)).Leaf;
  };
  return cache.next({ trust: (index, waitMs) => readTrust(of, Name, index, waitMs), sign }, of);
}

// SPDX-License-Identifier: MPL-2.0
// Ingress.*: what operators set and read, and what ingress nodes receive and report.

import { IncomingRules } from '../objects/incoming.ts';
import {
  IngressKeyPair,
  IngressSettings,
  IngressSettingsChange,
  IngressStatus,
  IngressView,
} from '../objects/ingress.ts';
import { MeshLeaf, MeshTrust } from '../objects/mesh.ts';
import {
  atLeader,
  clientOnly,
  lists,
  manages,
  reads,
  readsShared,
  repeatable,
  writes,
} from '../permissions/access.ts';
import { bool, int, list, map, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

const ownNode = ({ NodeID }: { readonly NodeID: string }): readonly string[] => [NodeID];

/** RPC that returns the ingress's routes, backends, certificates and nodes. */
export const Ingress_Status = method('Ingress.Status', atLeader(lists('read-job')), {
  request: GenericRequest,
  reply: struct('IngressStatusResponse', { Status: IngressStatus, ...queryMeta }),
});
/** RPC that returns the root certificate of the ingress's local CA, or '' before it exists. */
export const Ingress_GetAuthority = method('Ingress.GetAuthority', reads('read-job'), {
  request: GenericRequest,
  reply: struct('IngressAuthorityResponse', { CertificatePEM: str, ...queryMeta }),
});
/** RPC that returns the region's ingress settings, without their secrets. */
export const Ingress_GetSettings = method('Ingress.GetSettings', readsShared('operator:read'), {
  request: GenericRequest,
  reply: struct('IngressSettingsResponse', { Settings: IngressSettings, ...queryMeta }),
});
/** RPC that changes the region's ingress settings. They decide who gets host names and keys. */
export const Ingress_Configure = method('Ingress.Configure', manages, {
  request: struct('IngressConfigureRequest', { Change: IngressSettingsChange, ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that stores an operator's own certificate for the ingress. */
export const Ingress_PutCertificate = method('Ingress.PutCertificate', writes('operator:write', 'none'), {
  request: struct('IngressPutCertificateRequest', {
    Name: str,
    CertificatePEM: str,
    KeyPEM: str,
    ...writeRequest,
  }),
  reply: GenericResponse,
});
const named = struct('IngressCertificateRequest', { Name: str, ...writeRequest });
/** RPC that deletes a certificate that an operator supplied to the ingress. */
export const Ingress_DeleteCertificate = method(
  'Ingress.DeleteCertificate',
  writes('operator:write', 'none'),
  {
    request: named,
    reply: GenericResponse,
  },
);
/** RPC that makes the leader replace a host's ingress certificate now, regardless of any backoff. */
export const Ingress_Renew = method('Ingress.Renew', writes('operator:write', 'none'), {
  request: named,
  reply: GenericResponse,
});

/**
 * Blocking query RPC with which a node that runs the built-in ingress proxy fetches its routes and certificates, once
 * they differ from the digests that it has. KeyPairs is null if the certificates are unchanged.
 */
export const Ingress_GetView = method('Ingress.GetView', clientOnly('read'), {
  request: struct('IngressViewRequest', { NodeID: str, Digest: str, KeysDigest: str, ...queryOptions }),
  reply: struct('IngressViewResponse', {
    View: IngressView,
    Digest: str,
    KeyPairs: ptr(struct('IngressKeyPairs', { Items: list(IngressKeyPair) })),
    KeysDigest: str,
    /** The state index at which the view was derived. */
    RoutesIndex: int,
    /** Null unless a backend is in the service mesh. */
    MeshTrust: ptr(MeshTrust),
    ...queryMeta,
  }),
  actsFor: ownNode,
});
/**
 * RPC with which a node that runs the built-in ingress proxy tells the servers which backends it may still send
 * requests to, and which ACME challenges it serves.
 */
export const Ingress_Report = method('Ingress.Report', repeatable(clientOnly('write')), {
  request: struct('IngressReportRequest', {
    NodeID: str,
    InUse: list(str),
    Problem: str,
    /** That of the last view that the proxy has applied. */
    RoutesIndex: int,
    /** Why the proxy can't connect to some backends or serve some routes, by connection or failure key. */
    Unreachable: opt(map(str)),
    /** When each of those failures began, in Unix milliseconds. It is missing or 0 if the proxy doesn't say. */
    FailingSinceMs: opt(map(int)),
    ...writeRequest,
  }),
  reply: GenericResponse,
  actsFor: ownNode,
});
/**
 * RPC with which a client waits until the built-in ingress no longer sends requests to the given ports of a stopping
 * allocation.
 */
export const Ingress_AwaitDrained = method('Ingress.AwaitDrained', atLeader(clientOnly('read')), {
  request: struct('IngressDrainRequest', { NodeID: str, AllocID: str, Ports: list(int), ...queryOptions }),
  reply: struct('IngressDrainResponse', { Drained: bool, ...queryMeta }),
  actsFor: ownNode,
});
/** Blocking query RPC with which a client learns who may reach its ports: the nodes' addresses, and the rules for others. */
export const Ingress_GetNodeAddresses = method('Ingress.GetNodeAddresses', clientOnly('read'), {
  request: struct('IngressNodeAddressesRequest', { NodeID: str, Digest: str, ...queryOptions }),
  reply: struct('IngressNodeAddressesResponse', {
    Addresses: list(str),
    Rules: opt(ptr(IncomingRules)),
    Digest: str,
    ...queryMeta,
  }),
  actsFor: ownNode,
});
/** RPC with which an ingress node gets its certificate for calling mesh services. */
export const Ingress_SignMesh = method('Ingress.SignMesh', repeatable(clientOnly('write')), {
  request: struct('IngressSignMeshRequest', { NodeID: str, RequestPEM: str, ...writeRequest }),
  reply: struct('IngressSignMeshResponse', { Leaf: MeshLeaf, ...writeMeta }),
  actsFor: ownNode,
});

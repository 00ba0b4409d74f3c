// SPDX-License-Identifier: MPL-2.0
// Reads an allocation's ephemeral disk from another node through the servers, since Serai's clients don't call each
// other. From a Nomad client it is fetched over that node's HTTP API, with a migration token.

import { Alloc_GetAlloc, FileSystem_Snapshot, make, type Node, Node_GetNode } from '@serai/api';
import { AppError } from '#base';
import { hasReason, payloads, type RpcCaller } from '#rpc';

/** Sends a request to another agent's HTTP API and streams the response. @throws AppError for a failure status */
export type NodeHttpRequest = (
  request: {
    /** `host:port` */
    readonly address: string;
    readonly secure: boolean;
    readonly path: string;
    readonly token: string;
  },
  signal: AbortSignal,
) => Promise<AsyncIterable<Uint8Array>>;

interface Credentials {
  readonly region: string;
  readonly secretId: () => string;
}
interface Transports {
  readonly rpc: RpcCaller;
  /** If omitted, disks cannot be migrated from Nomad clients. */
  readonly askNode?: NodeHttpRequest;
}

/**
 * Streams another allocation's ephemeral disk as a tar archive.
 * @throws AppError, whose code is `not-found` only if the files are gone or their node is down
 */
export type ReadDisk = (
  allocId: string,
  signal: AbortSignal,
  /** The migration token for that allocation's node. If omitted, the disk is read through the servers. */
  token?: string,
) => AsyncIterable<Uint8Array>;

/** Creates the function that reads ephemeral disks from other nodes. */
export function diskReader(own: Credentials, transports: Transports): ReadDisk {
  const { rpc, askNode } = transports;
  return async function* (allocId, signal, token) {
    try {
      yield* token === undefined || !askNode
        ? overServers(own, transports, { allocId, signal })
        : fromNode(own, { rpc, askNode }, { allocId, signal, token });
    } catch (error) {
      signal.throwIfAborted();
      const { message } = AppError.from(error);
      if (hasReason(error, 'unknown-allocation')) throw new AppError('not-found', message);
      const { Name, Status } = await nodeOf(own, rpc, { allocId, signal });
      if (Status === 'down' || Status === 'disconnected')
        throw new AppError('not-found', `node ${Name} is ${Status}`);
      // An agent that restarts is briefly out of reach, which the servers report as `not-found` too.
      throw new AppError('unavailable', message);
    }
  };
}

async function* overServers(
  own: Credentials,
  { rpc }: Transports,
  { allocId, signal }: { readonly allocId: string; readonly signal: AbortSignal },
): AsyncGenerator<Uint8Array> {
  const args = { AllocID: allocId, Ended: true, Region: own.region, AuthToken: own.secretId() };
  const stream = await rpc.stream(FileSystem_Snapshot, args, { signal });
  const close = (): void => stream.close();
  signal.addEventListener('abort', close, { once: true });
  try {
    yield* payloads(stream);
  } finally {
    signal.removeEventListener('abort', close);
    stream.close();
  }
}

async function* fromNode(
  own: Credentials,
  { rpc, askNode }: Required<Transports>,
  of: { readonly allocId: string; readonly signal: AbortSignal; readonly token: string },
): AsyncGenerator<Uint8Array> {
  const { allocId, signal, token } = of;
  const node = await nodeOf(own, rpc, of);
  const path = `/v1/client/allocation/${allocId}/snapshot`;
  yield* await askNode({ address: node.HTTPAddr, secure: node.TLSEnabled, path, token }, signal);
}

async function nodeOf(
  own: Credentials,
  rpc: RpcCaller,
  { allocId, signal }: { readonly allocId: string; readonly signal: AbortSignal },
): Promise<Node> {
  const common = { Region: own.region, AuthToken: own.secretId() };
  const asked = make(Alloc_GetAlloc.request, { ...common, AllocID: allocId });
  const { Alloc: alloc } = await rpc.call(Alloc_GetAlloc, asked, { signal });
  if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(allocId)}`);
  const args = make(Node_GetNode.request, { ...common, NodeID: alloc.NodeID });
  const { Node: node } = await rpc.call(Node_GetNode, args, { signal });
  if (!node) throw new AppError('not-found', `Unknown node ${JSON.stringify(alloc.NodeID)}`);
  return node;
}

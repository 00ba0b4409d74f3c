// SPDX-License-Identifier: MPL-2.0
// Reads an allocation's ephemeral disk from another node through the servers, since Serai's clients don't call each
// other. From a Nomad client it is fetched over that node's HTTP API, with a migration token.

import { Alloc_GetAlloc, FileSystem_Snapshot, make, Node_GetNode } from '@serai/api';
import { AppError, type Clock } from '#base';
import { isClientTerminal } from '#model';
import { payloads, type RpcCaller } from '#rpc';

/** Sends a request to another agent's HTTP API and streams the response. @throws AppError for a failure status */
export type AskNode = (
  request: {
    /** `host:port` */
    readonly address: string;
    readonly secure: boolean;
    readonly path: string;
    readonly token: string;
  },
  signal: AbortSignal,
) => Promise<AsyncIterable<Uint8Array>>;

interface Own {
  readonly region: string;
  readonly secretId: () => string;
}
interface Ways {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  /** If omitted, disks cannot be migrated from Nomad clients. */
  readonly askNode?: AskNode;
}

/** Interval in milliseconds at which the previous allocation is polled until its tasks have ended. */
const lookMs = 1_000;

/** Streams another allocation's ephemeral disk as a tar archive. */
export type ReadDisk = (
  allocId: string,
  signal: AbortSignal,
  /** The migration token for that allocation's node. If omitted, the disk is read through the servers. */
  token?: string,
) => AsyncIterable<Uint8Array>;

/** Creates the function that reads ephemeral disks from other nodes. */
export function diskReader(own: Own, ways: Ways): ReadDisk {
  return (allocId, signal, token) =>
    token === undefined || !ways.askNode
      ? overServers(own, ways, { allocId, signal })
      : fromNode(own, { ...ways, askNode: ways.askNode }, { allocId, signal, token });
}

async function* overServers(
  own: Own,
  { rpc }: Ways,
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
  own: Own,
  { rpc, clock, askNode }: Required<Ways>,
  of: { readonly allocId: string; readonly signal: AbortSignal; readonly token: string },
): AsyncGenerator<Uint8Array> {
  const { allocId, signal, token } = of;
  const common = { Region: own.region, AuthToken: own.secretId(), AllowStale: true };
  for (;;) {
    const asked = make(Alloc_GetAlloc.request, { ...common, AllocID: allocId });
    const { Alloc: alloc } = await rpc.call(Alloc_GetAlloc, asked, { signal });
    if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(allocId)}`);
    if (!isClientTerminal(alloc)) {
      await clock.sleep(lookMs, signal);
      continue;
    }
    const args = make(Node_GetNode.request, { ...common, NodeID: alloc.NodeID });
    const { Node: node } = await rpc.call(Node_GetNode, args, { signal });
    if (!node) throw new AppError('not-found', `Unknown node ${JSON.stringify(alloc.NodeID)}`);
    const path = `/v1/client/allocation/${allocId}/snapshot`;
    yield* await askNode({ address: node.HTTPAddr, secure: node.TLSEnabled, path, token }, signal);
    return;
  }
}

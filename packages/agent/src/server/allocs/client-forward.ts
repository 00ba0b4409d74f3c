// SPDX-License-Identifier: MPL-2.0
// Forwards calls to the client that must handle them, over the connection that the client opened.

import {
  type Allocation,
  Allocations_Checks,
  Allocations_Exec,
  Allocations_GarbageCollect,
  Allocations_GarbageCollectAll,
  Allocations_Restart,
  Allocations_Signal,
  Allocations_Stats,
  ClientAllocations_Checks,
  ClientAllocations_GarbageCollect,
  ClientAllocations_GarbageCollectAll,
  ClientAllocations_Health,
  ClientAllocations_PullImage,
  ClientAllocations_Restart,
  ClientAllocations_Signal,
  ClientAllocations_Stats,
  ClientHostVolume_CheckSeed,
  ClientHostVolume_Create,
  ClientHostVolume_Delete,
  ClientStats_Stats,
  csiCalls,
  FileSystem_List,
  FileSystem_Logs,
  FileSystem_Snapshot,
  FileSystem_Stat,
  FileSystem_Stream,
  NodeIdentity_Get,
  NodeIdentity_Renew,
  NodeMeta_Apply,
  NodeMeta_Read,
  type RequestOf,
  type RpcMethod,
  type StreamMethod,
} from '@serai/api';
import { AppError, must } from '#base';
import { isNomadNode } from '#model';
import type { AccessGuard } from '../authz/guard.ts';
import { pipeStreams } from '../cluster/pipe.ts';
import { callNode, streamNode } from '../cluster/to-node.ts';
import { type Endpoint, endpoint, type StreamEndpoint, streamEndpoint } from '../core/endpoint.ts';
import {
  requireExecPermissions,
  requireFilePermissions,
  requireUserPermissions,
} from '../jobs/job-permissions.ts';
import type { AllocContext } from './context.ts';

/** Returns the RPC endpoints that forward a call to a client node. */
export function clientForwardEndpoints(context: AllocContext): readonly Endpoint[] {
  return [
    toAlloc(context, ClientAllocations_Restart, Allocations_Restart),
    toAlloc(context, ClientAllocations_Signal, Allocations_Signal),
    toAlloc(context, ClientAllocations_Stats, Allocations_Stats),
    toAlloc(context, ClientAllocations_Checks, Allocations_Checks),
    toAlloc(context, ClientAllocations_GarbageCollect, Allocations_GarbageCollect),
    toAlloc(context, FileSystem_List),
    toAlloc(context, FileSystem_Stat),
    toNode(context, ClientAllocations_GarbageCollectAll, Allocations_GarbageCollectAll),
    toNode(context, ClientAllocations_Health),
    toNode(context, ClientAllocations_PullImage),
    toNode(context, ClientStats_Stats),
    toNode(context, NodeIdentity_Get),
    toNode(context, NodeIdentity_Renew),
    toNode(context, NodeMeta_Apply),
    toNode(context, NodeMeta_Read),
    toNode(context, ClientHostVolume_CheckSeed),
    toNode(context, ClientHostVolume_Create),
    toNode(context, ClientHostVolume_Delete),
    ...Object.values(csiCalls).map(({ from, to }) => toNode(context, from, to)),
  ];
}

/** Returns the streaming endpoints (logs, exec, files) that forward to an allocation's node. */
export function clientForwardStreams(context: AllocContext): readonly StreamEndpoint[] {
  return [FileSystem_Logs, Allocations_Exec, FileSystem_Stream, FileSystem_Snapshot].map((method) =>
    streamToAlloc(context, method),
  );
}

/** Forwards method `from` to the allocation's node as method `to`. */
function toAlloc(context: AllocContext, from: RpcMethod, to = from): Endpoint {
  return endpoint(from, async (args, rpc) => {
    const alloc = allocOf(context, (args as { AllocID: string }).AllocID, rpc.guard);
    return (await callNode(context, { nodeId: alloc.NodeID, from, to, args: args as object, rpc })) as never;
  });
}

/** The fields in which a request can name its node. A CSI volume's expansion names it only in the claim. */
interface NodeAddress {
  readonly NodeID?: string;
  readonly ControllerNodeID?: string;
  readonly Claim?: { readonly NodeID: string } | null;
}

function toNode(context: AllocContext, from: RpcMethod, to = from): Endpoint {
  return endpoint(from, async (args, rpc) => {
    const { NodeID, ControllerNodeID, Claim } = args as NodeAddress;
    const nodeId = ControllerNodeID ?? NodeID ?? Claim?.NodeID ?? '';
    if (nodeId === '') throw new AppError('invalid', 'missing NodeID');
    if (!context.store.snapshot().node(nodeId)) {
      throw new AppError('not-found', `Unknown node ${JSON.stringify(nodeId)}`);
    }
    return (await callNode(context, { nodeId, from, to, args: args as object, rpc })) as never;
  });
}

function allocOf(context: AllocContext, allocId: string, guard: AccessGuard): Allocation {
  if (allocId === '') throw new AppError('invalid', 'missing allocation ID');
  const alloc = guard.ifVisible(context.store.snapshot().alloc(allocId));
  if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(allocId)}`);
  if (!context.store.snapshot().node(alloc.NodeID)) {
    throw new AppError('not-found', `Unknown node ${JSON.stringify(alloc.NodeID)}`);
  }
  return alloc;
}

/** Finds an allocation whose disk a node may migrate: only one that an allocation on that node replaces. */
function predecessorOf(context: AllocContext, allocId: string, guard: AccessGuard): Allocation {
  const snapshot = context.store.snapshot();
  const heir = snapshot.allocsByNode(guard.caller.id).find((alloc) => alloc.PreviousAllocation === allocId);
  const alloc = guard.ifVisible(heir) && snapshot.alloc(allocId);
  if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(allocId)}`);
  return alloc;
}

function streamToAlloc(context: AllocContext, method: StreamMethod): StreamEndpoint {
  return streamEndpoint(method, async (args, stream, rpc) => {
    const request = args as { AllocID: string } & Record<string, unknown>;
    const alloc =
      method === FileSystem_Snapshot && rpc.guard.caller.kind === 'node'
        ? predecessorOf(context, request.AllocID, rpc.guard)
        : allocOf(context, request.AllocID, rpc.guard);
    if (method === FileSystem_Stream || method === FileSystem_Snapshot)
      requireFilePermissions(rpc.guard, alloc);
    if (method === Allocations_Exec) {
      const node = must(context.store.snapshot().node(alloc.NodeID), 'node of the allocation');
      requireExecPermissions(rpc.guard, { alloc, node, taskName: String(request['Task'] ?? '') });
      const { Task: taskName, Container } = args as RequestOf<typeof Allocations_Exec>;
      if (Container && isNomadNode(node))
        throw new AppError(
          'unsupported',
          "the node runs Nomad, which can't choose a command's user or directory",
        );
      if (Container?.User)
        requireUserPermissions(
          rpc.guard,
          { alloc, node, taskName, user: Container.User },
          { state: context.store.snapshot(), nowMs: context.clock.nowMs() },
        );
      // A heartbeat that tells the caller's agent, for its audit log, that the session is authorized.
      await stream.send({ Error: null, Payload: Buffer.from('{}') });
    }
    const call = { nodeId: alloc.NodeID, from: method, to: method, args: request, rpc };
    const remote = await streamNode(context, call);
    await pipeStreams(method, { caller: stream, remote, signal: rpc.signal });
  });
}

// SPDX-License-Identifier: MPL-2.0
// Logs.Search. Servers store no logs and forget where collected allocations ran, so a search goes to every node.

import { ClientLogs_Search, Logs_Search, make, type RequestOf } from '@serai/api';
import { AppError } from '#base';
import { maxExceptedAllocs, maxLogSearchLines, NewestLogLines, parseLogCursor } from '#model';
import type { StateReader } from '#state';
import { type AskNodesContext, askNodes } from '../cluster/ask-nodes.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';

/** Maximum number of characters of the text that a log search looks for. */
const maxLogSearchTextLength = 1_000;
/** Length from which the prefix of a known allocation's ID is taken to name no collected one. */
const shortIdLength = 8;

/** Returns the RPC endpoint that searches a job's task logs across nodes. */
export function logSearchEndpoint(context: AskNodesContext): Endpoint {
  return endpoint(Logs_Search, async (args, { signal }) => {
    checkSearch(args);
    const state = context.store.snapshot();
    const { JobID, Group, Task, Stream, Text, SinceMs, UntilMs, Cursor, Limit, ViaNodeID } = args;
    const Namespace = namespaceOf(args);
    const namespace = state.namespace(Namespace);
    if (!namespace) throw new AppError('not-found', `namespace ${JSON.stringify(Namespace)} not found`);
    const query = make(ClientLogs_Search.request, {
      JobID,
      Group,
      Task,
      Stream,
      Text,
      SinceMs,
      UntilMs,
      Cursor,
      Limit,
      Allocs: args.Allocs ?? [],
      Except: args.Except ?? [],
      Namespace,
      NamespaceCreateIndex: namespace.CreateIndex,
      Region: context.options.region,
    });
    const nodeIds = ViaNodeID === '' ? nodesToSearch(state, query) : [ViaNodeID];
    const found = new NewestLogLines(Limit);
    let MissingNodes = nodeIds.length;
    const stoppedAt: string[] = [];
    await askNodes(context, nodeIds, {
      method: Logs_Search,
      args,
      signal,
      callNode: (nodeId, options) => context.nodes.callNode(nodeId, ClientLogs_Search, query, options),
      onReport: (nodeId, { Result }) => {
        const Node = state.node(nodeId)?.Name ?? '';
        // A node can't report lines in the name of another node or its allocations.
        const own = (Result.Lines ?? []).filter(
          ({ Alloc }) => (state.alloc(Alloc)?.NodeID ?? nodeId) === nodeId,
        );
        found.add(
          own.map((line) => ({ ...line, Node })),
          Result.Truncated,
        );
        if (Result.MissingNodes === 0) MissingNodes -= 1;
        else if (Result.Unfinished && parseLogCursor(Result.Unfinished.Cursor))
          stoppedAt.push(Result.Unfinished.Cursor);
      },
    });
    const leftOutBefore = (found.isTruncated && found.lines[0]?.Cursor) || '';
    const Unfinished = {
      Nodes: stoppedAt.length,
      Cursor: [leftOutBefore, ...stoppedAt].sort().at(-1) ?? '',
    };
    return make(Logs_Search.reply, {
      Result: {
        Lines: found.lines,
        Truncated: found.isTruncated,
        MissingNodes,
        ...(Unfinished.Nodes > 0 && { Unfinished }),
      },
    });
  });
}

/** Returns the nodes that may have a search's lines. Those with known allocations go first, in case time runs out. */
function nodesToSearch(
  state: StateReader,
  { Namespace, JobID, Allocs }: RequestOf<typeof ClientLogs_Search>,
): string[] {
  const known = [...state.allocsIncludingPurged(Namespace, JobID)];
  const named = (Allocs ?? []).map((prefix) =>
    prefix.length < shortIdLength ? [] : known.filter(({ ID }) => ID.startsWith(prefix)),
  );
  if (named.length > 0 && named.every((allocs) => allocs.length > 0))
    return [...new Set(named.flat().map(({ NodeID }) => NodeID))];
  return [...new Set([...known.map(({ NodeID }) => NodeID), ...[...state.nodes()].map(({ ID }) => ID)])];
}

function checkSearch({
  JobID,
  Stream,
  Text,
  SinceMs,
  UntilMs,
  Cursor,
  Limit,
  Allocs,
  Except,
}: RequestOf<typeof Logs_Search>): void {
  if (JobID === '') throw new AppError('invalid', 'missing job ID');
  if (!['', 'stdout', 'stderr'].includes(Stream))
    throw new AppError('invalid', 'type must be stdout or stderr');
  if (Text.length > maxLogSearchTextLength)
    throw new AppError('invalid', `the search text must have at most ${maxLogSearchTextLength} characters`);
  if (UntilMs !== 0 && UntilMs < SinceMs) throw new AppError('invalid', 'until must not be before since');
  if (Cursor !== '' && !parseLogCursor(Cursor))
    throw new AppError('invalid', 'cursor must be a value that an earlier search returned');
  if (Math.max(Allocs?.length ?? 0, Except?.length ?? 0) > maxExceptedAllocs)
    throw new AppError('invalid', `alloc and except may each name at most ${maxExceptedAllocs} allocations`);
  if (Limit < 1 || Limit > maxLogSearchLines)
    throw new AppError('invalid', `limit must be between 1 and ${maxLogSearchLines}`);
}

// SPDX-License-Identifier: MPL-2.0
// Logs.Search: a server authorizes the search, requests ClientLogs.Search from each node and merges the replies.

import { LogSearchResult } from '../objects/log-search.ts';
import { onNode, reads, toNode } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { int, list, opt, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/** Empty strings and an `UntilMs` of 0 match everything. Times are Unix milliseconds. */
const search = {
  JobID: str,
  Group: str,
  Task: str,
  Stream: str,
  Text: str,
  SinceMs: int,
  UntilMs: int,
  Cursor: str,
  Limit: int,
  /** Prefixes of the IDs of the only allocations that are searched, and of those that are not. */
  Allocs: opt(list(str)),
  Except: opt(list(str)),
  ...queryOptions,
};
const reply = struct('LogSearchResponse', { Result: LogSearchResult, ...queryMeta });

/** RPC that searches a job's current and retained task logs on all nodes. */
export const Logs_Search = method('Logs.Search', toNode(reads(anyOf('read-logs', 'read-fs'), 'list')), {
  /** With `ViaNodeID`, one server has another query a node that is connected to it. Both check the caller's token. */
  request: struct('LogSearchRequest', { ...search, ViaNodeID: str }),
  reply,
});

/** Node RPC that searches a job's task logs on that node. */
export const ClientLogs_Search = method('ClientLogs.Search', onNode, {
  /** Retained logs from before `NamespaceCreateIndex` belong to a deleted namespace of the same name. */
  request: struct('ClientLogSearchRequest', { ...search, NamespaceCreateIndex: int }),
  reply,
});

// SPDX-License-Identifier: MPL-2.0
// FileSystem.*: files and logs of an allocation. Server and client serve them under the same name.

import { AllocFileInfo } from '../objects/stats.ts';
import { readsObject, readsWithClients, returnsSecret, toNode } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, int, list, opt, ptr, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions, streamMethod } from './method.ts';
import { StreamErrWrapper } from './stream-frames.ts';

const FsPathRequest = struct('FsPathRequest', { AllocID: str, Path: str, ...queryOptions });

/** RPC that lists files in an allocation's directory. */
export const FileSystem_List = method('FileSystem.List', toNode(readsObject('read-fs')), {
  request: FsPathRequest,
  reply: struct('FsListResponse', { Files: list(AllocFileInfo), ...queryMeta }),
});
/** RPC that returns the metadata of a file in an allocation's directory. */
export const FileSystem_Stat = method('FileSystem.Stat', toNode(readsObject('read-fs')), {
  request: FsPathRequest,
  reply: struct('FsStatResponse', { Info: ptr(AllocFileInfo), ...queryMeta }),
});
/** Streams a task's logs. LogType is stdout or stderr, Origin is start or end, and Offset is in bytes. */
export const FileSystem_Logs = streamMethod(
  'FileSystem.Logs',
  { ...toNode(readsObject(anyOf('read-logs', 'read-fs'))), rate: 'stream' },
  {
    request: struct('FsLogsRequest', {
      AllocID: str,
      Task: str,
      LogType: str,
      Offset: int,
      Origin: str,
      PlainText: bool,
      Follow: bool,
      /**
       * Not in Nomad. Asks for `TimedLogFrame`s of the lines within the last `Offset` bytes that are in a period, and
       * among the task's last `Tail` lines. A negative `Tail` and times of 0 select everything.
       */
      Timed: opt(ptr(struct('TimedLogRange', { Tail: int, SinceMs: int, UntilMs: int }))),
      ...queryOptions,
    }),
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);
/**
 * Streams an allocation's ephemeral disk as a tar archive. With `Ended`, it does so only once the tasks have exited.
 * Not in Nomad.
 */
export const FileSystem_Snapshot = streamMethod(
  'FileSystem.Snapshot',
  returnsSecret({ ...toNode(readsWithClients(readsObject('read-fs'))), rate: 'stream' }),
  {
    request: struct('FsSnapshotRequest', { AllocID: str, Ended: bool, ...queryOptions }),
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);
/** Streams a file of an allocation. Limit is in bytes, or 0 for none. PlainText without Follow reads like `cat`. */
export const FileSystem_Stream = streamMethod(
  'FileSystem.Stream',
  returnsSecret({ ...toNode(readsObject('read-fs')), rate: 'stream' }),
  {
    request: struct('FsStreamRequest', {
      AllocID: str,
      Path: str,
      Offset: int,
      Origin: str,
      PlainText: bool,
      Limit: int,
      Follow: bool,
      ...queryOptions,
    }),
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);

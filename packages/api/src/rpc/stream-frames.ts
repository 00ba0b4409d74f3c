// SPDX-License-Identifier: MPL-2.0
// Frames of streaming calls.

import { bool, int, opt, ptr, type Static, str, struct } from '../schema.ts';
import { queryMeta, rawBytes } from './method.ts';

/** The error in a stream frame. Code is an HTTP status, or null if the callee gave none. */
export const RpcErrorFrame = struct('RpcError', { Message: str, Code: ptr(int) });
export interface RpcErrorFrame extends Static<typeof RpcErrorFrame> {}

/**
 * A frame of a streaming RPC, which carries either a payload or an error. An Error ends the stream. Payload is raw
 * bytes or one JSON object (StreamFrame), depending on the request's PlainText.
 */
export const StreamErrWrapper = struct('StreamErrWrapper', { Error: ptr(RpcErrorFrame), Payload: rawBytes });
/** A frame of a streaming RPC, which carries either a payload or an error. */
export interface StreamErrWrapper extends Static<typeof StreamErrWrapper> {}

/** The first frame of the RPC that streams a state snapshot, with its checksum (`sha-256=<base64>`) or an error. */
export const SnapshotSaveResponse = struct('SnapshotSaveResponse', {
  SnapshotChecksum: str,
  ErrorCode: opt(int),
  ErrorMsg: opt(str),
  ...queryMeta,
});
export interface SnapshotSaveResponse extends Static<typeof SnapshotSaveResponse> {}
/** The reply frame of the RPC that restores a state snapshot, with an error code and message if it failed. */
export const SnapshotRestoreResponse = struct('SnapshotRestoreResponse', {
  ErrorCode: opt(int),
  ErrorMsg: opt(str),
  ...queryMeta,
});
export interface SnapshotRestoreResponse extends Static<typeof SnapshotRestoreResponse> {}

/**
 * A frame that the caller sends to a command running in a task (`Allocations.Exec`): setup, stdin data or a terminal
 * size. A frame whose fields are all null is a keep-alive.
 */
export const ExecInput = struct('ExecStreamingRequestInput', {
  Setup: ptr(struct('ExecSetup', { Version: int })),
  Stdin: ptr(struct('ExecStdin', { Data: rawBytes, Close: bool })),
  TtySize: ptr(struct('ExecTtySize', { Height: int, Width: int })),
});
/** A frame that the caller sends to a command running in a task: setup, stdin data or a terminal size. */
export interface ExecInput extends Static<typeof ExecInput> {}

const ExecSocketStream = struct('ExecSocketStream', { data: str, close: bool });
/** A message from the agent on the WebSocket of an exec or port-forward session. Its data is base64. */
export const ExecSocketOutput = struct('ExecSocketOutput', {
  stdout: ExecSocketStream,
  stderr: ExecSocketStream,
  exited: bool,
  result: struct('ExecSocketResult', { exit_code: int }),
});
export interface ExecSocketOutput extends Static<typeof ExecSocketOutput> {}

// SPDX-License-Identifier: MPL-2.0
// Exec over a WebSocket: translates between Nomad's JSON messages and the frames of the streaming RPC.

import { Allocations_Exec, type ExecInput, type QueryOptions, type RequestOf } from '@serai/api';
import { AppError } from '#base';
import { payloads, type RpcStream } from '#rpc';
import type { Services } from '../dependencies.ts';
import { describeFailure } from '../response/failure.ts';
import type { Outcome, SessionAudit, SessionSubject } from '../response/outcome.ts';
import { closeCodes, type WebSocketSession } from '../websocket/web-socket-session.ts';

/** The allocation, task and command that an `alloc exec` session or a job action runs. */
export interface ExecTarget {
  readonly AllocID: string;
  readonly Task: string;
  readonly Tty: boolean;
  readonly Cmd: readonly string[];
  readonly JobID: string;
  readonly Action: string;
  /** For `alloc port-forward`: the port to connect to, instead of a command. */
  readonly Port?: string;
  readonly Container?: NonNullable<RequestOf<typeof Allocations_Exec>['Container']>;
}

/**
 * An exec session's task and command that are not yet known, such as those of a job action, with a function that looks
 * them up using the ACL token from the WebSocket handshake.
 */
export interface LateTarget extends Pick<ExecTarget, 'JobID' | 'Action'> {
  readonly tty: boolean;
  readonly find: (token: string) => Promise<Omit<ExecTarget, 'Tty'>>;
}

/**
 * The parts of an HTTP request that an `alloc exec` WebSocket session needs: the agent's services, the abort signal and
 * the query options.
 */
export interface ExecCall {
  readonly services: Services;
  readonly signal: AbortSignal;
  read(): QueryOptions;
}

/** How far a session got, which decides its outcome in the audit log. */
interface Progress {
  authorized: boolean;
  /** The command produced output, or the caller broke off an authorized session. */
  ran: boolean;
}

/**
 * Creates the WebSocket response for an exec session. With `handshake`, the first message carries the token, since a
 * browser can't send it as a header.
 */
export function execOutcome(call: ExecCall, target: ExecTarget | LateTarget, handshake: boolean): Outcome {
  const options = call.read();
  return {
    kind: 'websocket',
    serve: async (socket, audit) => {
      const progress: Progress = { authorized: false, ran: false };
      try {
        await run(call, { socket, handshake, options, target, audit, progress });
        if (!progress.authorized)
          audit.failed(new AppError('canceled', 'the caller left before the session started'));
        if (call.signal.aborted) throw new AppError('unavailable', 'the agent is shutting down');
        await socket.close(closeCodes.normal);
      } catch (error) {
        const { status, text, requestId } = describeFailure(error);
        // A session that is cut short, for example because its token was deleted, has still run.
        const wasCutShort = progress.authorized && (status === 403 || call.signal.aborted);
        if (!progress.ran && !wasCutShort) audit.failed(error);
        // A close frame has no headers, so the request ID goes into its reason.
        const reason = requestId === undefined ? text : `${text} (serai acl explain ${requestId} says why)`;
        if (call.signal.aborted) await socket.close(closeCodes.goingAway, 'the agent is shutting down');
        else await socket.close(status === 500 ? closeCodes.internal : closeCodes.policy, reason);
      }
    },
  };
}

/** Parses an exec request's `command` parameter, a JSON array of strings. */
export function parseCommand(text: string): readonly string[] {
  let command: unknown;
  try {
    command = JSON.parse(text);
  } catch {
    command = undefined;
  }
  if (!Array.isArray(command) || command.length === 0 || !command.every((word) => typeof word === 'string'))
    throw new AppError('invalid', 'command must be a JSON array of strings: the command and its arguments');
  return command;
}

async function run(
  call: ExecCall,
  session: {
    readonly socket: WebSocketSession;
    readonly handshake: boolean;
    readonly options: QueryOptions;
    readonly target: ExecTarget | LateTarget;
    readonly audit: SessionAudit;
    readonly progress: Progress;
  },
): Promise<void> {
  const { socket, options, target, audit, progress } = session;
  const messages = socket.messages();
  const AuthToken = session.handshake ? await readHandshake(messages) : options.AuthToken;
  await audit.begin(AuthToken, subjectOf(target));
  const what = 'find' in target ? { ...(await target.find(AuthToken)), Tty: target.tty } : target;
  const stream = await call.services.rpc.stream(
    Allocations_Exec,
    { ...options, ...what, AuthToken },
    { signal: call.signal },
  );
  let broken: unknown;
  const input = takeInput(messages, stream).catch((error: unknown) => {
    broken = error;
    stream.close();
  });
  try {
    for await (const payload of payloads(stream)) {
      // Nomad's servers send no heartbeat first: there, the first output shows that the session was authorized.
      progress.authorized = true;
      if (heartbeat.equals(payload)) continue;
      progress.ran = true;
      await socket.send(payload);
    }
    progress.ran = progress.authorized;
    if (broken !== undefined) throw broken;
  } finally {
    stream.close();
    void messages.return(undefined);
    void input;
  }
}

const heartbeat = Buffer.from('{}');

function subjectOf(target: ExecTarget | LateTarget): SessionSubject {
  const { JobID: job, Action: action } = target;
  if ('find' in target) return { allocId: '', job, program: action };
  const program =
    target.Port === undefined
      ? ((target.Container ?? target).Cmd?.[0] ?? action)
      : `port-forward ${target.Port}`;
  return { allocId: target.AllocID, job, program };
}

/** `{"version":1,"auth_token":"…"}` */
async function readHandshake(messages: AsyncGenerator<string>): Promise<string> {
  const { value } = await messages.next();
  const message = parseObject(value ?? '');
  if (message['version'] !== 1)
    throw new AppError('invalid', 'the first message must be {"version":1,"auth_token":"…"}');
  const token = message['auth_token'] ?? '';
  if (typeof token !== 'string') throw new AppError('invalid', '"auth_token" must be a string');
  return token;
}

async function takeInput(messages: AsyncIterable<string>, stream: RpcStream): Promise<void> {
  for await (const text of messages) {
    const frame = inputOf(text);
    await stream.send(frame);
  }
  // The user disconnected, which stops the command.
  stream.close();
}

/**
 * Parses a WebSocket message from the caller of `alloc exec` into an input frame for the exec RPC. `{}` is a heartbeat.
 * @throws AppError if it is invalid
 */
export function inputOf(text: string): ExecInput {
  const message = parseObject(text);
  const { stdin, tty_size: size } = message;
  let frame: ExecInput = { Setup: null, Stdin: null, TtySize: null };
  if (stdin !== undefined && stdin !== null) {
    const { data, close } = asObject(stdin, 'stdin');
    if (data !== undefined && data !== null && typeof data !== 'string')
      throw new AppError('invalid', '"data" of "stdin" must be base64');
    frame = { ...frame, Stdin: { Data: Buffer.from(data ?? '', 'base64'), Close: close === true } };
  }
  if (size !== undefined && size !== null) {
    const { height, width } = asObject(size, 'tty_size');
    frame = { ...frame, TtySize: { Height: cells(height), Width: cells(width) } };
  }
  return frame;
}

function cells(value: unknown): number {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0 || value > 65_535)
    throw new AppError('invalid', '"height" and "width" of "tty_size" must be whole numbers up to 65535');
  return value;
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    return asObject(JSON.parse(text), 'a message');
  } catch {
    throw new AppError('invalid', 'messages must be JSON objects');
  }
}

function asObject(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new AppError('invalid', `${what} must be an object`);
  return value as Record<string, unknown>;
}

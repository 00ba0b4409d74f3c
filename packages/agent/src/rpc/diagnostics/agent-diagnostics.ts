// SPDX-License-Identifier: MPL-2.0
// The Agent.* diagnostics RPCs: logs, profiles and host data. A server serves them for itself and for its nodes, and a
// client serves them over the connection that it opened.

import type {
  Agent_Host,
  Agent_Monitor,
  Agent_MonitorExport,
  Agent_Profile,
  HostData,
  ReplyOf,
  RequestOf,
} from '@serai/api';
import { AppError, type Clock, type LogLevel } from '#base';
import type { RpcStream } from '../caller.ts';
import { type LogExportSource, logExportSource } from './log-export.ts';
import { monitorFrames } from './monitor-frames.ts';

/** The minimum level and format of a streamed agent log. */
export interface MonitorOptions {
  readonly level: LogLevel;
  readonly json: boolean;
}

/** A captured profile of the agent process. */
export interface ProfileResult {
  readonly contentType: string;
  readonly text: string;
}

/** Provides an agent's diagnostics: its log stream, profiles and host data. */
export interface AgentDiagnostics {
  /** Whether profiles and host data are available: `enable_debug` is set, or ACLs control access. */
  readonly debug: boolean;
  /** Log lines with their newline, from now on, until the signal aborts. */
  monitor(options: MonitorOptions, signal: AbortSignal): AsyncIterable<string>;
  /** The stored log, in chunks. */
  exportLog(source: LogExportSource, signal: AbortSignal): AsyncIterable<string>;
  /** Captures a profile of the running process. `kind` is Go's pprof name. */
  profile(kind: string, seconds: number, signal: AbortSignal): Promise<ProfileResult>;
  /** Returns information about the host, with secrets redacted. */
  host(): Promise<HostData>;
}

/** The diagnostics provider of an agent that exposes none: every call fails. */
export const noDiagnostics: AgentDiagnostics = {
  debug: false,
  monitor: noLog,
  exportLog: noLog,
  profile: () => Promise.reject(denied()),
  host: () => Promise.reject(denied()),
};

const levels: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error'];

/** Parses a log level name, ignoring case. @throws AppError `invalid` */
export function logLevelOf(text: string): LogLevel {
  const level = levels.find((known) => known === text.toLowerCase());
  if (!level) throw new AppError('invalid', `Unknown log level: ${text.slice(0, 100)}`);
  return level;
}

/** The agent whose log is streamed, and the signal that ends the stream. */
interface LogStreamContext {
  readonly diagnostics: AgentDiagnostics;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Serves Agent.Monitor: streams the agent's log until the caller disconnects. */
export async function serveMonitor(
  request: RequestOf<typeof Agent_Monitor>,
  stream: RpcStream,
  agent: LogStreamContext,
): Promise<void> {
  const options = { level: logLevelOf(request.LogLevel || 'info'), json: request.LogJSON };
  const lines = agent.diagnostics.monitor(options, agent.signal);
  const frames = monitorFrames(lines, { plain: request.PlainText, clock: agent.clock });
  try {
    for await (const Payload of frames) await stream.send({ Error: null, Payload });
  } catch (error) {
    // The reader has disconnected, so the error cannot be reported.
    if (!agent.signal.aborted) throw error;
  }
}

/** Returns the frames of an agent's stored log. @throws AppError `invalid` */
export function logExportFrames(
  request: RequestOf<typeof Agent_MonitorExport>,
  { diagnostics, clock, signal }: LogStreamContext,
): AsyncGenerator<Uint8Array> {
  return monitorFrames(diagnostics.exportLog(logExportSource(request), signal), {
    plain: request.PlainText,
    clock,
  });
}

/** Serves Agent.MonitorExport. An interrupted export fails, so that it does not look complete. */
export async function serveLogExport(
  request: RequestOf<typeof Agent_MonitorExport>,
  stream: RpcStream,
  agent: LogStreamContext,
): Promise<void> {
  for await (const Payload of logExportFrames(request, agent)) await stream.send({ Error: null, Payload });
}

/** Serves Agent.Profile. @throws AppError `denied` if debugging is disabled */
export async function serveProfile(
  request: RequestOf<typeof Agent_Profile>,
  agent: { readonly diagnostics: AgentDiagnostics; readonly agentId: string; readonly signal: AbortSignal },
): Promise<ReplyOf<typeof Agent_Profile>> {
  const { diagnostics, agentId, signal } = agent;
  if (!diagnostics.debug) throw denied();
  const { contentType, text } = await diagnostics.profile(kindOf(request), request.Seconds || 1, signal);
  return {
    AgentID: agentId,
    Payload: Buffer.from(text).toString('base64'),
    HTTPHeaders: { 'Content-Type': contentType, 'X-Content-Type-Options': 'nosniff' },
  };
}

/** Serves Agent.Host. @throws AppError `denied` if debugging is disabled */
export async function serveHost(
  diagnostics: AgentDiagnostics,
  agentId: string,
): Promise<ReplyOf<typeof Agent_Host>> {
  if (!diagnostics.debug) throw denied();
  return { AgentID: agentId, HostData: await diagnostics.host() };
}

/** Converts a profile name from the HTTP API's path into the `ReqType` and `Profile` fields of the RPC request. */
export function profileRequest(kind: string): { readonly ReqType: string; readonly Profile: string } {
  if (kind === 'profile') return { ReqType: 'cpu', Profile: '' };
  if (kind === 'cmdline' || kind === 'trace') return { ReqType: kind, Profile: '' };
  return { ReqType: 'lookup', Profile: kind };
}

function kindOf({ ReqType, Profile }: { readonly ReqType: string; readonly Profile: string }): string {
  if (ReqType === 'cpu') return 'profile';
  if (ReqType === 'cmdline' || ReqType === 'trace') return ReqType;
  if (ReqType === 'lookup') return Profile;
  throw new AppError('not-found', `Unknown profile request type: ${ReqType.slice(0, 100)}`);
}

function noLog(): never {
  throw new AppError('unsupported', 'this agent does not show its log');
}

function denied(): AppError {
  return new AppError('denied', 'Permission denied');
}

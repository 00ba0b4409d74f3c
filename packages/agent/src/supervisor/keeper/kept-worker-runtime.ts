// SPDX-License-Identifier: MPL-2.0
// The worker's side of the socket keeper: drops privileges, requests sockets, and receives its configuration from disk
// and from the agent.

import { Socket } from 'node:net';
import { join } from 'node:path';
import { getSystemErrorMessage, getSystemErrorName } from 'node:util';
import { AppError, type Clock, installPaths, Ticker } from '#base';
import { type AgentMessage, agentGrantName, onKeeperMessages, type WorkerMessage } from './protocol.ts';
import { readConfigText } from './stored-config.ts';

/** Interval in milliseconds at which a kept worker looks for a missing agent. */
const reconnectMs = 250;
/** Maximum time in milliseconds that a replaced proxy process keeps serving its open connections. Then it closes them. */
const drainTimeoutMs = 3_600_000;
/** Maximum size in bytes of the reports that a kept worker buffers for a stalled agent. Further ones are not accepted. */
const maxBufferedBytes = 4 * 1024 * 1024;

/**
 * The functions with which an unprivileged network worker process that outlives the agent, such as the mesh proxy,
 * opens its permitted sockets and reports to the agent.
 */
export interface KeptWorkerHost<Report> {
  /**
   * Returns the descriptor of a granted socket, by `socketGrantName`, for `listen({ fd })` or `new Socket({ fd })`. A
   * connecting socket may still be in progress. @throws AppError with the errno name in `context.errno`
   */
  openSocket(name: string): number;
  /** Sends a report to the agent. Returns false if none is connected. */
  report(report: Report): boolean;
}

/**
 * The interface that a network service, such as the mesh proxy, implements to run in a worker process that outlives the
 * agent: it applies configurations and drains connections.
 */
export interface KeptService<Config> {
  /** Applies a complete configuration, and returns what failed under keys of its choice. Also called while draining. */
  apply(config: Config): Readonly<Record<string, string>>;
  /** Takes what the agent sends with `KeptProcess.send`. */
  receive?(reply: unknown): void;
  /** Closes the listeners, which a newer worker serves now, and resolves when the last connection has ended. */
  drain(): Promise<void>;
}

/**
 * The main function of a network worker process that outlives the agent, such as the mesh proxy. Call it from the entry
 * script of a `KeptProcess`. It gives up root before it calls `create`. The installation may be unreadable from then
 * on, so load every module and library first.
 */
export function runKeptWorker<Config, Report>(
  clock: Clock,
  create: (host: KeptWorkerHost<Report>) => KeptService<Config>,
): void {
  const [build = '', uid = ''] = process.argv.slice(2);
  const keeperPid = process.ppid;
  const { openSocket, exitWithKeeper } = loadSocketAddon();
  const stored = readStoredConfig<Config>();
  dropPrivileges(Number(uid));
  // Without its keeper, a worker can't open sockets, and its listeners would block those of the next one.
  exitWithKeeper();
  if (process.ppid !== keeperPid) process.exit(1);
  let agent: Socket | undefined;
  let draining = false;
  const send = (message: WorkerMessage<Report>): boolean => {
    if (!agent?.writable || agent.writableLength > maxBufferedBytes) return false;
    agent.write(`${JSON.stringify(message)}\n`);
    return true;
  };
  const service = create({ openSocket, report: (report) => send({ report }) });
  const onMessage = ({ config, revision = 0, drain, reply }: AgentMessage<Config>): void => {
    if (reply !== undefined) service.receive?.(reply);
    if (config !== undefined) send({ applied: { revision, problems: service.apply(config) } });
    if (!drain || draining) return;
    draining = true;
    clock.after(drainTimeoutMs, () => process.exit(0));
    void service.drain().then(() => process.exit(0));
  };
  const connect = (): boolean => {
    try {
      agent = new Socket({ fd: openSocket(agentGrantName), readable: true, writable: true });
    } catch {
      return false;
    }
    agent.once('close', () => reconnect.wake());
    onKeeperMessages(agent, onMessage);
    send({ hello: { pid: process.pid, build, draining } });
    return true;
  };
  const reconnect = new Ticker(clock, reconnectMs, () => !connect(), { unref: false });
  if (stored !== undefined) service.apply(stored);
  if (!connect()) reconnect.wake();
}

function loadSocketAddon(): { openSocket(name: string): number; exitWithKeeper(): void } {
  const addon = { exports: {} as { request(name: string): number; exitWithKeeper(): void } };
  process.dlopen(addon, join(installPaths.native, 'prebuilt', `serai-sockets-${process.arch}.node`));
  const openSocket = (name: string): number => {
    const fd = addon.exports.request(name);
    if (fd >= 0) return fd;
    throw new AppError('unavailable', getSystemErrorMessage(fd), {
      context: { errno: getSystemErrorName(fd) },
    });
  };
  return { openSocket, exitWithKeeper: addon.exports.exitWithKeeper };
}

/** A missing or damaged file only means that the worker waits for its agent. */
function readStoredConfig<Config>(): Config | undefined {
  try {
    return JSON.parse(readConfigText('.'));
  } catch {
    return undefined;
  }
}

/** Changing the user also clears all capabilities and makes the process's memory unreadable for that user. */
function dropPrivileges(id: number): void {
  process.chdir('/');
  if (process.getuid?.() !== 0) return;
  if (!(id > 0)) throw new AppError('invalid', 'a kept worker needs a user ID other than 0');
  process.setgroups?.([]);
  process.setgid?.(id);
  process.setuid?.(id);
}

// SPDX-License-Identifier: MPL-2.0
// The location and layout of the data directory that "serai up" and "serai join" use.

import { accessSync, existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { localPlatform, UsageError } from '#base';

/** The paths of the files in an agent's data directory. */
export interface DataDirLayout {
  /** Absolute path. */
  readonly dataDir: string;
  /** The generated configuration, which the user may edit. */
  readonly configFile: string;
  readonly pidFile: string;
  /** Names the command that waits for the agent's service to start, and then saves the CLI's context itself. */
  readonly starterFile: string;
  /** The configuration that the agent is running with. */
  readonly statusFile: string;
  readonly logFile: string;
  /** The standard error of the last start. */
  readonly errorFile: string;
  /** The join token, until it is used. */
  readonly tokenFile: string;
  /** If this file exists, the server leaves the cluster when it stops. */
  readonly leaveFile: string;
  /** The server's etcd membership record. */
  readonly memberFile: string;
  /** A link to the secret of a server's machine token, which is in memory. */
  readonly machineTokenFile: string;
  /** The lasting management token of releases up to 0.6.0. The agent deletes it once all servers are upgraded. */
  readonly operatorTokenFile: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Maximum size in bytes of the `-data-dir` path of `serai up` and `serai join`. CSI plugins need a much shorter one,
 * because the paths of their sockets below it are limited to 107 bytes.
 */
const maxPathBytes = 200;

const machineDirectory = '/var/lib/serai';

/** Returns the paths of the files in an agent's data directory. */
export function dataDirLayout(dataDir: string): DataDirLayout {
  return {
    dataDir,
    configFile: join(dataDir, 'serai.hcl'),
    pidFile: join(dataDir, 'serai.pid'),
    starterFile: join(dataDir, 'starter.pid'),
    statusFile: join(dataDir, 'running.json'),
    logFile: join(dataDir, 'log', 'serai.log'),
    errorFile: join(dataDir, 'log', 'start.log'),
    tokenFile: join(dataDir, 'join-token'),
    leaveFile: join(dataDir, 'leave'),
    memberFile: join(dataDir, 'server', 'etcd', 'member.json'),
    machineTokenFile: join(dataDir, 'machine-token'),
    operatorTokenFile: join(dataDir, 'operator-token'),
  };
}

/** Returns whether a data directory holds the state of a server or a client, or undefined if it holds none. */
export function storedRole({ dataDir }: DataDirLayout): 'server' | 'client' | undefined {
  const has = (path: string): boolean => existsSync(join(dataDir, path));
  if (['server/node-id', 'server/state', 'server/etcd'].some(has)) return 'server';
  // A client with a `state_dir` elsewhere leaves only the last two here.
  const ofClient = ['client/client-id', 'client/pki/certificate.pem', 'alloc', 'protections.json'];
  return ofClient.some(has) ? 'client' : undefined;
}

const hasAgent = (layout: DataDirLayout): boolean =>
  existsSync(layout.configFile) || storedRole(layout) !== undefined;

/** Resolves `-data-dir`. The default is /var/lib/serai for root, and a per-user directory for others. */
export function dataDirectory(
  given: string,
  of: { readonly cwd: string; readonly env: Environment; readonly isRoot: boolean },
): string {
  const path = given === '' ? defaultDirectory(of) : resolve(of.cwd, given);
  if (Buffer.byteLength(path) > maxPathBytes)
    throw new UsageError(`-data-dir is longer than ${maxPathBytes} bytes: choose a shorter path`);
  return path;
}

/**
 * Resolves the data directory for "serai up" and "serai down". Without `-data-dir`, it is the one in the CLI's saved
 * connection settings if an agent exists there, or else the default.
 */
export function currentDataDirectory(
  given: string,
  of: { readonly cwd: string; readonly env: Environment; readonly isRoot: boolean },
  saved: string | undefined,
): string {
  const known = given === '' && saved ? dataDirLayout(saved) : undefined;
  return dataDirectory(known && hasAgent(known) ? known.dataDir : given, of);
}

/**
 * Returns the data directory of a cluster that the packaged systemd unit created up to 0.2.0, if there is one. That
 * unit had no -data-dir, so with `User=serai` it used a directory below that user's home, which is the packaged data
 * directory.
 */
export function serviceUserDirectory(dataDir: string): string | undefined {
  const nested = join(dataDir, '.local', 'share', 'serai');
  return dataDir === machineDirectory && hasAgent(dataDirLayout(nested)) ? nested : undefined;
}

/**
 * Returns what "serai up" or "serai join" set up in a default data directory: this user's server or client, an agent
 * of root, or nothing.
 */
export function defaultAgent(env: Environment): 'server' | 'client' | 'root' | 'none' {
  const isRoot = process.getuid?.() === 0;
  const own = isRoot || env['HOME'] ? dataDirLayout(defaultDirectory({ env, isRoot })) : undefined;
  if (own && existsSync(own.configFile)) return storedRole(own) ?? 'server';
  try {
    accessSync(dataDirLayout(machineDirectory).configFile);
    return 'root';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? 'root' : 'none';
  }
}

/** Returns advice for a user who has no agent of their own on a machine where root's is running. */
export function rootAgentAdvice(own: DataDirLayout): string | undefined {
  const isForeign = process.getuid?.() !== 0 && own.dataDir !== machineDirectory && !hasAgent(own);
  if (!isForeign || !existsSync(dataDirLayout(machineDirectory).pidFile)) return undefined;
  return `The agent in ${machineDirectory} belongs to root. To manage it, run this command with sudo.`;
}

function defaultDirectory({ env, isRoot }: { env: Environment; isRoot: boolean }): string {
  if (isRoot) return machineDirectory;
  const data = env['XDG_DATA_HOME'];
  if (data && isAbsolute(data)) return join(data, 'serai');
  const home = env[localPlatform.homeVariable];
  if (!home) throw new UsageError('neither HOME nor XDG_DATA_HOME is set: give -data-dir');
  return join(home, '.local', 'share', 'serai');
}

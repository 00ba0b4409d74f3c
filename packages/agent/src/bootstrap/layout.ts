// SPDX-License-Identifier: MPL-2.0
// Where things lie in the data directory of an agent that "serai up" or "serai join" started.

import { existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { UsageError } from '#base';

export interface Layout {
  /** absolute */
  readonly dataDir: string;
  /** configuration, written once, the user's from then on */
  readonly configFile: string;
  readonly pidFile: string;
  /** The configuration that the agent is running with. */
  readonly statusFile: string;
  readonly logFile: string;
  /** what the process wrote to standard error at its last start */
  readonly errorFile: string;
  /** join token, until it was used */
  readonly tokenFile: string;
  /** while it is there, the agent gives up its place among the servers when it ends */
  readonly leaveFile: string;
  /** what a server holds of the state when it shares it with others */
  readonly memberFile: string;
  /** secret of the first ACL token, of a server */
  readonly operatorTokenFile: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Maximum size in bytes of the `-data-dir` path. Longer paths are rejected, because socket paths below it are limited
 * to 107 bytes.
 */
const maxPathBytes = 200;

const machineDirectory = '/var/lib/serai';

export function layoutOf(dataDir: string): Layout {
  return {
    dataDir,
    configFile: join(dataDir, 'serai.hcl'),
    pidFile: join(dataDir, 'serai.pid'),
    statusFile: join(dataDir, 'running.json'),
    logFile: join(dataDir, 'log', 'serai.log'),
    errorFile: join(dataDir, 'log', 'start.log'),
    tokenFile: join(dataDir, 'join-token'),
    leaveFile: join(dataDir, 'leave'),
    memberFile: join(dataDir, 'server', 'etcd', 'member.json'),
    operatorTokenFile: join(dataDir, 'operator-token'),
  };
}

/** The role of the agent whose state the directory holds; undefined if it holds none. */
export function storedRole({ dataDir }: Layout): 'server' | 'client' | undefined {
  const has = (path: string): boolean => existsSync(join(dataDir, path));
  if (['server/node-id', 'server/state', 'server/etcd'].some(has)) return 'server';
  // A client with a `state_dir` elsewhere leaves only the last two here.
  const ofClient = ['client/client-id', 'client/pki/certificate.pem', 'alloc', 'protections.json'];
  return ofClient.some(has) ? 'client' : undefined;
}

const hasAgent = (layout: Layout): boolean =>
  existsSync(layout.configFile) || storedRole(layout) !== undefined;

/** What was given, or the usual place: of the machine for root, of the user for others. */
export function dataDirectory(
  given: string,
  of: { readonly cwd: string; readonly env: Environment; readonly isRoot: boolean },
): string {
  const path = given === '' ? usualDirectory(of) : resolve(of.cwd, given);
  if (Buffer.byteLength(path) > maxPathBytes)
    throw new UsageError(`-data-dir is longer than ${maxPathBytes} bytes: choose a shorter path`);
  return path;
}

/**
 * The directory that "serai up" and "serai down" mean without -data-dir: of the agent that commands go to, if its
 * configuration or state is on this machine; else the usual place.
 */
export function ownDataDirectory(
  given: string,
  of: { readonly cwd: string; readonly env: Environment; readonly isRoot: boolean },
  saved: string | undefined,
): string {
  const known = given === '' && saved ? layoutOf(saved) : undefined;
  return dataDirectory(known && hasAgent(known) ? known.dataDir : given, of);
}

/**
 * Up to 0.2.0 the packaged unit had no -data-dir, so with `User=serai` it created its cluster below that user's home,
 * which is the packaged data directory. Returns that cluster's directory, if there is one.
 */
export function serviceUserDirectory(dataDir: string): string | undefined {
  const nested = join(dataDir, '.local', 'share', 'serai');
  return dataDir === machineDirectory && hasAgent(layoutOf(nested)) ? nested : undefined;
}

function usualDirectory({ env, isRoot }: { env: Environment; isRoot: boolean }): string {
  if (isRoot) return machineDirectory;
  const data = env['XDG_DATA_HOME'];
  if (data && isAbsolute(data)) return join(data, 'serai');
  const home = env['HOME'];
  if (!home) throw new UsageError('neither HOME nor XDG_DATA_HOME is set: give -data-dir');
  return join(home, '.local', 'share', 'serai');
}

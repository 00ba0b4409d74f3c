// SPDX-License-Identifier: MPL-2.0
// The sandbox of a fetcher: a private root with the machine's programs (read-only) and one writable directory, its own PID
// namespace and an unused user ID. It shares only the network with the node. sandbox.sh builds it with util-linux; an agent
// without root does so in a user namespace.

import { installPaths } from '#base';
import type { SessionSpec } from '#supervisor';

/** The paths, user and environment of the sandbox for the child process that downloads an artifact. */
export interface FetcherSandboxOptions {
  /** An empty directory on which the new root is mounted, in the fetcher's own mount namespace. */
  readonly mountPoint: string;
  /** The fetcher's working directory. */
  readonly directory: string;
  /** Serai's installation directory. `entry` is the fetcher's path in it. */
  readonly installDir: string;
  readonly entry: string;
  readonly node: string;
  /** A user ID that no account on the host has. */
  readonly uid: number;
  /** Final owner of the files. Undefined for the agent's user. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined;
  readonly isRoot: boolean;
  /** Additional host paths to mount read-only. */
  readonly extraPaths: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Set for a process that reads files instead of fetching them. It gets no network, and this many MiB of heap. */
  readonly offline?: { readonly heapMb: number };
}

const nodeFlags = ['--disable-warning=ExperimentalWarning'];
const fetcherSearchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Returns the command that runs the child process that downloads an artifact, inside its sandbox. */
export function sandboxedFetcher(options: FetcherSandboxOptions): SessionSpec {
  const { isRoot, owner, uid, offline } = options;
  const own = isRoot ? { uid: 0, gid: 0 } : undefined;
  const last = owner ?? own;
  const args = [
    'unshare',
    ...(isRoot ? [] : ['--user', '--map-root-user']),
    ...(offline ? ['--net'] : []),
    ...['--mount', '--propagation', 'private', '--pid', '--fork', '--kill-child'],
    ...['sh', installPaths.asset('artifact/sandbox.sh')],
    options.mountPoint,
    options.directory,
    options.installDir,
    options.entry,
    options.node,
    isRoot ? String(uid) : '0',
    last ? `${last.uid}:${last.gid}` : '',
    [...nodeFlags, ...(offline ? [`--max-old-space-size=${offline.heapMb}`] : [])].join(' '),
    ...options.extraPaths,
  ];
  return {
    label: 'artifact',
    command: '/bin/sh',
    args: ['sh', '-c', 'exec "$@"', 'sh', ...args],
    env: { ...options.env, PATH: fetcherSearchPath },
    workDir: '/',
  };
}

/**
 * Returns the command that runs an artifact download process without a sandbox, as the agent's user. Its home is empty
 * unless the operator passes HOME on.
 */
export function unsandboxedFetcher(options: FetcherSandboxOptions): SessionSpec {
  const { directory, installDir, entry, node, owner, isRoot } = options;
  const give = isRoot && owner ? 'chown -hR "$owner" "$work"' : ':';
  return {
    label: 'artifact',
    command: '/bin/sh',
    args: [
      ...['sh', '-c', `owner=$1 work=$2; shift 2; status=0; "$@" || status=$?; ${give}; exit $status`, 'sh'],
      ...[owner ? `${owner.uid}:${owner.gid}` : '', directory],
      ...[node, ...nodeFlags, `${installDir}/${entry}`, directory, `${directory}/private`],
    ],
    env: {
      ...('HOME' in options.env ? {} : { HOME: `${directory}/private`, GIT_CONFIG_NOSYSTEM: '1' }),
      PATH: fetcherSearchPath,
      ...options.env,
    },
    workDir: '/',
  };
}

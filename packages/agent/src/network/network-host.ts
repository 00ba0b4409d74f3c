// SPDX-License-Identifier: MPL-2.0
// The host access that networking needs: commands, and files under /proc and /sys.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { commandSearchPath } from '#base';
import { type RunHostCommand, runHostCommand } from './host-command.ts';
import { watchHostNetwork } from './host-watch.ts';
import { isNamespace } from './namespaces.ts';

/** The host commands and kernel files that allocation networking uses. */
export interface NetworkHost {
  readonly run: RunHostCommand;
  /** Returns undefined if the file is missing. */
  readonly read: (path: string) => Promise<string | undefined>;
  /** Returns the names in a directory, or none if it is missing. */
  readonly list: (path: string) => Promise<string[]>;
  /** Writes a kernel setting under /proc/sys or /sys. */
  readonly set: (path: string, value: string) => Promise<void>;
  /** Creates a file and its directory, unless the file exists. Returns whether it did. */
  readonly createIfMissing: (path: string, text: string) => boolean;
  readonly isNamespace: (path: string) => Promise<boolean>;
  readonly exists: (path: string) => Promise<boolean>;
  readonly hasCommand: (name: string) => Promise<boolean>;
  /** Reports changes of the kernel's rules, routes and links until it resolves. Without it, they are polled. */
  readonly watch?: typeof watchHostNetwork;
  /** Whether the agent may create namespaces. */
  readonly isRoot: boolean;
}

/**
 * The default access to the host's commands and kernel files for setting up allocation networks, as opposed to a test
 * double.
 */
export const networkHost: NetworkHost = {
  run: runHostCommand,
  read: (path) => readFile(path, 'utf8').catch(() => undefined),
  list: (path) => readdir(path).catch(() => []),
  set: (path, value) => writeFile(path, value),
  createIfMissing: (path, text) => {
    if (existsSync(path)) return false;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { flag: 'wx' });
    return true;
  },
  isNamespace,
  // Synchronous, because fingerprinters repeat these lookups, and the thread pool costs many times more than they do.
  exists: async (path) => existsSync(path),
  hasCommand: async (name) =>
    commandSearchPath()
      .split(':')
      .some((directory) => existsSync(join(directory, name))),
  watch: watchHostNetwork,
  isRoot: process.getuid?.() === 0,
};

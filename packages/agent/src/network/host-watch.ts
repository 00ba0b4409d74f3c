// SPDX-License-Identifier: MPL-2.0
// Receives the kernel's network events through a native helper (supervisor/native/netwatch.c), since Node can't open netlink.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { installPaths } from '#base';

/**
 * Calls `onChange` once it has subscribed, and within a second of each change of nftables rules, links, or IPv4 addresses,
 * routes and routing rules. Resolves when it is aborted or the helper has exited, and rejects if that can't be started.
 */
export function watchHostNetwork(onChange: () => void, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const helper = spawn(join(installPaths.native, 'prebuilt', `serai-netwatch-${process.arch}`), [], {
      argv0: 'serai-netwatch',
      // Keeps the terminal's signals from it. It exits when its standard input closes, so it can't outlive the agent.
      detached: true,
      cwd: '/',
      env: {},
      stdio: ['pipe', 'pipe', 'ignore'],
      signal,
      killSignal: 'SIGKILL',
    });
    helper.on('error', (error) => {
      if (!signal.aborted) reject(error);
    });
    helper.once('close', () => resolve());
    helper.stdout.on('data', onChange);
  });
}

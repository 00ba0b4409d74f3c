// SPDX-License-Identifier: MPL-2.0
// Opens URLs in the user's browser.

import { spawn } from 'node:child_process';

const openers: Readonly<Record<string, readonly string[]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** Opens a URL in the default browser. Resolves once the opener process has started. */
export function openBrowser(url: string): Promise<void> {
  const [program = 'xdg-open', ...args] = openers[process.platform] ?? ['xdg-open'];
  return new Promise((resolve, reject) => {
    const child = spawn(program, [...args, url], { stdio: 'ignore', detached: true });
    child.once('error', () =>
      reject(new Error(`cannot start a browser with ${program}: open ${url} manually`)),
    );
    child.once('spawn', () => {
      child.unref();
      resolve();
    });
  });
}

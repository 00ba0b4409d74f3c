// SPDX-License-Identifier: MPL-2.0
// Removes the mounts of killed agents, which would keep their directories from being deleted.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

export function unmountBelow(directory: string): void {
  const paths = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .flatMap((line) => line.split(' ')[4] ?? [])
    .filter((path) => path.startsWith(`${directory}/`));
  // Unmount in reverse order.
  for (const path of paths.reverse()) execFileSync('umount', ['-l', path], { stdio: 'ignore' });
}

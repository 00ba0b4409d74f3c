// SPDX-License-Identifier: MPL-2.0
// Plays steps on a machine of their own: a network without a way out, and separate processes and system directories.

import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { removeCgroups } from '../../integration/docker/docker-box.ts';
import { asLines, type Outcome, readLines, type Step } from './recording.ts';

const prepare = `
ip link set lo up
ip link add eth0 type bridge; ip addr add 10.77.0.1/24 dev eth0; ip link set eth0 up
hostname replay
mount --bind -o ro /etc /etc
for each in /var/lib /var/log /run; do mount -t tmpfs -o mode=755 tmpfs $each; done
"$@"
grep -hos 'serai.slice/task-[^/]*' /proc/[0-9]*/cgroup || true`;

/** Runs steps with the CLI and the agent of a built checkout, and returns their outcomes. Needs root. */
export async function play(checkout: string, steps: readonly Step[]): Promise<Outcome[]> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-replay-'));
  try {
    chmodSync(directory, 0o755);
    writeFileSync(join(directory, 'steps.jsonl'), asLines(steps));
    const namespaces = ['--uts', '--net', '--pid', '--ipc', '--mount', '--mount-proc', '--kill-child'];
    const player = [process.execPath, join(import.meta.dirname, 'player.ts'), checkout, directory];
    const running = promisify(execFile)('unshare', [...namespaces, 'sh', '-ec', prepare, 'sh', ...player], {
      env: {
        PATH: `${process.env['PATH']}:/usr/sbin`,
        HOME: '/var/lib/home',
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
        SERAI_TEST_NO_DISK_ALERTS: '1',
        TZ: 'UTC',
      },
    });
    running.child.stdin?.end();
    // The tasks end with the namespaces, but their cgroups don't.
    for (const name of new Set((await running).stdout.match(/^serai\.slice\/task-.+/gm))) removeCgroups(name);
    return readLines(join(directory, 'outcomes.jsonl'));
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

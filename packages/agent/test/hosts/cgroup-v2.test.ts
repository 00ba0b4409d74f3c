// SPDX-License-Identifier: MPL-2.0
// Limits and statistics on a kernel with only cgroup v2. User-mode Linux boots one from the host's files in seconds.

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Machine, skipWithoutMachines } from '../e2e/machines/stage/machine.ts';
import { root, runProgram } from '../e2e/stage/program.ts';

const kernel = '/usr/bin/linux.uml';
const skip = skipWithoutMachines() || (!existsSync(kernel) && 'needs user-mode-linux');

const group = (name: string, driver: string, script: string): string => `
  group "${name}" {
    restart { attempts = 0 }
    reschedule { attempts = 0 }
    task "${name}" {
      driver = "${driver}"
      config {
        command = "/bin/sh"
        args    = ["-c", "${script}"]
      }
      resources {
        cpu    = 700
        memory = 32
      }
    }
  }`;
const job = `job "limits" {
  type = "batch"
  ${group('hungry', 'exec', 'exec dd if=/dev/zero of=/dev/null bs=200M count=1')}
  ${group('idle', 'exec', 'exec sleep 9999')}
}`;

const init = (directory: string): string => `#!/bin/sh
export PATH=${root}:/usr/sbin:/usr/bin HOME=/run/home TMPDIR=/run/tmp
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run; mkdir -m 1777 /run/tmp; mkdir /run/home /dev/pts; mount -t devpts devpts /dev/pts; ip link set lo up
mkdir -p /run/serai/serai.hcl.d; echo 'client { cpu_total_compute = 4000 }' >/run/serai/serai.hcl.d/cpu.hcl
serai up -data-dir=/run/serai -bind=127.0.0.1 && serai job run -detach ${directory}/job.hcl || busybox poweroff -f
until serai job allocs -json limits | grep -q '"oom_killed": "true"'; do sleep 5; done
echo "result: the hungry task was killed for its memory"
until id=$(serai job allocs limits | awk '$3 == "idle" && $6 == "running" { print $1 }') && [ "$id" ]; do sleep 5; done
cd /sys/fs/cgroup/serai.slice/task-*idle*
echo "result: memory.max $(cat memory.max), cpu.weight $(cat cpu.weight)"
echo "result: $(serai operator api /v1/client/allocation/$(ls /run/serai/alloc | grep ^$id)/stats)"
busybox poweroff -f
`;

test('under cgroup v2, exec tasks get their limits, are reported as out of memory, and have statistics', {
  skip,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-uml-'));
  const machine = await Machine.boot('uml');
  t.after(async () => {
    await machine.off();
    rmSync(directory, { recursive: true, force: true });
  });
  writeFileSync(join(directory, 'job.hcl'), job);
  writeFileSync(join(directory, 'init'), init(directory), { mode: 0o755 });
  const options = `mem=2G root=/dev/root rootfstype=hostfs ro quiet init=${directory}/init con=null con0=null,fd:1 uml_dir=${directory}`;
  // The kernel keeps its memory in TMPDIR, and a container's /dev/shm is too small and noexec. Its console needs a pipe.
  const boot = `mount -t tmpfs -o size=3G uml "$TMPDIR" && ${kernel} ${options} | cat`;
  const { stdout, stderr } = await runProgram(['-c', boot], {
    program: 'sh',
    enter: machine.enter(),
    env: { TMPDIR: '/dev/shm' },
    timeoutMs: 500_000,
  });
  // The kernel panics before it has started its first process.
  if (stdout.includes('ptrace set fp regs failed'))
    return t.skip("this User-mode Linux can't save this CPU's registers, as with Intel's AMX");
  const [killed, limits, stats = '{}'] = [...stdout.matchAll(/^result: (.*?)\r?$/gm)].map(([, text]) => text);
  assert.equal(killed, 'the hungry task was killed for its memory', stdout + stderr);
  assert.match(limits ?? '', /^memory\.max 33554432, cpu\.weight (27|7\d)$/);
  const { Usage } = JSON.parse(stats).ResourceUsage.MemoryStats;
  assert.ok(Usage > 0 && Usage < 33_554_432, stats);
});

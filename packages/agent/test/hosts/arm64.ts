// SPDX-License-Identifier: MPL-2.0
// `npm run scenario arm64`: the arm64 package's Node and native helpers under QEMU's user-mode emulation.
// It needs Linux 6.7, where a user namespace can register an emulator without affecting the host.
// The emulator has no seccomp, so sandboxed tasks can't be tested.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Machine } from '../e2e/machines/stage/machine.ts';
import { runProgram } from '../e2e/stage/program.ts';
import { buildPackages } from './images.ts';

const job = `job "web" {
  group "web" {
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo started; exec busybox httpd -f -p 127.0.0.1:8080 -h local"]
      }
      template {
        destination = "local/index.html"
        data        = "{{ env \\"attr.cpu.arch\\" }} {{ with nomadVar \\"nomad/jobs/web\\" }}{{ .word }}{{ end }}"
      }
    }
  }
}`;

const script = `mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
mount -t overlay -o lowerdir=/usr/lib:/usr/aarch64-linux-gnu/lib libraries /usr/lib
cd; dpkg-deb --extract "$1" package
export PATH=$HOME/package/usr/lib/serai:/usr/sbin:/usr/bin
ip link set lo up
serai up -data-dir=$HOME/data -bind=127.0.0.1
serai var put nomad/jobs/web word=hello
serai job run -detach job.hcl
until page=$(curl -s http://127.0.0.1:8080/); do sleep 2; done
echo "page: $page"
echo "log: $(serai alloc logs -job web)"
serai down -stop-tasks
curl -s http://127.0.0.1:8080/ || echo "curl: $?"`;

test("the arm64 package's agent runs a job with a variable, keeps its log, and stops it", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-arm64-'));
  const machine = await Machine.boot('arm64');
  t.after(async () => {
    await machine.off();
    rmSync(directory, { recursive: true, force: true });
  });
  const { deb } = await buildPackages(join(directory, 'release'), { arch: 'arm64' });
  writeFileSync(join(directory, 'job.hcl'), job);

  const namespaces = ['--map-root-user', '--mount', '--net'];
  const { code, stdout, stderr } = await runProgram([...namespaces, 'sh', '-ec', script, 'sh', deb], {
    program: 'unshare',
    enter: machine.enter(),
    env: { HOME: directory },
    timeoutMs: 900_000,
  });

  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, /^page: arm64 hello\nlog: started\n[\s\S]*^curl: 7$/m);
});

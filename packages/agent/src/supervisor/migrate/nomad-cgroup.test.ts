// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { processesOfCgroup } from './nomad-cgroup.ts';

test("the processes of a task's cgroup are found with cgroup v1 and v2, and those of other tasks are not", async (t) => {
  const procDir = await mkdtemp(join(tmpdir(), 'serai-proc-'));
  t.after(() => rm(procDir, { recursive: true, force: true, maxRetries: 10 }));
  const cgroups = {
    1: '6:freezer:/nomad/a1.web\n3:cpuset:/nomad/share\n0::/\n',
    2: '0::/nomad.slice/share.slice/a1.web.scope\n',
    3: '6:freezer:/nomad/a1.web2\n0::/\n',
    4: '6:freezer:/nomad/a1.web.scope\n0::/\n',
    5: '0::/nomad.slice/share.slice/a2.web.scope\n',
    6: undefined,
    self: '0::/nomad.slice/share.slice/a1.web.scope\n',
  };
  for (const [pid, text] of Object.entries(cgroups)) {
    await mkdir(join(procDir, pid));
    if (text) await writeFile(join(procDir, pid, 'cgroup'), text);
  }
  assert.deepEqual(processesOfCgroup('a1.web', procDir).sort(), [1, 2]);
});

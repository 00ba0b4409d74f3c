// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { normalPriorityCgroup, raiseCpuPriority } from './cpu-priority.ts';

/** Returns a directory that stands for both /proc/self and the root cgroup. */
function host(t: TestContext, version: 1 | 2, path: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'cpu-priority-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const type = version === 1 ? 'cgroup cgroup rw,cpu,cpuacct' : 'cgroup2 cgroup2 rw';
  const membership = version === 1 ? `3:cpuset:/\n2:cpu,cpuacct:${path}\n0::/\n` : `0::${path}\n`;
  writeFileSync(join(directory, 'mountinfo'), `30 25 0:26 / ${directory} rw - ${type}\n`);
  writeFileSync(join(directory, 'cgroup'), membership);
  return directory;
}

for (const [version, file, weight] of [
  [1, 'cpu.shares', '10240'],
  [2, 'cpu.weight', '1000'],
] as const) {
  test(`cgroup v${version}: an agent in the root cgroup gets a higher weight, and its tasks return to the root`, (t) => {
    const root = host(t, version, '/');
    raiseCpuPriority(root);
    const read = (name: string): string => readFileSync(join(root, 'serai-agent', name), 'utf8');
    assert.deepEqual([read(file), read('cgroup.procs')], [weight, String(process.pid)]);
    const raised = host(t, version, '/serai-agent');
    assert.equal(normalPriorityCgroup(raised), raised);
  });

  test(`cgroup v${version}: neither the agent nor its tasks leave someone else's cgroup`, (t) => {
    const root = host(t, version, '/system.slice/serai.service');
    raiseCpuPriority(root);
    assert.equal(existsSync(join(root, 'serai-agent')), false);
    assert.equal(normalPriorityCgroup(root), undefined);
  });
}

test("a container's root cgroup is left alone", (t) => {
  const root = host(t, 2, '/');
  writeFileSync(join(root, 'cgroup.type'), 'domain');
  raiseCpuPriority(root);
  assert.equal(existsSync(join(root, 'cgroup.subtree_control')), false);
});

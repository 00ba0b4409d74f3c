// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Conditions } from '#base';
import { VirtualClock } from '#testing';
import type { AgentBase } from './agent-base.ts';
import type { Late } from './late.ts';
import { watchDisks } from './watch-disks.ts';

/** Returns the condition of a disk of 4 MiB with files of these sizes in MiB, or undefined without root. */
async function conditionOf(t: TestContext, files: Record<string, number>) {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-disks-'));
  const root = directory.path;
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=4m', 'tmpfs', root]).status !== 0) return undefined;
  using _mounted = { [Symbol.dispose]: () => void execFileSync('umount', ['-l', root]) };
  for (const [name, mib] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), Buffer.alloc(mib * 2 ** 20));
  }

  const clock = new VirtualClock();
  const conditions = new Conditions(clock);
  const raised = new Promise<void>((resolve) => conditions.onChange(resolve));
  const lifecycle = { onStop: (_name: string, stop: () => Promise<void>) => t.after(stop) };
  const late = {
    client: { node: { Drivers: { docker: { Healthy: true } } } },
    drivers: { get: () => ({ dataRoot: async () => root }) },
  };
  const options = { client: { stateDir: join(root, 'client'), allocDir: join(root, 'alloc') } };
  const env = t.mock.property(process, 'env', {});
  watchDisks({ clock, conditions, lifecycle, options } as unknown as AgentBase, late as unknown as Late);
  env.mock.restore();
  await clock.advance(30_000);
  await raised;
  return { root, ...conditions.list[0] };
}

test("a full disk of Docker's is reported with its largest user", async (t) => {
  const condition = await conditionOf(t, { 'volumes/rows': 3, layer: 1 });
  if (!condition) return t.skip('needs root');
  const { root, kind, fix = '', command } = condition;
  assert.match(fix, /Largest: Docker's volumes \(3 MiB\), Docker's other data \(1 MiB\)/);
  assert.deepEqual([kind, command], ['critical', `du -xh -d1 ${root}/volumes`]);
});

test('what restores keep and stage is named, with the way to free it', async (t) => {
  const condition = await conditionOf(t, { 'host_volumes/kept/a': 3, 'host_volumes/staging/b': 1 });
  if (!condition) return t.skip('needs root');
  assert.match(condition.fix ?? '', /Largest: kept copies.* \(3 MiB\), staged .* \(1 MiB\).*dismiss -delete/);
});

// SPDX-License-Identifier: MPL-2.0
// Starts a kept container again, in the same allocation and in later ones. Runs inside the sandbox.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import type { TestContext } from 'node:test';
import { must } from '#base';
import type { TaskStart } from '#drivers';
import { TaskSandbox } from '../../conformance/drivers/task-sandbox.ts';
import type { DockerDaemon } from './docker-box.ts';
import { type Config, DockerFixture, never, openDriver, testImage } from './docker-fixture.ts';

/** Prints the number of its starts, and what it gets from its allocation. */
const script = `echo >>/starts
echo $(wc -l </starts) $NOMAD_ALLOC_ID $TOKEN $(cat /local/from) $(readlink /proc/self/ns/net)
[ ! -e /local/stay ] || exec sleep 600; exit 3`;

/** Checks which starts get a kept container, and what it has from each. */
export async function checkKeptContainers(t: TestContext, daemon: DockerDaemon): Promise<void> {
  const { driver, sandbox: first } = new DockerFixture(t, daemon);
  const kept = must(driver.kept, 'kept containers');
  const namespaces = must(driver.namespaces, 'namespaces');
  const firstAllocId = first.allocId;
  const listed = (): string =>
    daemon.docker('ps', '-aq', '--filter', `label=serai.first_alloc_id=${firstAllocId}`);
  mkdirSync('/run/netns', { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', '/run/netns']);

  const allocate = async (sandbox = new TaskSandbox(t)) => {
    const { allocId } = sandbox;
    const path = `/run/netns/${allocId}`;
    execFileSync('ip', ['netns', 'add', allocId]);
    const network = await namespaces.adopt({ allocId, firstAllocId, hostname: 'pod', path });
    const env = { NOMAD_ALLOC_ID: allocId, TOKEN: `secret-${allocId}` };
    const request = (overrides: Partial<TaskStart> = {}, config: Config = {}): TaskStart => {
      const settings = { image: testImage, command: 'sh', args: ['-c', script], ...config };
      const task = sandbox.task(driver, {
        firstAllocId,
        network,
        env,
        secretNames: ['TOKEN'],
        ...overrides,
        config: settings,
      });
      writeFileSync(`${task.paths.localDir}/from`, allocId);
      return task;
    };
    return {
      request,
      /** Runs the task to its end, and returns the numbers that all its starts in this allocation have printed. */
      run: async (task = request()): Promise<string> => {
        await driver.start(task);
        assert.equal((await driver.wait(task.id, never)).exitCode, 3);
        await driver.destroy(task.id);
        const rest = ` ${allocId} ${env.TOKEN} ${allocId} net:[${statSync(path).ino}]\n`;
        return sandbox.output().toString().replaceAll(rest, ';');
      },
      end: () => namespaces.destroy(allocId, network),
    };
  };

  const one = await allocate(first);
  assert.equal(await one.run(), '1;');
  assert.equal(await one.run(one.request({ isRestart: true })), '1;2;');
  await one.end();
  assert.equal(await driver.sweep?.(() => false), 0);

  // As after a power cut.
  appendFileSync(daemon.docker('inspect', '-f', '{{.LogPath}}', `web-${firstAllocId}`), '{"log":"ha\0\0');
  const two = await allocate();
  // The earlier allocation's teardown may come late.
  await one.end();
  assert.equal(await two.run(), '3;');
  assert.doesNotMatch(daemon.docker('inspect', ...listed().split('\n')), /secret-/);

  // A link that the task has planted is not followed.
  const planted = two.request();
  rmSync(planted.paths.localDir, { recursive: true });
  symlinkSync('/etc', planted.paths.localDir);
  await assert.rejects(driver.start(planted), /symbolic link/);
  rmSync(planted.paths.localDir);

  const staying = two.request();
  writeFileSync(`${staying.paths.localDir}/stay`, '');
  const { handle } = await driver.start(staying);
  // It shares the shim of its pause container.
  const parentOf = (id: string): string =>
    /^PPid:.*/m.exec(
      readFileSync(`/proc/${daemon.docker('inspect', '-f', '{{.State.Pid}}', id)}/status`, 'latin1'),
    )?.[0] ?? id;
  const hasAnnotations = Number.parseInt(daemon.docker('version', '-f', '{{.Server.Version}}'), 10) >= 24;
  assert.equal(new Set(listed().split('\n').map(parentOf)).size, hasAnnotations ? 1 : 2);

  // A rehearsal's copy gets what the links lead to, and keeps the secrets off the disk.
  const directory = mkdtempSync(`${first.base}/copy`);
  const volume = mkdtempSync(`${first.base}/volume`);
  mkdirSync(`${directory}/volume`);
  await driver.scratch?.start(staying, {
    directory,
    volume,
    memoryLimitBytes: 1 << 26,
    guardSpace: async () => async () => {},
  });
  const found = (text: string): number | null => spawnSync('grep', ['-rq', text, directory]).status;
  assert.deepEqual([found(`^${staying.allocId}$`), found('TOKEN=secret-')], [0, 1]);
  await driver.scratch?.remove();

  // Only the same agent and allocation reattach to it.
  const foreign = openDriver(daemon, new TaskSandbox(t));
  const next = openDriver(daemon, first);
  await assert.rejects(foreign.recover(staying, handle), /another task/);
  await assert.rejects(next.recover(one.request(), handle), /another task/);
  await foreign.kept?.remove(firstAllocId, () => true);
  await kept.remove(firstAllocId, () => false);
  assert.equal(await next.recover(staying, handle), true);
  await Promise.all([next.close?.(), foreign.close?.()]);
  assert.equal(await kept.stop(firstAllocId, () => true), 1);
  await driver.destroy(staying.id);

  // Another definition or owner gets a new container.
  const three = await allocate();
  const { owner } = three.request();
  assert.equal(await three.run(), '5;');
  assert.equal(await three.run(three.request({ owner: { ...owner, namespace: 'other' } })), '5;1;');
  assert.equal(
    await three.run(three.request({ owner: { ...owner, namespace: 'other' } }, { init: true })),
    '5;1;1;',
  );
  await three.end();

  const footprints = await kept.footprints(
    firstAllocId,
    statSync(daemon.docker('info', '-f', '{{.DockerRootDir}}')).dev,
  );
  assert.deepEqual(
    footprints.map(({ directories }) => directories.length > 0),
    [true, true],
  );
  assert.deepEqual([await kept.list(), listed().split('\n').length], [[firstAllocId], 2]);
  await kept.remove(firstAllocId, () => true);
  assert.deepEqual([await kept.list(), listed()], [[], '']);
}

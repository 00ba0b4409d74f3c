// SPDX-License-Identifier: MPL-2.0
// Compares health checks that the check repeater runs with those that a real daemon starts.

import assert from 'node:assert/strict';
import { systemClock } from '#base';
import { CheckRepeater } from '../../../src/client/checks/container/repeater.ts';
import { scriptResult } from '../../../src/client/checks/script-session.ts';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { type DockerFixture, never } from './docker-fixture.ts';

/** Prints a process's confinement and what else it inherits. */
const describeItself = `grep -E '^(Uid|Gid|Groups|Umask|Cap|NoNewPrivs|Seccomp|SigBlk|SigIgn)' /proc/self/status
cat /proc/self/cgroup /proc/self/limits /proc/self/oom_score_adj | md5sum
for each in /proc/self/ns/*; do readlink $each; done
pwd; ls /proc/self/fd; cat; echo $SECRET; env | sort | md5sum`;

/** Checks that a repeated command has the same confinement and results, and that it can be killed. */
export async function checkRepeatedCommands(docker: DockerFixture): Promise<void> {
  const { driver } = docker;
  // A repeater's connection does not keep the process alive.
  using _alive = setInterval(() => {}, waitTimeoutMs);
  const limits = { group_add: ['77'], ulimit: { nofile: '99' }, readonly_rootfs: true, work_dir: '/etc' };
  const { task } = await docker.begin(
    { command: 'sleep', args: ['600'], network_mode: 'none', ...limits },
    { isCheckedByClient: true, userName: '12:34', env: { SECRET: 'hush' }, secretNames: ['SECRET'] },
  );
  const path = (await driver.checkRepeater?.(task.id)) ?? assert.fail('the container has no repeater');
  const exec = (...command: string[]) => driver.exec(task.id, { ...task, command });
  const once = async (script: string) => scriptResult(await exec('sh', '-c', script), never);
  const repeat = async (script: string) => {
    const repeater = new CheckRepeater(() => exec(path, 'sh', '-c', script), systemClock);
    return { repeater, run: (await repeater.next()) ?? assert.fail('the repeater did not start') };
  };
  const processes = async (): Promise<string> => (await once('ps -o args')).output;

  const expected = await once(describeItself);
  assert.match(expected.output, /Uid:\t12\t.*NoNewPrivs:\t1.*hush/s);
  const same = await repeat(describeItself);
  assert.deepEqual([await same.run(never), await same.run(never)], [expected, expected]);
  assert.match(await processes(), /^\/\.serai\/repeat *$/m, 'its arguments are hidden');
  same.repeater.close();

  const failing = await repeat('mkdir /dev/shm/a || exit 3; yes | head -c 200000');
  assert.deepEqual(await failing.run(never), { exitCode: 0, output: 'y\n'.repeat(1_536) });
  assert.deepEqual(await failing.run(never), await once('mkdir /dev/shm/a || exit 3'));

  const orphan = await repeat('(sleep 0.5; echo late) &');
  assert.deepEqual(await orphan.run(never), { exitCode: 0, output: 'late\n' }, 'an orphan gets no SIGPIPE');
  orphan.repeater.close();

  const hanging = await repeat('if mkdir /dev/shm/b; then sleep 601 & else sleep 602 | cat; fi');
  assert.equal((await hanging.run(never))?.exitCode, 0);
  const late = new AbortController();
  const killed = assert.rejects(hanging.run(late.signal));
  await eventually(
    'the check',
    waitTimeoutMs,
    async () => /^sleep 602/m.test(await processes()) || undefined,
  );
  late.abort();
  await killed;
  await eventually(
    'their exit',
    waitTimeoutMs,
    async () => !/^sleep 602|repeat/m.test(await processes()) || undefined,
  );
  assert.match(await processes(), /^sleep 601/m, 'what an earlier run started is left alone');
}

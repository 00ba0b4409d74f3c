// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { RawExecDriver, type TaskStart } from '#drivers';

class InspectedDriver extends RawExecDriver {
  inspect(task: object) {
    return this.processOf(task as TaskStart, '');
  }
}

const driver = new InspectedDriver(
  { enabled: true, noCgroups: true },
  { supervisor: undefined as never, clock: systemClock, log: nullLogger, coreMhz: 2000 },
);
const paths = { taskDir: '/missing/t', localDir: '/missing/t/local', sharedDir: '/missing/alloc' };

test("a raw_exec task gets its user's variables, unless it sets or denies them", async () => {
  const { env } = await driver.inspect({
    config: driver.parseConfig({ command: '/bin/sh', denied_envvars: ['LOGNAME'] }),
    paths,
    user: { name: 'app', home: '/home/app', uid: 1000, gid: 1000, groups: [] },
    env: { USER: 'other' },
  });
  assert.deepEqual(env, { HOME: '/home/app', USER: 'other' });
});

test('the processes of a raw_exec task have its oom_score_adj', async () => {
  const script = ['-c', 'cat /proc/self/oom_score_adj; true'];
  const config = driver.parseConfig({ command: '/bin/sh', args: script, oom_score_adj: 900 });
  const { command, args } = await driver.inspect({ config, paths, user: null, env: {} });
  assert.equal(execFileSync(String(command), args.slice(1), { encoding: 'utf8' }), '900\n');
});

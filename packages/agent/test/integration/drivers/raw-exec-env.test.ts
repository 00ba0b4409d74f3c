// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { RawExecDriver, type TaskStart } from '#drivers';

class InspectedDriver extends RawExecDriver {
  async envOf(task: object) {
    return (await this.processOf(task as TaskStart, '')).env;
  }
}

test("a raw_exec task gets its user's variables, unless it sets or denies them", async () => {
  const driver = new InspectedDriver(
    { enabled: true, noCgroups: true },
    { supervisor: undefined as never, clock: systemClock, log: nullLogger, coreMhz: 2000 },
  );
  const env = await driver.envOf({
    config: driver.parseConfig({ command: '/bin/sh', denied_envvars: ['LOGNAME'] }),
    paths: { taskDir: '/missing/t', localDir: '/missing/t/local', sharedDir: '/missing/alloc' },
    user: { name: 'app', home: '/home/app', uid: 1000, gid: 1000, groups: [] },
    env: { USER: 'other' },
  });
  assert.deepEqual(env, { HOME: '/home/app', USER: 'other' });
});

// SPDX-License-Identifier: MPL-2.0
// Restarts, stops and starts a whole job with the CLI against a real agent.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, root, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const service = join(root, 'examples/jobs/service.nomad.hcl');

test('a job is restarted in place, replaced, stopped and started again', async (t) => {
  const agent = await new Stage(t).agent();
  await agent.ready();
  await agent.ok(`job run ${service}`);
  const before = (await agent.allocs('web')).map(({ ID }) => ID).sort();

  const restarted = await agent.ok('job restart -on-error=fail -batch-size=100% web');
  assert.match(restarted, /Restarting 2 allocations/);
  assert.match(restarted, /All allocations restarted successfully!/);
  await eventually('every task was restarted once', waitTimeoutMs, async () => {
    const tasks = (await agent.allocs('web')).flatMap(({ TaskStates }) => Object.values(TaskStates ?? {}));
    for (const task of tasks)
      assert.ok(task.Restarts === 1 && task.State === 'running', JSON.stringify(task));
    return true;
  });
  const same = (await agent.allocs('web')).map(({ ID }) => ID).sort();
  assert.deepEqual(same, before);

  const replaced = await agent.ok('job restart -on-error=fail -reschedule -batch-size=2 web');
  assert.match(replaced, /Allocation "[0-9a-f]{8}" was replaced by a healthy allocation/);
  const after = (await agent.allocs('web')).filter(({ DesiredStatus }) => DesiredStatus === 'run');
  assert.equal(after.length, 2);
  assert.ok(after.every(({ ID }) => !before.includes(ID)));

  await agent.ok('job stop -detach web');
  assert.match(await agent.ok('job start web'), /finished with status "complete"/);
  assert.equal(await agent.ok('job inspect -t={{.Stop}}/{{.Version}} web'), 'false/2\n');
});

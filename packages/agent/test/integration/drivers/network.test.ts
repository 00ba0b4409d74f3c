// SPDX-License-Identifier: MPL-2.0
// Tasks join their group's network namespace with any driver, and so do their exec sessions.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { execDriver, type NetworkNamespace, rawExecDriver } from '#drivers';
import { noContainers, opener, shell } from '../../conformance/drivers/shell-tasks.ts';
import { eventually, TaskSandbox } from '../../conformance/drivers/task-sandbox.ts';

const never = new AbortController().signal;
const script = 'readlink /proc/self/ns/net; hostname';

/** Creates a network namespace that lasts until the test ends. */
async function namespace(t: TestContext): Promise<NetworkNamespace> {
  const holder = spawn('unshare', ['--net', 'sleep', '1000'], { stdio: 'ignore' });
  t.after(() => holder.kill());
  const path = `/proc/${holder.pid}/ns/net`;
  const ours = readlinkSync('/proc/self/ns/net');
  await eventually('it has a network of its own', () => readlinkSync(path) !== ours);
  return { path, holder: null, hostname: 'web-0' };
}

for (const [make, plugin, hostname] of [
  // Without a mount namespace, the task has no hostname of its own.
  [rawExecDriver, { enabled: true }, undefined],
  [execDriver, {}, 'web-0'],
] as const) {
  const name = make === rawExecDriver ? 'raw_exec' : 'exec';
  test(`${name}: a task is on the network of its group`, { skip: noContainers }, async (t) => {
    const sandbox = new TaskSandbox(t);
    const driver = opener(make, plugin)(sandbox);
    const network = await namespace(t);
    const task = sandbox.task(driver, { network, config: shell(`${script}; exec sleep 1000`) });
    await driver.start(task);
    t.after(() => driver.destroy(task.id));
    const output = await eventually(
      'it has printed both',
      () => /^(net:.+)\n(.+)\n/.exec(sandbox.output().toString()) ?? undefined,
    );
    assert.equal(output[1], readlinkSync(network.path));
    if (hostname !== undefined) assert.equal(output[2], hostname);
    const session = await driver.exec(task.id, { ...task, command: ['sh', '-c', script] });
    assert.equal(await text(session.stdout), output[0]);
    await session.wait();
    await driver.stop(task.id, { signal: 'SIGKILL', timeoutMs: 5000 });
    await driver.wait(task.id, never);
  });

  test(`${name}: a missing network namespace is reported`, { skip: noContainers }, async (t) => {
    const sandbox = new TaskSandbox(t);
    const driver = opener(make, plugin)(sandbox);
    const network = { path: '/run/netns/no-such-place', holder: null, hostname: 'x' };
    await assert.rejects(
      driver.start(sandbox.task(driver, { network, config: shell('true') })),
      /no-such-place/,
    );
  });
}

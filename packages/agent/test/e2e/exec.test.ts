// SPDX-License-Identifier: MPL-2.0
// Tests running commands in a task through a server and through the client's own agent, which are separate processes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processesOf } from './stage/processes.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const rawExec = 'plugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}';
const job = `job "web" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      action "greet" {
        command = "echo"
        args    = ["hello", "from", "an", "action"]
      }
      config {
        command = "sleep"
        args    = ["1000"]
      }
    }
  }
}
`;

test('exec runs a command in a task on another node, and the command is killed when the caller disconnects', async (t) => {
  const stage = new Stage(t);
  const server = await stage.agent({ name: 'server', flags: ['-server', '-bootstrap-expect=1'] });
  const client = await stage.agent({
    name: 'client',
    flags: ['-client', `-servers=${server.address}:4647`],
    hcl: `client {\n  network_interface = "lo"\n}\n${rawExec}`,
  });
  await server.ready(1);
  await server.ok(`job run -detach ${stage.file('web.nomad.hcl', job)}`);
  await server.alloc('web', 'running');

  for (const agent of [server, client]) {
    const script = 'echo "$NOMAD_TASK_NAME in $PWD"; echo oops >&2; exit 7';
    const result = await agent.serai(['alloc', 'exec', '-i=false', '-job', 'web', 'sh', '-c', script]);
    assert.equal(result.code, 7);
    assert.match(result.stdout, /^t in .*\/t\n$/);
    assert.equal(result.stderr, 'oops\n');
  }
  assert.equal(await server.ok('action -i=false -job=web greet'), 'hello from an action\n');

  // A sleep duration that no other test uses.
  const sleep = `sleep 1${process.pid}`;
  const script = `echo ready; ${sleep}`;
  const looking = stage.start(['alloc', 'exec', '-i=false', '-job', 'web', 'sh', '-c', script], server.env);
  await looking.until(/ready/);
  const sleeping = (): boolean => processesOf(sleep).length > 0;
  await eventually('the command runs', waitTimeoutMs, async () => sleeping() || undefined);
  await looking.stop('SIGKILL');
  await eventually('the command is gone', waitTimeoutMs, async () => !sleeping() || undefined);
  await server.ok('job stop web');
  await server.alloc('web', 'complete');
});

// SPDX-License-Identifier: MPL-2.0
// After kill -9 of the agent, its tasks keep running, the next agent recovers them, and none of their output is lost.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { processesOf, processIdentity } from './stage/processes.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { jobs, Stage, type TestAgent } from './stage/stage.ts';

const tasks = ['first', 'second'];

const keepToken = 'printf %s "$NOMAD_TOKEN" > local/token; exec sleep 1000';
/** Checks that the task still has the token that it was started with. */
const sameToken = 'test -n "$NOMAD_TOKEN" && test "$NOMAD_TOKEN" = "$(cat local/token)"';
const withToken = `job "token" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      identity {
        env = true
      }
      config {
        command = "sh"
        args    = ["-c", ${JSON.stringify(keepToken)}]
      }
      service {
        name     = "token"
        provider = "nomad"
        check {
          name     = "same"
          type     = "script"
          command  = "sh"
          args     = ["-c", ${JSON.stringify(sameToken)}]
          interval = "1s"
          timeout  = "5s"
        }
      }
    }
  }
}
`;

async function identities(agent: TestAgent, id: string): Promise<string[]> {
  const pids = await Promise.all(tasks.map((task) => agent.ok(`alloc fs ${id} ${task}/local/pid`)));
  return pids.map((pid) => processIdentity(Number(pid)));
}

test('tasks outlive their agent and are recovered', async (t) => {
  const stage = new Stage(t);
  const setup = { name: 'agent', address: stage.address() };
  let agent = await stage.agent(setup);
  await agent.ready();
  await agent.ok(`job run ${jobs}counter.nomad.hcl`);
  const { ID: id } = await agent.alloc('counter', 'running');
  const before = await eventually('both have written down their pid', waitTimeoutMs, async () => {
    const found = await identities(agent, id);
    return found.every((identity) => identity !== '') ? found : undefined;
  });

  for (let round = 0; round < 2; round++) {
    const killed = await agent.running.stop('SIGKILL');
    assert.equal(killed.code, null);
    await sleep(300);
    agent = await stage.agent(setup);
    await agent.ready();
    const status = await eventually('the allocation is shown running', waitTimeoutMs, async () => {
      const text = await agent.ok(`alloc status ${id}`);
      return /^Client Status +=.running$/m.test(text) ? text : undefined;
    });
    assert.equal([...status.matchAll(/^Task "\w+" is "running"$/gm)].length, 2);
    assert.equal([...status.matchAll(/^Total Restarts = 0$/gm)].length, 2);
    assert.deepEqual(await identities(agent, id), before);
  }

  for (const task of tasks) {
    const lines = await eventually(`${task} has printed a hundred lines`, waitTimeoutMs, async () => {
      const printed = (await agent.ok(`alloc logs ${id} ${task}`)).split('\n').slice(0, -1);
      return printed.length > 100 ? printed : undefined;
    });
    assert.deepEqual(
      lines.filter((line, i) => line !== String(i + 1)),
      [],
      `${task} has a gap`,
    );
  }

  await agent.ok('job stop counter');
  await agent.alloc('counter', 'complete');
});

test("exec commands and checks get the task's token, even when a previous agent started the task", async (t) => {
  const stage = new Stage(t);
  const setup = { name: 'agent', address: stage.address() };
  let agent = await stage.agent(setup);
  await agent.ready();
  await agent.ok(`job run -detach ${stage.file('token.nomad.hcl', withToken)}`);
  const { ID: id } = await agent.alloc('token', 'running');
  const holds = async (): Promise<void> => {
    await agent.ok(['alloc', 'exec', '-i=false', id, 'sh', '-c', sameToken]);
    await eventually('the check passes', waitTimeoutMs, async () =>
      (await agent.ok(`alloc checks ${id}`)).includes('success') ? true : undefined,
    );
  };
  await holds();
  // A sleep duration that no other test uses.
  const sleep = `sleep 2${process.pid}`;
  const command = ['alloc', 'exec', '-i=false', id, 'sh', '-c', `echo ready; ${sleep}`];
  const looking = stage.start(command, agent.env);
  await looking.until(/ready/);
  await agent.running.stop('SIGKILL');
  await eventually('the command is gone with the agent that looked at it', waitTimeoutMs, async () =>
    processesOf(sleep).length === 0 ? true : undefined,
  );
  agent = await stage.agent(setup);
  await agent.ready();
  await agent.alloc('token', 'running');
  await holds();
  await agent.ok('job stop token');
  await agent.alloc('token', 'complete');
});

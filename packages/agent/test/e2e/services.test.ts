// SPDX-License-Identifier: MPL-2.0
// Services and their checks, with a real web server in the task.

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, root, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const example = join(root, 'examples/jobs/checks.nomad.hcl');

/** Returns whether the address accepts connections. */
function answers(address: string): Promise<boolean> {
  const at = address.lastIndexOf(':');
  return new Promise((resolve) => {
    const socket = connect({ host: address.slice(0, at), port: Number(address.slice(at + 1)) });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}

test('a service is registered, checked, restarted when its check fails, and deregistered when its job stops', async (t) => {
  const stage = new Stage(t);
  const agent = await stage.agent();
  await agent.ready();

  const ran = await agent.ok(`job run ${example}`);
  assert.match(ran, /Deployment "[0-9a-f]{8}" successful/);
  assert.match(await agent.ok('service list'), /^shop +\[live\] +nomad +[01]\/1$/m);

  const [alloc] = await agent.allocs('shop');
  assert.ok(alloc);
  const address = await agent.ok([
    'service',
    'info',
    '-t',
    '{{range .}}{{.Address}}:{{.Port}}{{end}}',
    'shop',
  ]);
  assert.equal(await answers(address.trim()), true);
  // The deployment didn't wait for the `port` check.
  const list = ['alloc', 'checks', '-t', '{{range .}}{{.Check}} {{.Mode}} {{.Status}};{{end}}', alloc.ID];
  const wanted = 'page healthiness success,port readiness success,stock healthiness success';
  await eventually('all checks pass', waitTimeoutMs, async () => {
    const found = (await agent.ok(list)).trim().split(';').filter(Boolean).sort();
    return found.join() === wanted ? true : undefined;
  });
  const status = await agent.ok(`alloc status ${alloc.ID}`);
  assert.match(status, /^Nomad Service Checks:\nService +Task +Name +Mode +Status$/m);
  assert.match(status, /^shop +\(group\) +stock +healthiness +success$/m);
  assert.match(await agent.ok(`alloc checks ${alloc.ID}`), /Output +=.in stock$/m);

  const [stock] = globSync(`**/${alloc.ID}/server/local/stock`, { cwd: stage.directory });
  assert.ok(stock);
  await rm(join(stage.directory, stock));
  await eventually('check_restart has restarted the task', waitTimeoutMs, async () => {
    const [now] = await agent.allocs('shop');
    return (now?.TaskStates?.['server']?.Restarts ?? 0) > 0 ? true : undefined;
  });
  const restarted = await agent.ok(`alloc status ${alloc.ID}`);
  assert.match(restarted, /Restart Signaled +healthcheck: check "stock" unhealthy/);

  await agent.ok('job stop -detach shop');
  await eventually('the service is gone', waitTimeoutMs, async () =>
    (await agent.ok('service list')).includes('No service registrations found') ? true : undefined,
  );
});

interface Registration {
  readonly ID: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly Checks?: unknown;
  readonly Status?: string;
}

test('after an agent is killed, its services stay registered and their checks resume', async (t) => {
  const stage = new Stage(t);
  const setup = { name: 'agent', address: stage.address() };
  let agent = await stage.agent(setup);
  await agent.ready();
  await agent.ok(`job run -detach ${example}`);
  const { ID: id } = await agent.alloc('shop', 'running');
  // An agent restart resets check results.
  const found = async (): Promise<Registration[]> =>
    (await agent.json<Registration[]>('service info -json shop')).map(
      ({ Checks: _c, Status: _s, ...rest }) => rest,
    );
  const before = await eventually('the service is registered', waitTimeoutMs, async () => {
    const list = await found();
    return list.length === 1 ? list : undefined;
  });

  await agent.running.stop('SIGKILL');
  agent = await stage.agent(setup);
  await agent.ready();
  await eventually('its checks pass again', waitTimeoutMs, async () => {
    const { stdout } = await agent.serai(`alloc checks ${id}`);
    return [...stdout.matchAll(/^Status +=.success$/gm)].length === 3 ? true : undefined;
  });
  assert.deepEqual(await found(), before, 'not even its index has changed');
  await agent.ok('job stop shop');
});

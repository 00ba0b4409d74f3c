// SPDX-License-Identifier: MPL-2.0
// Tests inspecting other agents, and the debug bundle, which must contain no secrets.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const rawExec = 'plugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}';

/** Each secret is a unique string, so that a failure identifies the source of the leak. */
const canary = (name: string): string => `canary-${name}-5ecre7`;

const serverConfig = `
enable_debug = true
server {
  encrypt = "cg8StVXbQJ0gPvMd9o7yrg=="
}
consul {
  token = "${canary('consul-token')}"
  auth  = "user:${canary('consul-auth')}"
}
vault {
  token = "${canary('vault-token')}"
}
telemetry {
  circonus_api_token = "${canary('circonus')}"
}
`;

const job = `
job "secretive" {
  meta { password = "${canary('job-meta')}" }
  group "g" {
    task "t" {
      driver = "raw_exec"
      env { DATABASE_URL = "postgres://u:${canary('env')}@db" }
      config {
        command = "/bin/sh"
        args    = ["-c", "sleep 3600", "${canary('argument')}"]
      }
      template {
        data        = "{{ with nomadVar \\"nomad/jobs/secretive\\" }}{{ .password }}{{ end }}"
        destination = "secrets/password"
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
  group "templated" {
    count = 0
    task "t" {
      driver = "raw_exec"
      config { command = "/bin/sleep" }
      template {
        data        = "${canary('template')}"
        destination = "local/x"
      }
    }
  }
}
`;

function filesBelow(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(directory, name)).isFile()).sort();
}

test('logs, profiles and a debug bundle are collected from a server and a client, without secrets', async (t) => {
  const stage = new Stage(t);
  const server = await stage.agent({
    name: 'server',
    flags: ['-server', '-bootstrap-expect=1'],
    hcl: serverConfig,
  });
  const client = await stage.agent({
    name: 'client',
    flags: ['-client', `-servers=${server.address}:4647`],
    hcl: `client {\n  network_interface = "lo"\n}\n${rawExec}`,
  });
  await server.ready();
  stage.file('secretive.nomad.hcl', job);
  await server.ok(`var put nomad/jobs/secretive password=${canary('rendered')}`);
  await server.ok('job run -detach secretive.nomad.hcl');
  const { NodeID } = await server.alloc('secretive', 'running');

  // Each agent requests the other's log.
  for (const [asked, of] of [
    [server, `-node-id=${NodeID}`],
    [client, '-server-id=leader'],
    [client, '-server-id=server.global'],
  ] as const) {
    const following = asked.follow(`monitor -log-level=TRACE ${of}`);
    await eventually(`a line of ${of}`, waitTimeoutMs, async () => {
      // Generate log output: each agent logs failed requests.
      for (const { address } of [server, client]) await fetch(`http://${address}:4646/v1/job/none`);
      return /\[(TRACE|DEBUG|INFO)\]/.test(following.stdout) ? true : undefined;
    });
    await following.stop();
  }

  const ask = (path: string): Promise<Response> => fetch(`http://${client.address}:4646${path}`);
  assert.equal((await ask(`/v1/agent/host?node_id=${NodeID}`)).status, 403, 'its own: no enable_debug');
  const host = await ask('/v1/agent/host?server_id=leader');
  assert.equal(host.status, 200);
  assert.doesNotMatch(await host.text(), /canary/);
  const heap = await ask('/v1/agent/pprof/heap?server_id=leader');
  assert.deepEqual([heap.status, 'head' in ((await heap.json()) as object)], [200, true]);
  assert.equal((await ask('/v1/agent/pprof/heap?server_id=nobody')).status, 500);

  const env = { NOMAD_TOKEN: canary('cli-token'), DATABASE_PASSWORD: canary('cli-env') };
  const line = 'operator debug -duration=6s -interval=1s -log-level=TRACE -event-topic=all -event-index=1';
  const bundled = await server.serai(line, { env });
  assert.equal(bundled.code, 2, bundled.stdout + bundled.stderr);
  assert.match(bundled.stderr, /profiles or host data are missing/);
  const [, archive = ''] = /Created debug archive: (\S+)/.exec(bundled.stdout) ?? [];
  execFileSync('tar', ['-xzf', archive], { cwd: stage.directory });
  assert.equal(statSync(join(stage.directory, archive)).mode & 0o777, 0o600);
  const directory = join(stage.directory, archive.replace('.tar.gz', ''));
  const files = filesBelow(directory);
  for (const name of [
    'index.json',
    'cluster/agent-self.json',
    'cluster/eventstream.json',
    'cluster/members.json',
    'interval/0000/allocations.json',
    'interval/0001/metrics.json',
    'server/server.global/agent-host.json',
    'server/server.global/monitor.log',
    'server/server.global/profile_0000.cpuprofile',
    'server/server.global/trace_0000.json',
    `client/${NodeID}/monitor.log`,
  ])
    assert.ok(files.includes(name), `${name} is not in\n${files.join('\n')}`);
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  assert.match(read('interval/0000/jobs.json'), /"secretive"/);
  assert.match(read('cluster/eventstream.json'), /"JobRegistered"/);
  for (const name of files) {
    const found = /canary-[\w-]+|cg8StVXbQJ0gPvMd9o7yrg/.exec(read(name));
    assert.equal(found, null, `${found?.[0]} is in ${name}`);
  }
  await server.ok('job stop secretive');
  await server.alloc('secretive', 'complete');
});

test('a debug bundle is written as a directory for the selected agents, and invalid flags are rejected', async (t) => {
  const stage = new Stage(t);
  const agent = await stage.agent();
  await agent.ready();
  const one = await agent.serai(
    'debug -duration=1s -interval=1s -server-id=leader -node-id=none -output=out',
  );
  assert.equal(one.code, 0, one.stdout + one.stderr);
  const files = filesBelow(join(stage.directory, 'out'));
  assert.ok(files.some((name) => name.endsWith('server/leader/monitor.log')));
  assert.ok(!files.some((name) => name.includes('/client/')));
  for (const [flags, text] of [
    ['-duration=1s -interval=2s', /must be shorter/],
    ['-duration=soon', /must be a duration/],
    ['-server-id=nobody -duration=1s -interval=1s', /there is no server "nobody"/],
    ['-node-id=zzz -duration=1s -interval=1s', /no node matches the ID prefix/],
  ] as const) {
    const refused = await agent.serai(`operator debug ${flags}`);
    assert.equal(refused.code, 1, flags);
    assert.match(refused.stderr, text);
  }
});

// SPDX-License-Identifier: MPL-2.0
// Tests agents with a `consul` block against a real Consul with ACLs: they register themselves, the client discovers
// its server there, and templates track Consul's keys and services.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '#testing';
import { ConsulProgram } from '../../e2e/stage/consul-program.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { eventually, runProgram, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { Stage } from '../../e2e/stage/stage.ts';

const program = peerProgram('consul');
const rules = `agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" }
  service_prefix "" { policy = "write" } key_prefix "app/" { policy = "read" }`;

const task = (name: string, data: string, more = ''): string => `group "${name}" {
  task "${name}" {
    driver = "raw_exec"
    config {
      command = "/bin/sleep"
      args    = ["600"]
    }
    template {
      data        = ${JSON.stringify(data)}
      destination = "local/${name}"
      change_mode = "noop"
      splay       = "0s"
      wait { min = "0s" }
    }
    ${more}
  }
}`;

const lookups = [
  '{{ key "app/a b?" }} {{ keyOrDefault "app/none" "default" }}',
  '{{ range ls "app" }}{{ .Key }}={{ .Value }},{{ end }}',
  '{{ range tree "app" }}{{ .Key }},{{ end }}',
  '{{ range service "v1.db" }}{{ .Address }}:{{ .Port }} {{ .ServiceMeta.a }} {{ .Status }}{{ end }}',
  '{{ range services }}{{ .Name }},{{ end }}',
  '{{ range nodes }}{{ .Node }}{{ end }} {{ with node }}{{ .Node.Node }}{{ end }} {{ datacenters }}',
].join('\n');

const job = `job "app" {
  ${task('reads', lookups, 'service { name = "app" }\nservice {\nname = "bad"\nmeta = { "a b" = "c" }\n}')}
  ${task('denied', '{{ key "secret" }}')}
  ${task('escapes', '{{ key "../agent/self" }}')}
}`;

test('agents register in a real Consul, discover each other there, and render templates from it', {
  skip: program === undefined && 'Consul is not installed here',
}, async (t) => {
  const stage = new Stage(t);
  const consul = await ConsulProgram.start(t, program ?? '', { acl: true });
  const until = (what: string, holds: () => Promise<boolean> | boolean): Promise<true> =>
    eventually(what, waitTimeoutMs, async () => ((await holds()) ? true : undefined));
  await until('ACLs are ready', async () =>
    Boolean(await consul.put('acl/policy', { Name: 'agents', Rules: rules })),
  );
  const { SecretID } = (await consul.put('acl/token', { Policies: [{ Name: 'agents' }] })) as {
    SecretID: string;
  };
  for (const key of ['app/a%20b%3F', 'app/deep/b', 'secret']) await consul.put(`kv/${key}`, 1);
  const db = { Name: 'db', Tags: ['v1'], Port: 5432, Meta: { a: 'b' } };
  await consul.put('agent/service/register', db);
  const [http, rpc, serf, clientHttp] = await freePorts(4);
  const start = (name: string, settings: string) => {
    const text = `name = "${name}"\ndata_dir = "${join(stage.directory, name)}"\nbind_addr = "127.0.0.1"
      advertise {\nhttp = "127.0.0.1"\nrpc = "127.0.0.1"\nserf = "127.0.0.1"\n}
      consul {\naddress = "${consul.address}"\ntoken = "${SecretID}"\nserver_service_name = "boss"\ntags = ["x"]\n}
      ${settings}`;
    return stage.start(['agent', `-config=${stage.file(`${name}.hcl`, text)}`]);
  };
  const client = start(
    'client',
    `ports { http = ${clientHttp} }\nclient { enabled = true }\nplugin "raw_exec" {\nconfig { enabled = true }\n}`,
  );
  start(
    'server',
    `ports {\nhttp = ${http}\nrpc = ${rpc}\nserf = ${serf}\n}\nserver {\nenabled = true\nbootstrap_expect = 1\n}`,
  );
  const serai = async (line: string): Promise<string> =>
    (
      await runProgram(line.split(' '), {
        env: { NOMAD_ADDR: `http://127.0.0.1:${http}` },
        cwd: stage.directory,
      })
    ).stdout;
  const passing = async (name: string): Promise<string> =>
    ((await consul.get(`health/service/${name}?passing`)) as { Service: { Tags: string[]; Port: number } }[])
      .map(({ Service }) => `${Service.Tags} ${Service.Port}`)
      .sort()
      .join('; ');
  await until(
    'the client has found its server',
    async () => (await passing('nomad-client')) === `http,x ${clientHttp}`,
  );
  await until(
    'the server is healthy',
    async () => (await passing('boss')) === `http,x ${http}; rpc,x ${rpc}; serf,x ${serf}`,
  );

  await serai(`job run -detach ${stage.file('app.nomad.hcl', job)}`);
  const rendered = (name: string): string[] =>
    globSync(join(stage.directory, `client/alloc/*/${name}/local/${name}`)).map((path) =>
      readFileSync(path, 'utf8'),
    );
  const expected = (value: number, instance: string): string =>
    `${value} default\na b?=${value},\na b?,deep/b,\n${instance}\napp,boss,consul,db,nomad-client,\nbox box [dc1]`;
  await until(
    'the template is rendered',
    () => rendered('reads')[0] === expected(1, '127.0.0.1:5432 b passing'),
  );
  await consul.put('kv/app/a%20b%3F', 2);
  await consul.put('agent/service/maintenance/db?enable=true', null);
  await until('the template follows', () => rendered('reads')[0] === expected(2, ''));
  assert.match(await serai('service list'), /^app +\[\] +consul +1\/1$/m);
  await until('task events say what Consul refused', async () => {
    const events = await serai('job allocs -json app');
    return [
      /Consul returned 403/,
      /as a path segment/,
      /bad\\" is not registered: Consul returned 400/,
    ].every((each) => each.test(events));
  });
  assert.deepEqual([rendered('denied'), rendered('escapes')], [[], []]);

  await serai('job stop -detach app');
  await until('the service is gone', async () => (await passing('app')) === '');
  // Services are deregistered before their tasks end, and an agent that stops leaves its tasks running.
  await until('the tasks have ended', async () => {
    const allocs = JSON.parse(await serai('job allocs -json app')) as { ClientStatus: string }[];
    return allocs.every(({ ClientStatus }) => ['complete', 'failed'].includes(ClientStatus));
  });
  await client.stop();
  assert.deepEqual(await consul.get('catalog/service/nomad-client'), []);
});

// SPDX-License-Identifier: MPL-2.0
// After `serai up` and `serai join` and nothing else, two tenants run jobs and services with equal names. Their templates
// read the catalog with their workload identities.

import assert from 'node:assert/strict';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { endProcessesOf } from '../stage/processes.ts';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { Machine, Switch, skipWithoutMachines } from './stage/machine.ts';
import { Newcomer } from './stage/newcomer.ts';

/** Boots a server and a client. Each has its own network, so the catalog's default ports are free. */
async function bootMachines(t: TestContext): Promise<readonly [Newcomer, Newcomer]> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-catalog-'));
  const net = await Switch.boot();
  const machines = [net.machine];
  t.after(async () => {
    await Promise.all(machines.map((machine) => machine.off()));
    await endProcessesOf(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  const boot = async (name: string, address: string): Promise<Newcomer> => {
    const machine = await Machine.boot(name);
    machines.push(machine);
    net.connect(machine, address);
    return new Newcomer({ name, address, machine, directory });
  };
  return [await boot('server', '10.77.0.1'), await boot('client', '10.77.0.11')];
}

const group = (name: string, node: string, inTask: string): string => `
  group "${name}" {
    constraint {
      attribute = "\${node.unique.name}"
      value     = "${node}"
    }
    task "${name}" {
      driver = "exec"
      config {
        command = "/bin/sleep"
        args    = ["600"]
      }
      resources {
        cpu    = 20
        memory = 32
      }
      ${inTask}
    }
  }`;

const template = (file: string, data: string): string => `template {
  data        = ${JSON.stringify(data)}
  destination = "local/${file}"
  change_mode = "noop"
  splay       = "0s"
  wait { min = "0s" }
}`;

/** A job with a service `db` on a node, a consumer on the joined machine, and a task that reads a key of `blue`. */
function job(namespace: string, dbNode: string): string {
  const lookups = `{{ range service "db" }}{{ .Address }} {{ .Tags }} {{ end }}{{ range services }}{{ .Name }} {{ .Tags }} {{ end }}{{ key "serai/jobs/${namespace}/app/name" }}`;
  const groups = [
    group('db', dbNode, `service {\n name = "db"\n tags = ["${namespace}"]\n}`),
    group('web', 'client', template(namespace, lookups)),
    namespace === 'red'
      ? group('spy', 'client', template('spy', '{{ key "serai/jobs/blue/app/name" }}'))
      : '',
  ];
  return `job "app" {\n namespace = "${namespace}"\n${groups.join('')}\n}\n`;
}

const skip = skipWithoutMachines();

test("templates find their namespace's services and keys, and a denial names its fix", {
  skip,
}, async (t) => {
  const [server, client] = await bootMachines(t);
  await server.ok(['up', ...server.place()]);
  const operator = { CONSUL_HTTP_TOKEN: readFileSync(join(server.data, 'operator-token'), 'utf8').trim() };
  const run = async (args: readonly string[], env: Readonly<Record<string, string>>): Promise<string> => {
    const { code, stdout, stderr } = await server.serai(args, env);
    assert.equal(code, 0, `serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  };
  const addTenant = async (name: string) => {
    writeFileSync(join(server.home, `${name}.hcl`), `namespace "${name}" { capabilities = ["submit-job"] }`);
    await server.ok(['namespace', 'apply', name]);
    await server.ok(['acl', 'policy', 'apply', name, join(server.home, `${name}.hcl`)]);
    await run(['consul', 'kv', 'put', `serai/jobs/${name}/app/name`, `key-of-${name}`], operator);
    const token = await server.ok(['acl', 'token', 'create', `-policy=${name}`, '-t', '{{.SecretID}}']);
    return async (dbNode: string): Promise<void> => {
      writeFileSync(join(server.home, `${name}.nomad.hcl`), job(name, dbNode));
      await run(['job', 'run', '-detach', join(server.home, `${name}.nomad.hcl`)], {
        NOMAD_TOKEN: token.trim(),
      });
    };
  };
  const joinClient = async (): Promise<void> => {
    const token = /serai-1-client-\S+/.exec(await server.ok(['join-token', 'create', '-role=client']))?.[0];
    await client.ok(['join', ...client.place(), `${token}@${server.address}`]);
  };
  const [runRed, runBlue] = await Promise.all([addTenant('red'), addTenant('blue'), joinClient()]);
  await Promise.all([runRed('server'), runBlue('server')]);

  const rendered = (file: string): string[] =>
    globSync(join(client.data, `alloc/*/*/local/${file}`)).map((path) => readFileSync(path, 'utf8'));
  const renders = (file: string, expected: string): Promise<boolean> =>
    eventually(`${file} is rendered`, waitTimeoutMs, () => {
      assert.deepEqual(rendered(file), [expected]);
      return true;
    });
  const lookups = (name: string, { address }: Newcomer): string =>
    `${address} [${name}] db [${name}] key-of-${name}`;
  await renders('red', lookups('red', server));
  await renders('blue', lookups('blue', server));

  await runBlue('client');
  await renders('blue', lookups('blue', client));
  assert.deepEqual(rendered('red'), [lookups('red', server)]);

  const [, policy = '', rules = ''] = await eventually('the denial is reported', waitTimeoutMs, async () => {
    const allocs = await server.ok(['job', 'allocs', '-namespace=red', '-json', 'app']);
    const fix = /lacks 'key:read' on .*? serai consul acl policy create -name (\S+) -rules '(.*?)'/;
    return fix.exec(allocs.replaceAll('\\"', '"')) ?? undefined;
  });
  assert.deepEqual(rendered('spy'), []);
  const audit = readFileSync(join(server.data, 'audit/audit.log'), 'utf8').split('\n');
  assert.match(audit.find((line) => line.includes('KVS.Read')) ?? '', /"red\/app\/spy\/spy"/);
  await run(['consul', 'acl', 'policy', 'create', '-name', policy, '-rules', rules], operator);
  await renders('spy', 'key-of-blue');
});

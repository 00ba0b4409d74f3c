// SPDX-License-Identifier: MPL-2.0
// On three machines set up only with `serai up` and `serai join`, two tenants run jobs and services with the same
// names. Their tasks discover the services through DNS and templates, using their workload identities.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';

/** Boots a server and two clients. Each has its own network, so the catalog's default ports are free. */
async function bootMachines(t: TestContext): Promise<readonly [MachineUser, MachineUser, MachineUser]> {
  const { bootUser, directory } = await lanOf(t);
  const boot = async (name: string, address: string): Promise<MachineUser> => {
    const user = await bootUser(name, address);
    const resolvers = join(directory, `${name}.resolv.conf`);
    writeFileSync(resolvers, 'nameserver 127.0.0.53\n');
    const [command = '', ...enter] = user.machine.enter();
    execFileSync(command, [...enter, 'mount', '--bind', resolvers, '/etc/resolv.conf']);
    return user;
  };
  return [
    await boot('server', '10.77.0.1'),
    await boot('client', '10.77.0.11'),
    await boot('spare', '10.77.0.12'),
  ];
}

/** Starts a stub resolver on a machine's loopback, like systemd-resolved's. Every name has the address 192.0.2.9. */
function startHostResolver({ machine }: MachineUser): void {
  const script = `const socket = require('dgram').createSocket('udp4', (query, from) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const answer = question.at(-3) === 1 ? 'c00c00010001000000000004c0000209' : '';
    const head = Buffer.from('81800001' + (answer ? '0001' : '0000') + '00000000', 'hex');
    socket.send([query.subarray(0, 2), head, question, Buffer.from(answer, 'hex')], from.port, from.address);
  }).bind(53, '127.0.0.53')`;
  const [command = '', ...enter] = machine.enter();
  spawn(command, [...enter, process.execPath, '-e', script], { stdio: 'ignore' }).unref();
}

/** Resolves the names in `local/<namespace>.ask` to `local/<namespace>.dns` each time that the first file appears. */
const resolveOnRequest = (name: string): string =>
  `cd /local; touch ${name}.ready; while sleep 0.1; do [ -s ${name}.ask ] || continue; ` +
  `for n in $(cat ${name}.ask); do set -- $(getent ahostsv4 $n); echo "[$1]"; done > out; rm ${name}.ask; mv out ${name}.dns; done`;

const group = (
  name: string,
  node: string,
  inTask: string,
  { script = 'sleep 600', mode = 'host' } = {},
): string => `
  group "${name}" {
    network {
      mode = "${mode}"
    }
    constraint {
      attribute = "\${node.unique.name}"
      value     = "${node}"
    }
    task "${name}" {
      driver = "exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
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
    group('web', 'client', template(namespace, lookups), {
      script: resolveOnRequest(namespace),
      mode: namespace === 'red' ? 'bridge' : 'host',
    }),
    namespace === 'red'
      ? group('spy', 'client', template('spy', '{{ key "serai/jobs/blue/app/name" }}'))
      : '',
  ];
  return `job "app" {\n namespace = "${namespace}"\n${groups.join('')}\n}\n`;
}

/** Makes the `web` task of a namespace resolve names, and returns the first address of each, or ''. */
async function resolveIn(
  { data }: MachineUser,
  namespace: string,
  names: readonly string[],
): Promise<string[]> {
  const ready = await eventually(
    'the task runs',
    waitTimeoutMs,
    () => globSync(join(data, `alloc/*/web/local/${namespace}.ready`))[0],
  );
  const file = (ending: string): string => ready.replace(/ready$/, ending);
  rmSync(file('dns'), { force: true });
  writeFileSync(file('ask'), names.join(' '));
  const text = await eventually('the task has resolved the names', waitTimeoutMs, () =>
    readFileSync(file('dns'), 'utf8'),
  );
  return [...text.matchAll(/\[(.*)\]/g)].map(([, address = '']) => address);
}

const skip = skipWithoutMachines();

test("tasks discover and track their namespace's services by name and by template, and a denial names its fix", {
  skip,
}, async (t) => {
  const [server, client, spare] = await bootMachines(t);
  startHostResolver(client);
  await server.ok(['up', ...server.place()]);
  const operator = { CONSUL_HTTP_TOKEN: readFileSync(join(server.data, 'machine-token'), 'utf8').trim() };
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
  const joinClient = async (machine: MachineUser): Promise<void> => {
    const token = /serai-1-client-\S+/.exec(await server.ok(['join-token', 'create', '-role=client']))?.[0];
    await machine.ok(['join', ...machine.place(), `${token}@${server.address}`]);
  };
  const [runRed, runBlue] = await Promise.all([
    addTenant('red'),
    addTenant('blue'),
    joinClient(client),
    joinClient(spare),
  ]);
  await Promise.all([runRed('server'), runBlue('spare')]);

  const rendered = (file: string): string[] =>
    globSync(join(client.data, `alloc/*/*/local/${file}`)).map((path) => readFileSync(path, 'utf8'));
  const renders = (file: string, expected: string): Promise<boolean> =>
    eventually(`${file} is rendered`, waitTimeoutMs, () => {
      assert.deepEqual(rendered(file), [expected]);
      return true;
    });
  const lookups = (name: string, { address }: MachineUser): string =>
    `${address} [${name}] db [${name}] key-of-${name}`;
  await renders('red', lookups('red', server));
  await renders('blue', lookups('blue', spare));
  const resolve = (namespace: string, ...names: string[]) => resolveIn(client, namespace, names);
  const resolves = (namespace: string, { address }: MachineUser): Promise<boolean> =>
    eventually(`db resolves in ${namespace}`, waitTimeoutMs, async () => {
      assert.deepEqual(await resolve(namespace, 'db.service.consul', 'example.test'), [address, '192.0.2.9']);
      return true;
    });
  await Promise.all([resolves('red', server), resolves('blue', spare)]);

  await runBlue('client');
  await renders('blue', lookups('blue', client));
  await resolves('blue', client);
  assert.deepEqual(rendered('red'), [lookups('red', server)]);
  const explicit = ['db.service.consul', 'db.service.red.ns.consul', 'db.service.blue.ns.consul'];
  assert.deepEqual(await resolve('red', ...explicit), [server.address, server.address, '']);

  const [, policy = '', rules = ''] = await eventually('the denial is reported', waitTimeoutMs, async () => {
    const allocs = await server.ok(['job', 'allocs', '-namespace=red', '-json', 'app']);
    const fix = /lacks 'key:read' on .*? serai consul acl policy create -name (\S+) -rules '(.*?)'/;
    assert.match(allocs, /A DNS lookup was refused: .*?lacks 'read-job' in namespace/);
    return fix.exec(allocs.replaceAll('\\"', '"')) ?? undefined;
  });
  assert.deepEqual(rendered('spy'), []);
  const audit = readFileSync(join(server.data, 'audit/audit.log'), 'utf8').split('\n');
  assert.match(audit.find((line) => line.includes('KVS.Read')) ?? '', /"red\/app\/spy\/spy"/);
  await run(['consul', 'acl', 'policy', 'create', '-name', policy, '-rules', rules], operator);
  await renders('spy', 'key-of-blue');

  client.killAgent();
  await Promise.all([resolves('red', server), resolves('blue', client)]);
  await client.ok(['up', `-data-dir=${client.data}`]);
  await runRed('spare');
  await Promise.all([resolves('red', spare), resolves('blue', client)]);
  server.killAgent();
  await resolves('red', spare);
});

// SPDX-License-Identifier: MPL-2.0
// After `serai up` and `serai join`, two tenants get contexts by invitation and run services with equal names. Their
// health shows in the CLI and at the agent, and each tenant sees and changes only its own.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { eventually, type Result, Running, waitTimeoutMs } from '../stage/program.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';

async function bootMachines(t: TestContext): Promise<readonly [MachineUser, MachineUser]> {
  const { bootUser: boot } = await lanOf(t);
  return [await boot('server', '10.77.0.1'), await boot('client', '10.77.0.11')];
}

/** Sends an HTTP request from a machine, and returns the status and the body. */
async function http(
  { machine }: MachineUser,
  url: string,
  token = '',
  method = 'GET',
): Promise<[number, string]> {
  const [command = '', ...words] = machine.enter('network');
  const curl = ['curl', '-s', '-m60', '-X', method, '-H', `X-Consul-Token: ${token}`, '-w%{http_code}', url];
  const { stdout } = await promisify(execFile)(command, [...words, ...curl]);
  return [Number(stdout.slice(-3)), stdout.slice(0, -3)];
}

const job = (namespace: string, failMark: string, tag = namespace): string => `job "app" {
  namespace = "${namespace}"
  constraint {
    attribute = "\${node.unique.name}"
    value     = "client"
  }
  update {
    min_healthy_time = "1ms"
  }
  task "app" {
    driver = "raw_exec"
    config {
      command = "/bin/sleep"
      args    = ["600"]
    }
    service {
      name = "web"
      tags = ["${tag}"]
      meta { team = "${namespace}" }
      weights { passing = 10 }
      check {
        name     = "alive"
        type     = "script"
        command  = "/bin/sh"
        args     = ["-c", "test ! -e ${failMark} || { echo broken; exit 2; }"]
        interval = "1s"
        timeout  = "30s"
      }
    }
  }
}`;

/** A user on the joined machine with a context for one namespace. */
class Tenant {
  readonly directory: string;
  readonly failMark: string;
  readonly name: string;
  readonly #host: MachineUser;

  constructor(host: MachineUser, name: string) {
    this.#host = host;
    this.name = name;
    this.directory = join(host.home, name);
    this.failMark = join(host.home, `${name}.fails`);
  }
  get token(): string {
    return readFileSync(join(this.directory, 'token'), 'utf8').trim();
  }
  serai(line: string): Promise<Result> {
    return this.#host.serai(line.split(' '), { SERAI_CONTEXT: this.directory, NOMAD_NAMESPACE: this.name });
  }
  async ok(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.serai(line);
    assert.equal(code, 0, `${line}:\n${stdout}${stderr}`);
    return stdout;
  }
  async fails(line: string, message: RegExp): Promise<void> {
    const { code, stderr } = await this.serai(line);
    assert.notEqual(code, 0, line);
    assert.match(stderr.replaceAll('\n', ' '), message);
  }
  shows(line: string, pattern: RegExp): Promise<true> {
    return eventually(`${line} shows ${pattern}`, waitTimeoutMs, async () =>
      pattern.test((await this.serai(line)).stdout) ? true : undefined,
    );
  }
  /** Makes the context look as if its certificate had expired. */
  expire(): void {
    const path = join(this.directory, 'context.json');
    const past = new Date(0).toISOString();
    writeFileSync(
      path,
      JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), renew_after: past, expires: past }),
    );
  }
}

interface Cluster {
  readonly server: MachineUser;
  readonly client: MachineUser;
  readonly red: Tenant;
  readonly blue: Tenant;
}

async function invitations({ server, client, red, blue }: Cluster): Promise<void> {
  // The client's data directory is not the default one, so the CLI can't tell that this machine has joined.
  await red.fails('job status', /This port requires TLS/);
  const invite = async (tenant: Tenant): Promise<string> => {
    const { name } = tenant;
    const file = join(server.home, `${name}.hcl`);
    writeFileSync(file, `namespace "${name}" { capabilities = ["submit-job", "read-job", "list-jobs"] }`);
    await server.ok(['namespace', 'apply', '-enabled-task-drivers=*,raw_exec', name]);
    await server.ok(['acl', 'policy', 'apply', name, file]);
    const line = (await server.ok(['context', 'invite', `-policy=${name}`, name]))
      .trim()
      .replace(/^serai /, '');
    assert.match(await server.ok(['join-token', 'list']), new RegExp(` ${name}: policy ${name}$`, 'm'));
    assert.match(await tenant.ok(line), /https:\/\/10\.77\.0\.1:4646/);
    return line;
  };
  const [used] = await Promise.all([invite(red), invite(blue)]);
  await new Tenant(client, 'thief').fails(used, /already used, has expired or is unknown/);
  const { Type, Policies, Name } = JSON.parse(await red.ok('acl token self -json'));
  assert.deepEqual([Type, Policies], ['client', ['red']]);
  await red.fails('context invite -management wider', /Permission denied/);
  const typo = await server.serai(['context', 'invite', '-policy=rde', 'x']);
  assert.match(typo.stderr, /there is no ACL policy "rde"/);
  const id = /invitation (\w+)/.exec(Name)?.[1] ?? 'none';
  const audited = readFileSync(join(server.data, 'audit/audit.log'), 'utf8').split('\n');
  assert.ok(audited.some((line) => line.includes('Join.Claim') && line.includes(id)));
  assert.ok(!audited.some((line) => line.includes(red.token)));
}

async function health({ client, red, blue }: Cluster): Promise<void> {
  const file = (name: string, text: string): string => {
    writeFileSync(join(client.home, name), text);
    return join(client.home, name);
  };
  await red.fails(
    `job run ${file('long.hcl', job('red', '', 'x'.repeat(8_193)))}`,
    /a tag must have at most 8192/,
  );
  await Promise.all(
    [red, blue].map((each) => each.ok(`job run ${file(`${each.name}.hcl`, job(each.name, each.failMark))}`)),
  );
  await red.shows('service list', /^web +\[red\] +consul +1\/1$/m);
  assert.match(
    await red.ok('service info -verbose web'),
    /Meta += team=red\nWeights += passing=10,warning=1\nHealth += passing/,
  );
  await red.fails('service info -namespace=blue web', /Permission denied/);
  assert.deepEqual(
    JSON.parse(await red.ok('operator api /v1/service/web?namespace=red')),
    [],
    "Nomad's view",
  );

  writeFileSync(red.failMark, '');
  await red.shows('job status app', /Unhealthy Services\n.*\nweb +\w+ +alive +broken/);
  assert.match((await red.serai('attention')).stdout, /1 allocation of app fails a health check/);
  assert.match((await red.serai('job overview')).stdout, /failing.*1 unhealthy/);
  assert.match(await red.ok('service info -passing web'), /No service registrations found/);
  assert.match(await blue.ok('service info -passing web'), /\[blue\].*passing/);
  rmSync(red.failMark);
  await red.shows('job overview', /app.* healthy/);
}

/** Polls a tenant's passing instances during `work`, and returns the distinct responses. */
async function passingDuring(
  host: MachineUser,
  { token }: Tenant,
  work: () => Promise<void>,
): Promise<string[]> {
  const seen = new Set<string>();
  let isDone = false;
  const poll = async (): Promise<void> => {
    while (!isDone)
      seen.add((await http(host, 'http://127.0.0.1:8500/v1/health/service/web?passing', token))[1]);
  };
  await Promise.all([
    poll(),
    work().finally(() => {
      isDone = true;
    }),
  ]);
  return [...seen];
}

async function atTheAgent({ server, client, red, blue }: Cluster): Promise<void> {
  const api = (path: string, token: string, method?: string) =>
    http(client, `http://127.0.0.1:8500/v1/${path}`, token, method);
  const listed: Record<string, { Tags: string[] }> = JSON.parse((await api('agent/services', red.token))[1]);
  assert.deepEqual(
    Object.values(listed).map(({ Tags }) => Tags),
    [['red']],
  );
  assert.deepEqual(await api('agent/services', ''), [200, '{}']);
  const [id] = Object.keys(listed);
  const maintenance = `agent/service/maintenance/${id}?enable=`;
  assert.equal((await api(`${maintenance}true`, blue.token, 'PUT'))[0], 403);
  assert.equal((await api(`agent/service/deregister/${id}`, red.token, 'PUT'))[0], 400);
  await blue.fails(`consul maint -enable -service=${id}`, /403/);
  await red.ok(`consul maint -enable -service=${id} -reason=repair`);
  await red.shows('service info web', /maintenance$/m);
  await client.ok(['down', `-data-dir=${client.data}`]);
  const passing = await passingDuring(server, red, async () => {
    await client.ok(['up', `-data-dir=${client.data}`]);
    await blue.shows('service info web', /passing$/m);
  });
  assert.deepEqual(passing, ['[]'], 'the instance gets no traffic, even briefly');
  await red.shows(
    'service info -verbose web',
    /Health += maintenance\nCheck "alive" += passing.*\n.*critical repair/,
  );
  // The servers may still show the results from before the restart, while the agent has not run the checks again.
  await holds('the agent knows the health of both instances', async () => {
    assert.equal((await api('agent/health/service/name/web', blue.token))[0], 200);
    assert.equal((await api('agent/health/service/name/web', red.token))[0], 503);
  });
  assert.deepEqual(await api('health/service/web?passing', red.token), [200, '[]']);
  await api(`${maintenance}false`, red.token, 'PUT');
  await red.shows('service info web', /passing$/m);

  const operator = readFileSync(join(server.data, 'machine-token'), 'utf8').trim();
  const agents = async (name: string): Promise<string[]> =>
    (JSON.parse((await api(`catalog/service/${name}`, operator))[1]) as Record<string, string>[])
      .map(
        ({ ServiceTags, ServiceAddress, ServicePort }) => `${ServiceTags} ${ServiceAddress}:${ServicePort}`,
      )
      .sort();
  assert.deepEqual(await agents('nomad'), [
    'http 10.77.0.1:4646',
    'rpc 10.77.0.1:4647',
    'serf 10.77.0.1:4648',
  ]);
  assert.deepEqual(await agents('nomad-client'), ['http 10.77.0.11:4646', 'http 10.77.0.1:4646']);
}

async function browserAndRenewal({ server, client, red }: Cluster): Promise<void> {
  const env = { HOME: client.home, SERAI_CONTEXT: red.directory };
  const ui = new Running(['ui', '-authenticate', '-show-url', '-proxy'], {
    env,
    cwd: client.home,
    enter: client.machine.enter('network'),
  });
  try {
    const [, origin] = await ui.until(/(http:\/\/127\.0\.0\.1:\d+)\/ui\/\?ott=/);
    assert.equal((await http(client, `${origin}/ui/`))[0], 200);
    assert.equal((await http(client, `${origin}/v1/jobs?namespace=red`))[0], 403, 'the proxy adds no token');
  } finally {
    await ui.stop();
  }
  const certificate = (): string => readFileSync(join(red.directory, 'cli.pem'), 'utf8');
  const before = certificate();
  red.expire();
  const { AccessorID } = JSON.parse(await red.ok('acl token self -json'));
  assert.notEqual(certificate(), before);
  await server.ok(['acl', 'token', 'delete', AccessorID]);
  red.expire();
  await red.fails('job status', /its ACL token was deleted or has expired.*serai context invite/);
}

test('invited tenants see and control the health of their own services', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const [server, client] = await bootMachines(t);
  await server.ok(['up', `-data-dir=${server.data}`, '-name=server']);
  const token = (await server.ok(['join-token', 'create'])).trim();
  await client.ok(['join', `-data-dir=${client.data}`, '-name=client', `${token}@${server.address}`]);
  const cluster = { server, client, red: new Tenant(client, 'red'), blue: new Tenant(client, 'blue') };
  await t.test('an invitation works once and grants only its policy', () => invitations(cluster));
  await t.test('a failing check makes its job unhealthy', () => health(cluster));
  await t.test('services are listed by their local agent, and maintenance mode survives its restart', () =>
    atTheAgent(cluster),
  );
  await t.test('the context opens the web UI, and renews while its token exists', () =>
    browserAndRenewal(cluster),
  );
});

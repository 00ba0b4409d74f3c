// SPDX-License-Identifier: MPL-2.0
// `npm run conformance mesh`: Consul's own proxy, Traefik and go-spiffe as peers of the built-in mesh, on `serai up` with ACLs.
// CONSUL_PROGRAM and TRAEFIK_PROGRAM name the binaries. Needs Go, and root on Linux.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { copyFileSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { lanOf } from '../../e2e/machines/stage/lan.ts';
import { skipWithoutMachines } from '../../e2e/machines/stage/machine.ts';
import {
  apiGroup,
  callerService,
  holds,
  meshTenant,
  onNode,
  shellTask,
  taskLines,
} from '../../e2e/machines/stage/mesh.ts';
import { root } from '../../e2e/stage/program.ts';

const consul = process.env['CONSUL_PROGRAM'] ?? join(root, '.cache/peers/consul/bin/consul');
const traefik = process.env['TRAEFIK_PROGRAM'];

const routed = (name: string, rule: string): string =>
  apiGroup({
    reply: `from-${name}`,
    inService: `tags = ["traefik.enable=true", "traefik.consulcatalog.connect=true", "traefik.http.routers.${name}.rule=${rule}"]`,
  });
const api = routed('api', 'PathPrefix(`/`)');
const web = `group "web" {
  network { mode = "bridge" }
  ${callerService('web', { 8080: 'outside' })}
  ${shellTask('web', 'while :; do busybox wget -qO- http://127.0.0.1:8080 2>/dev/null || echo lost; sleep 0.5; done')}
}`;
/**
 * Traefik as users typically configure it: a native service that reads the agent's address and its token from the
 * environment.
 */
const proxy = (program: string): string => `group "traefik" {
  network {
    mode = "bridge"
    port "http" { static = 8088 }
  }
  service {
    name = "traefik"
    port = "http"
    connect { native = true }
  }
  task "traefik" {
    driver = "raw_exec"
    config {
      command = "${program}"
      args = [
        "--entrypoints.web.address=:8088", "--global.checknewversion=false", "--log.level=info",
        "--providers.consulcatalog.connectaware=true", "--providers.consulcatalog.exposedbydefault=false",
        "--providers.consulcatalog.refreshinterval=1s",
      ]
    }
  }
}`;

/** Builds the go-spiffe client, and returns a group that runs it as a native service. */
async function spiffeGroup(directory: string): Promise<string> {
  mkdirSync(directory);
  copyFileSync(join(import.meta.dirname, 'spiffe/main.go'), join(directory, 'main.go'));
  const options = { cwd: directory, env: { ...process.env, CGO_ENABLED: '0' } };
  for (const line of [
    'mod init client',
    'get github.com/spiffe/go-spiffe/v2/workloadapi@v2.2.0',
    'build -mod=mod',
  ])
    await promisify(execFile)('go', line.split(' '), options);
  const task = `task "spiffe" {\n driver = "raw_exec"\n config { command = "${directory}/client" }\n}`;
  return `group "spiffe" {\n service {\n name = "worker"\n connect { native = true }\n}\n${task}\n}`;
}

test('real peers in the service mesh', { skip: skipWithoutMachines(), timeout: 900_000 }, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const [enter = '', ...words] = server.machine.enter();
  const inside = async (command: readonly string[], token = ''): Promise<string> =>
    (
      await promisify(execFile)(enter, [...words, ...command], {
        env: { ...process.env, CONSUL_HTTP_TOKEN: token },
      })
    ).stdout.trim();
  // These processes are killed when the machine shuts down.
  const start = (command: readonly string[], token = ''): void =>
    void spawn(enter, [...words, ...command], {
      env: { ...process.env, CONSUL_HTTP_TOKEN: token },
      stdio: 'ignore',
    });
  const get = (url: string): Promise<string> => inside(['curl', '-sfm', '20', url]).catch(() => 'lost');
  // The proxy registers itself as `<service>-proxy`, which a service identity does not cover.
  const consulToken = async (service: string): Promise<string> => {
    await server.ok([
      'consul',
      'acl',
      'policy',
      'create',
      `-name=${service}`,
      `-rules=service "${service}-proxy" { policy = "write" }`,
    ]);
    const created = await server.ok([
      'consul',
      'acl',
      'token',
      'create',
      `-service-identity=${service}`,
      `-policy-name=${service}`,
    ]);
    return /SecretID:\s+(\S+)/.exec(created)?.[1] ?? '';
  };
  const denies = (source: string, destination: string) =>
    holds(`${source} is denied`, async () =>
      / [1-9]\d* denied/.test((await tenant.serai('mesh', 'explain', source, destination)).stdout),
    );
  await server.ok(['up', ...server.place()]);
  for (const name of ['default', 'green'])
    await server.ok(['namespace', 'apply', '-enabled-task-drivers=*,raw_exec', name]);
  const tenant = await meshTenant(server, 'default');
  const spiffe = await spiffeGroup(join(server.home, 'spiffe'));
  // The original may be in a directory that a confined task can't enter.
  const traefikCopy = join(server.home, 'traefik');
  if (traefik) copyFileSync(traefik, traefikCopy);
  await tenant.run([api, web, spiffe, ...(traefik ? [proxy(traefikCopy)] : [])]);

  await t.test("Consul's proxy calls a job's sidecar, as Consul's CLI allows", async () => {
    const token = await consulToken('caller');
    start([consul, 'connect', 'proxy', '-service=caller', '-upstream=api:9191'], token);
    await holds('the call is denied', async () => {
      assert.equal(await get('http://127.0.0.1:9191'), 'lost');
      assert.match((await tenant.serai('mesh', 'explain', 'caller', 'api')).stdout, / [1-9]\d* denied/);
    });
    await assert.rejects(inside([consul, 'intention', 'create', 'caller', 'api'], token), /403/);
    const leaf = (name: string) =>
      inside([
        'curl',
        '-s',
        '-H',
        `X-Consul-Token: ${token}`,
        `127.0.0.1:8500/v1/agent/connect/ca/leaf/${name}`,
      ]);
    assert.match(await leaf('api'), /^Permission denied/);
    assert.equal(
      await inside([consul, 'intention', 'create', 'caller', 'api'], tenant.token),
      'Created: caller => api (allow)',
    );
    assert.equal(await inside([consul, 'intention', 'check', 'caller', 'api'], tenant.token), 'Allowed');
    assert.equal(await inside([consul, 'intention', 'match', 'api'], tenant.token), 'caller => api (allow)');
    await holds('the call succeeds', async () => (await get('http://127.0.0.1:9191')) === 'from-api');
  });

  await t.test("a job's upstream calls Consul's proxy, which asks the agent to authorize it", async () => {
    start([
      'busybox',
      'sh',
      '-c',
      'mkdir "$0"; cd "$0"; echo from-outside >index.html; exec busybox httpd -f -p 127.0.0.1:9300',
      join(server.home, 'www'),
    ]);
    start(
      [
        consul,
        'connect',
        'proxy',
        '-service=outside',
        '-service-addr=127.0.0.1:9300',
        `-listen=${server.address}:9301`,
        '-register',
      ],
      await consulToken('outside'),
    );
    const logs = (): string[] => globSync(join(server.data, '**/audit*.log'), { exclude: ['**/alloc/**'] });
    await holds('the denial is audited', () =>
      logs().some((path) => readFileSync(path, 'utf8').includes('"default/outside"')),
    );
    assert.deepEqual(new Set(taskLines(server, 'web')), new Set(['lost']));
    await tenant.ok('mesh', 'allow', 'web', 'outside');
    await holds('the call succeeds', () => taskLines(server, 'web').includes('from-outside'));
  });

  const viaTraefik = `http://${server.address}:8088`;
  await t.test(
    'Traefik with connectAware calls a sidecar',
    { skip: !traefik && 'set TRAEFIK_PROGRAM' },
    async () => {
      const requests = setInterval(() => void get(viaTraefik), 1_000);
      await denies('traefik', 'api').finally(() => clearInterval(requests));
      await tenant.ok('mesh', 'allow', 'traefik', 'api');
      await holds('the call succeeds', async () => (await get(viaTraefik)) === 'from-api');
    },
  );

  const viaAlias = `${viaTraefik}/?namespace=blue`;
  await t.test(
    'the same Traefik calls a service of that name in another namespace',
    { skip: !traefik && 'set TRAEFIK_PROGRAM' },
    async () => {
      const policy = join(server.home, 'traefik.hcl');
      writeFileSync(policy, 'namespace "*" { capabilities = ["read-job"] }');
      await server.ok([
        'acl',
        'policy',
        'apply',
        '-namespace=default',
        '-job=app',
        '-group=traefik',
        'edge',
        policy,
      ]);
      const blue = await meshTenant(server, 'blue');
      await blue.run([routed('blue', 'Query(`namespace`, `blue`)')]);
      await holds('the call is denied', async () => {
        assert.equal(await get(viaAlias), 'lost');
        assert.match(
          (await blue.serai('mesh', 'explain', 'default/traefik', 'api')).stdout,
          / [1-9]\d* denied/,
        );
      });
      await blue.ok('mesh', 'allow', 'default/traefik', 'api');
      await holds('the call succeeds', async () => (await get(viaAlias)) === 'from-blue');
      assert.equal(await get(viaTraefik), 'from-api');
    },
  );

  const svid = (chain: number): string => `svid /ns/default/dc/dc1/svc/worker chain ${chain} error <nil>`;
  await t.test('go-spiffe gets and verifies an SVID from the Workload API', async () => {
    await holds('it has an SVID', () =>
      assert.deepEqual(taskLines(server, 'spiffe'), ['bundles 1', svid(1)]),
    );
  });

  await t.test('all of them keep working through a rotation of the CA', async () => {
    const from = taskLines(server, 'web').length;
    await server.ok(['mesh', 'ca', 'rotate']);
    await holds('go-spiffe has a cross-signed SVID', () => taskLines(server, 'spiffe').includes(svid(2)));
    while (taskLines(server, 'web').length < from + 12)
      for (const url of ['http://127.0.0.1:9191', ...(traefik ? [viaTraefik] : [])])
        assert.equal(await get(url), 'from-api', url);
    assert.deepEqual(new Set(taskLines(server, 'web').slice(from)), new Set(['from-outside']));
    if (traefik) assert.equal(await get(viaAlias), 'from-blue');
  });

  await t.test(
    'go-spiffe gets its SVID from a restarted client agent while no server is available',
    async () => {
      const client = await boot('client', '10.77.0.11');
      const joinToken = /serai-1-client-\S+/.exec(
        await server.ok(['join-token', 'create', '-role=client']),
      )?.[0];
      await client.ok(['join', ...client.place(), `${joinToken}@${server.address}`]);
      await (await meshTenant(server, 'green')).run([spiffe.replace('\n', `\n${onNode('client')}\n`)]);
      const svids = (): number =>
        taskLines(client, 'spiffe').filter((line) => line === svid(2).replace('default', 'green')).length;
      await holds('it has an SVID', () => svids() === 1);
      server.killAgent();
      client.killAgent();
      // Not awaited, because the command would wait for a server.
      void client.serai(['up', `-data-dir=${client.data}`]).catch(() => {});
      await holds('it has the SVID again', () => svids() === 2);
    },
  );
});

// SPDX-License-Identifier: MPL-2.0
// After `serai up` and `serai join` and nothing else, two tenants run Connect jobs with equal service names on two machines.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { MeshGraph } from '@serai/api';
import { Capture, whyNoCapture } from './stage/capture.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import {
  apiGroup,
  assertUnprivileged,
  callerService,
  holds,
  meshProxiesOf,
  meshTenant,
  nativeGroup,
  nativeRequest,
  onNode,
  shellTask,
  taskLines,
} from './stage/mesh.ts';

/** The task builds the reply at run time, so that it does not appear in the job that agents exchange. */
const api = (version: string, count: number): string =>
  apiGroup({
    reply: `plaintext-$NOMAD_NAMESPACE-${version}`,
    inGroup: `count = ${count}\n${onNode('server')}`,
  });

const poll = (name: string, address: string, pause: number): string =>
  shellTask(
    name,
    `while :; do busybox wget -qO- http://${address} 2>/dev/null || echo lost; sleep ${pause}; done`,
  );

const web = (upstreams: Record<number, string>, tasks: readonly string[]): string =>
  `group "web" {\n${onNode('client')}\nnetwork { mode = "bridge" }\n${callerService('web', upstreams)}${tasks.join('')}\n}`;

/** One long-lived connection, to a service whose job says who may call it. */
const stream = shellTask(
  'stream',
  'while :; do busybox nc 127.0.0.1 8081 -e busybox sh -c "busybox cat >&7" 7>&1 2>/dev/null; echo closed; sleep 1; done',
);
const ticker = `group "ticker" {
  ${onNode('server')}
  network { mode = "bridge" }
  service {
    name = "ticker"
    port = "9002"
    meta { mesh_allow = "web" }
    connect {
      sidecar_service {}
    }
  }
  ${shellTask('ticker', 'exec busybox nc -ll -p 9002 -e busybox sh -c "while echo tick; do sleep 0.5; done"')}
}`;

/** Calls its own namespace's `api`, and red's, by their virtual addresses. It first prints its two published ports. */
const transparent = (name: string, upstream = ''): string => `group "roaming" {
  ${onNode('client')}
  network {
    mode = "bridge"
    port "open" { to = 8000 }
    port "closed" { to = 8001 }
  }
  service {
    name = "roaming"
    connect {
      sidecar_service {
        proxy {
          transparent_proxy { exclude_inbound_ports = ["open"] }
          ${upstream}
        }
      }
    }
  }
  ${shellTask(
    name,
    `cd /local; echo direct >index.html; busybox httpd -p 8000; busybox httpd -p 8001
     echo $NOMAD_HOST_ADDR_open $NOMAD_HOST_ADDR_closed
     get() { busybox wget -qO- http://$1 2>/dev/null || echo lost; }
     while :; do echo $(get api.virtual.consul) $(get api.virtual.red.ns.consul:1234) $(get api.virtual.blue.ns.consul); sleep 1; done`,
  )}
}`;

const redJob = (version: string): string[] => [
  api(version, 2),
  ticker,
  transparent('red-virtual'),
  nativeGroup('red-native', 'client'),
  web({ 8080: 'api', 8081: 'ticker' }, [poll('red', '${NOMAD_UPSTREAM_ADDR_api}', 0.2), stream]),
];
const blueJob = [
  transparent('blue-virtual', 'upstreams {\n destination_name = "api"\n destination_namespace = "red"\n}'),
  api('v1', 1),
  nativeGroup('blue-native', 'client'),
  web({ 8080: 'api', 8081: 'red/api' }, [
    poll('blue', '127.0.0.1:8080', 2),
    poll('spy', '127.0.0.1:8081', 2),
  ]),
];

/** Waits until a task has printed `count` more lines that equal `line`. */
async function prints(machine: MachineUser, task: string, line: string, count = 1): Promise<void> {
  const from = taskLines(machine, task).length;
  await holds(`${task} prints ${line}`, () => {
    const lines = taskLines(machine, task).slice(from);
    assert.ok(lines.filter((each) => each === line).length >= count, lines.slice(-5).join());
  });
}

/** Returns whether a namespace's native service would accept each caller, and its certificate. */
async function askNative(node: MachineUser, namespace: string) {
  const ask = async (path: string, body?: object) => {
    const { status, text } = await nativeRequest(node, `${namespace}-native`, {
      path,
      ...(body && { body }),
    });
    assert.equal(status, 200, text);
    return JSON.parse(text);
  };
  const [{ TrustDomain }, leaf] = await Promise.all([ask('ca/roots'), ask('ca/leaf/native')]);
  assert.equal(leaf.ServiceURI, `spiffe://${TrustDomain}/ns/${namespace}/dc/dc1/svc/native`);
  const callers = [`${TrustDomain}/ns/red`, `${TrustDomain}/ns/blue`, `other.consul/ns/${namespace}`];
  const decisions = await Promise.all(
    callers.map((caller) =>
      ask('authorize', { Target: 'native', ClientCertURI: `spiffe://${caller}/dc/dc1/svc/web` }),
    ),
  );
  return { accepts: decisions.map(({ Authorized }) => Authorized), serial: leaf.SerialNumber };
}

const skip = skipWithoutMachines() || whyNoCapture() || false;

test('Connect jobs on two machines: denied, allowed, and no request lost', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  let client = await boot('client', '10.77.0.11');
  await server.ok(['up', ...server.place()]);
  const joinToken = /serai-1-client-\S+/.exec(await server.ok(['join-token', 'create', '-role=client']))?.[0];
  const [red, blue] = await Promise.all([
    meshTenant(server, 'red'),
    meshTenant(server, 'blue'),
    client.ok(['join', ...client.place(), `${joinToken}@${server.address}`]),
  ]);
  const graph = async (): Promise<MeshGraph> =>
    JSON.parse(await server.ok(['mesh', 'status', '-namespace=*', '-json']));
  assert.deepEqual([server, client].flatMap(meshProxiesOf), [], 'no proxy runs without mesh services');
  await Promise.all([red.run(redJob('v1')), blue.run(blueJob)]);

  await t.test('a call is denied by default, and the denial is explained and audited', async () => {
    const audited = (): string =>
      globSync(join(server.data, '**/audit*.log'), { exclude: ['**/alloc/**'] })
        .map((path) => readFileSync(path, 'utf8'))
        .join('');
    await holds('denials are audited', () =>
      ['red', 'blue'].every((name) => new RegExp(`"${name}/web".*"red/api"`).test(audited())),
    );
    const { code, stdout } = await red.serai('mesh', 'explain', 'web', 'api');
    assert.equal(code, 2);
    assert.match(
      stdout,
      /is denied: no intention matches.* [1-9]\d* denied.*serai mesh allow red\/web red\/api/s,
    );
    assert.deepEqual(new Set(taskLines(client, 'red')), new Set(['lost']));
  });

  await t.test('audit search names a denied caller', async () => {
    assert.match(await server.ok(['audit', 'search', '-operation=mesh.connect']), /red\/web .*mesh\.connect/);
  });

  await t.test('explain names the permission that it needs', async () => {
    assert.match((await blue.serai('mesh', 'explain', 'red/web', 'red/api')).stderr, /requires read-job/);
  });

  await t.test('a config entry keeps its namespace and metadata', async () => {
    const file = join(server.data, 'entry.json');
    const entry = { Kind: 'service-intentions', Name: 'db', Namespace: 'red', Meta: { owner: 'shop' } };
    writeFileSync(file, JSON.stringify({ ...entry, Sources: [{ Name: 'web', Action: 'allow' }] }));
    await server.ok(['consul', 'config', 'write', file]);
    await red.ok('mesh', 'deny', 'web', 'db');
    const config = (...args: string[]) =>
      server.ok(['consul', 'config', ...args, '-kind=service-intentions']);
    const [read, listed] = await Promise.all([
      config('read', '-namespace=red', '-name=db'),
      config('list', '-namespace=blue'),
    ]);
    assert.partialDeepStrictEqual({ ...JSON.parse(read), listed: listed.trim() }, { ...entry, listed: '' });
  });

  await t.test("one command allows the call, only in the tenant's own namespace", async () => {
    assert.match(
      (await blue.serai('mesh', 'allow', 'web', 'red/api')).stderr,
      /403.*'submit-job' in namespace "red"/,
    );
    await Promise.all([
      red.ok('mesh', 'allow', 'web', 'api'),
      blue.ok('consul', 'intention', 'create', 'blue/web', 'blue/api'),
    ]);
    await Promise.all([
      prints(client, 'red', 'plaintext-red-v1'),
      prints(client, 'blue', 'plaintext-blue-v1'),
      prints(client, 'stream', 'tick'),
    ]);
  });

  await t.test(
    'a transparent proxy reaches what intentions allow, and other namespaces only as upstreams',
    async () => {
      await prints(client, 'red-virtual', 'lost lost lost');
      const [open = '', closed = ''] = taskLines(client, 'red-virtual')[0]?.split(' ') ?? [];
      const [program = '', ...enter] = server.machine.enter('network');
      const get = (address: string) =>
        promisify(execFile)(program, [...enter, 'busybox', 'wget', '-qO-', `http://${address}`]);
      assert.equal((await get(open)).stdout, 'direct\n');
      await assert.rejects(get(closed), /Connection refused/);
      await Promise.all([red.ok('mesh', 'allow', 'roaming', 'api'), blue.ok('mesh', 'allow', '*/*', 'api')]);
      await Promise.all([
        prints(client, 'red-virtual', 'plaintext-red-v1 plaintext-red-v1 lost'),
        prints(client, 'blue-virtual', 'plaintext-blue-v1 lost plaintext-blue-v1'),
      ]);
      assert.match(await red.ok('mesh', 'explain', 'roaming', 'api'), /is allowed/);
      await red.ok('mesh', 'allow', 'blue/roaming', 'api');
      await prints(client, 'blue-virtual', 'plaintext-blue-v1 plaintext-red-v1 plaintext-blue-v1');
    },
  );

  await t.test(
    'no request is lost and no plaintext is sent through an update, killed agents and a CA rotation',
    async () => {
      const capture = await Capture.start(client.machine, join(client.home, 'packets'));
      t.after(() => capture.stop());
      const [requests, ticks] = ['red', 'stream'].map((task) => taskLines(client, task).length);
      await red.run(redJob('v2'));
      await prints(client, 'red', 'plaintext-red-v2');
      await holds('the update is complete', () =>
        taskLines(client, 'red')
          .slice(-12)
          .every((line) => line.endsWith('v2')),
      );
      await holds('the deployment succeeds', async () =>
        /successful/.test(await red.ok('job', 'deployments', '-latest', 'app')),
      );
      const proxies = [server, client].flatMap(meshProxiesOf);
      server.killAgent();
      const virtual = 'plaintext-red-v2 plaintext-red-v2 lost';
      await Promise.all([
        prints(client, 'red', 'plaintext-red-v2', 5),
        prints(client, 'red-virtual', virtual),
      ]);
      client.killAgent();
      await Promise.all([
        prints(client, 'red', 'plaintext-red-v2', 10),
        prints(client, 'red-virtual', virtual),
      ]);
      await server.ok(['up', ...server.place()]);
      await client.ok(['up', `-data-dir=${client.data}`]);
      await server.ok(['mesh', 'ca', 'rotate']);
      await holds('both nodes have renewed', async () => {
        assert.deepEqual(
          (await graph()).Proxies?.map((each) => [each.OldCertificates, each.Problem]),
          [
            [0, ''],
            [0, ''],
          ],
        );
      });
      await prints(client, 'red', 'plaintext-red-v2', 5);
      assert.deepEqual([server, client].flatMap(meshProxiesOf), proxies);
      assert.deepEqual(
        new Set(taskLines(client, 'red').slice(requests)),
        new Set(['plaintext-red-v1', 'plaintext-red-v2']),
      );
      assert.deepEqual(new Set(taskLines(client, 'stream').slice(ticks)), new Set(['tick']));
      assert.deepEqual(
        new Set(taskLines(client, 'spy')),
        new Set(['lost']),
        "red's intention does not cover blue's web",
      );
      await capture.stop();
      const packets = await capture.bytes();
      assert.ok(packets.includes('confirm.mesh.serai'), 'the capture has mesh handshakes');
      for (const text of ['plaintext-', 'GET / HTTP', 'tick\n']) assert.ok(!packets.includes(text), text);
    },
  );

  await t.test('a node publishes metrics for each of its services', async () => {
    await holds('the metrics are there', async () => {
      const metrics = await server.ok(['operator', 'api', '/v1/metrics?format=prometheus']);
      for (const name of ['connections', 'denied', 'sent_bytes', 'received_bytes'])
        assert.match(
          metrics,
          new RegExp(
            `^nomad_client_mesh_${name}\\w*\\{(?=.*namespace="red")(?=.*service="api").*\\} [1-9]`,
            'm',
          ),
        );
      assert.match(metrics, /^nomad_client_mesh_state_age_seconds/m);
    });
  });

  await t.test('the proxies are unprivileged', () => {
    for (const node of [server, client]) assertUnprivileged(node, 'mesh-worker', 65_530);
  });

  await t.test("the mesh's roots are independent of the cluster's CA", async () => {
    const clusterCa = new X509Certificate(readFileSync(join(server.data, 'server/pki/ca.pem')));
    const { Roots } = JSON.parse((await nativeRequest(client, 'red-native', { path: 'ca/roots' })).text);
    assert.ok(Roots.length > 0);
    for (const { RootCert } of Roots) {
      const root = new X509Certificate(RootCert);
      assert.deepEqual([root.verify(root.publicKey), root.verify(clusterCa.publicKey)], [true, false]);
    }
  });

  await t.test('a deny intention overrides the job and closes the open connection', async () => {
    await Promise.all([prints(client, 'stream', 'closed'), red.ok('mesh', 'deny', 'web', 'ticker')]);
  });

  await t.test(
    'native services work without the servers, also after restarts of the agent and the task',
    async () => {
      const both = () => Promise.all([askNative(client, 'red'), askNative(client, 'blue')]);
      await blue.ok('mesh', 'allow', 'red/web', 'native');
      await holds('the intention has arrived', async () => (await askNative(client, 'blue')).accepts[0]);
      const before = await both();
      assert.deepEqual(
        before.map(({ accepts }) => accepts),
        [
          [true, false, false],
          [true, true, false],
        ],
      );
      await holds('the denial is explained', async () =>
        / [1-9]\d* denied/.test((await red.serai('mesh', 'explain', 'blue/web', 'native')).stdout),
      );
      const otherLeaves = (seconds: number) =>
        Promise.all(
          ['native?ns=red', 'roaming?ns=red', 'web'].map(
            async (name) =>
              (await nativeRequest(client, 'blue-native', { path: `ca/leaf/${name}`, seconds })).status,
          ),
        );
      assert.deepEqual(await otherLeaves(60), [403, 403, 403]);
      server.killAgent();
      assert.deepEqual(await both(), before);
      client.killAgent();
      // Not awaited yet, because the command would wait for a server.
      const up = client.serai(['up', `-data-dir=${client.data}`]);
      await holds('the new agent answers', async () => assert.deepEqual(await both(), before));
      assert.deepEqual(await otherLeaves(2), [0, 0, 0], 'only the servers decide on other identities');
      assert.equal(
        (await nativeRequest(client, 'red-native', { path: 'ca/leaf/native', token: '' })).status,
        403,
      );
      const starts = taskLines(client, 'red-native').length;
      for (const local of globSync(join(client.data, 'alloc/*/red-native/local')))
        writeFileSync(join(local, 'exit'), '');
      await holds('the task has restarted', () => taskLines(client, 'red-native').length > starts);
      assert.deepEqual(await both(), before);
      await server.ok(['up', ...server.place()]);
      assert.equal((await up).code, 0);
      const [rendered = ''] = globSync(join(client.data, 'alloc/*/blue-native/local/serial'));
      assert.equal(readFileSync(rendered, 'utf8'), before[1].serial, 'a template keeps its certificate');
    },
  );

  await t.test('a crashed proxy restarts without its agent, and a rebooted node resumes', async () => {
    client.killAgent();
    for (const pid of meshProxiesOf(client)) process.kill(pid, 'SIGKILL');
    await prints(client, 'red', 'plaintext-red-v2', 3);
    await client.machine.off();
    client = await boot('client', client.address);
    await client.ok(['up', `-data-dir=${client.data}`]);
    const replies = (): number => taskLines(client, 'red').filter((line) => line !== 'lost').length;
    const before = replies();
    await holds('requests succeed again', () => replies() > before);
    await prints(client, 'red-virtual', 'plaintext-red-v2 plaintext-red-v2 lost');
  });

  await Promise.all([red, blue].map((tenant) => tenant.ok('job', 'stop', '-detach', 'app')));
  await holds(
    'the proxies exit with the last mesh service',
    () => [server, client].flatMap(meshProxiesOf).length === 0,
  );
});

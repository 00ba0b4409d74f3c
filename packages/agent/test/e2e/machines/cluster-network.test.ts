// SPDX-License-Identifier: MPL-2.0
// The cluster network after `serai up` and `serai join` on three machines, two of them behind separate NATs. Two tenants
// run jobs with equal names.

import assert from 'node:assert/strict';
import { existsSync, globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { NetworkStatus, ServiceRegistration } from '@serai/api';
import { Running } from '../stage/program.ts';
import { storedState } from '../stage/stored-files.ts';
import { Capture, whyNoCapture } from './stage/capture.ts';
import {
  bootBehindNat,
  checkPrivateNameServer,
  clusterGroup,
  fetchScript,
  pageScript,
  shellOn,
} from './stage/cluster-network.ts';
import { curlOn } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { apiGroup, callerService, holds, meshTenant, onNode, taskLines } from './stage/mesh.ts';

const programs = [
  '/usr/bin/wg',
  '/usr/bin/wireguard-go',
  '/usr/sbin/nft',
  '/usr/sbin/nginx',
  '/usr/bin/etcd',
];
const missing = programs.find((path) => !existsSync(path));
const skip = skipWithoutMachines() || (missing && `needs ${missing}`) || whyNoCapture();

const service = (name: string, port: number, more = ''): string =>
  `service {\n name = "${name}"\n port = "${port}"\n ${more}\n check {\n type = "tcp"\n interval = "1s"\n timeout = "5s"\n}\n}`;
const db = (page: string): string =>
  clusterGroup('db', { node: 'a', script: pageScript(page, 5432), inGroup: service('db', 5432) });
const web = (page: string, host: string): string =>
  clusterGroup('web', {
    node: 'a',
    script: pageScript(page, 8080),
    inNetwork: 'port "hidden" { to = 8080 }',
    inGroup: service('web', 8080, `tags = ["ingress.host=${host}"]`),
  });
const etcdPeers = [0, 1, 2].map((i) => `m${i}=http://etcd-${i}:2380`).join(',');
const etcd = clusterGroup('etcd', {
  inGroup: `count = 3\n constraint { distinct_hosts = true }\n ${service('etcd', 2379)}`,
  script: `i=$NOMAD_ALLOC_INDEX; exec etcd --name m$i --data-dir /local/etcd --initial-cluster ${etcdPeers} \
    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://etcd-$i:2380 \
    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd-$i:2379`,
}).replace('memory = 32', 'memory = 200');
const nginx = clusterGroup('nginx', {
  node: 'server',
  inNetwork: 'aliases = ["front_end"]\n port "http" {\n static = 8088\n to = 8000\n}',
  script: `cd /local; echo 'daemon off; pid /local/pid; events {} http { access_log off; ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((each) => `${each}_temp_path /local/t;`).join(' ')}
    server { listen 8000; listen [::]:8000; location / { proxy_pass http://web:8080; } } }' >conf; exec /usr/sbin/nginx -e stderr -c /local/conf`,
});
const redJob = (version: string): string[] => [
  ...[db('red-rows'), web(`red-page-${version}`, 'red.internal'), etcd, nginx],
  apiGroup({ reply: 'over-mtls', inGroup: onNode('a'), inService: 'meta { mesh_allow = "app" }' }).replace(
    '"bridge"',
    '"cluster"',
  ),
  clusterGroup('app', {
    node: 'b',
    inGroup: callerService('app', { 9001: 'api' }),
    script: fetchScript('red', [
      'db:5432',
      'db.service.consul:5432',
      'front_end:8000',
      'etcd:2379/health?',
      'vault:8200',
      '127.0.0.1:9001',
      '10.77.0.1:8088',
    ]),
  }),
  clusterGroup('vault', {
    node: 'b',
    inNetwork: 'networks = ["back"]\n aliases = ["vault"]',
    script: pageScript('red-secret', 8200),
  }),
  clusterGroup('worker', {
    node: 'b',
    inNetwork: 'networks = ["default", "back"]\n internal = true',
    script: `${fetchScript('internal', ['vault:8200', '10.77.0.1:8088'])} &
      until busybox wget -qO- http://db:5432; do sleep 0.5; done
      i=0; while sleep 0.2; do echo echo-$((i+=1)); done | busybox nc db 7007; echo ended; wait`,
  }),
];
const blueJob = [
  db('blue-rows'),
  clusterGroup('app', { node: 'a', script: fetchScript('blue', ['db:5432', 'web:8080']) }),
];

async function startCluster(t: TestContext) {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const visitor = await boot('visitor', '10.77.0.50');
  const routers = [await boot('router-a', '10.77.0.12'), await boot('router-b', '10.77.0.13')] as const;
  const a = await bootBehindNat(t, 'a', routers[0]);
  const b = await bootBehindNat(t, 'b', routers[1]);
  // A firewall that drops forwarded packets, as Docker's does, and strict reverse path filtering.
  await shellOn(a.machine, 'iptables -P FORWARD DROP; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter');
  await server.ok(['up', '-ingress', ...server.place()]);
  await shellOn(server.machine, 'ip address add fd00:77::1/64 dev eth0 nodad');
  await shellOn(visitor.machine, 'ip address add fd00:77::50/64 dev eth0 nodad');
  const block =
    'add table ip shut; add chain ip shut f { type filter hook forward priority 0; }; add rule ip shut f udp dport 4651 drop';
  await shellOn(routers[1].machine, `nft '${block}'`);
  const joinAs = async (node: typeof a): Promise<void> => {
    const token = /serai-1-client-\S+/.exec(await server.ok(['join-token', 'create', '-role=client']))?.[0];
    const { code, stderr } = await node.serai(['join', ...node.place(), `${token}@${server.address}`]);
    assert.equal(code, 0, stderr);
    assert.equal(/UDP port 4651 of 10.77.0.1 does not respond/.test(stderr), node === b, stderr);
  };
  const [red, blue] = await Promise.all([
    meshTenant(server, 'red', 'red.internal'),
    meshTenant(server, 'blue', 'blue.internal'),
    joinAs(a),
    joinAs(b),
  ]);
  await shellOn(routers[1].machine, 'nft delete table ip shut');
  const capture = await Capture.start(routers[0].machine, join(server.home, 'capture'));
  t.after(() => capture.stop());
  await Promise.all([red.run(redJob('v1')), blue.run(blueJob)]);
  const lines = (): string[] =>
    [a, b].flatMap((node) => ['app', 'worker'].flatMap((task) => taskLines(node, task)));
  /** Waits until a task fetches a page again. '' means a failure. */
  const gets = (who: string, target: string, page: string | RegExp): Promise<true> => {
    const own = (): string[] => lines().flatMap((line) => line.split(`${who} ${target}=`).slice(1));
    const before = own().length;
    return holds(`${who} gets "${page}" from ${target}`, () => {
      assert.ok(own().length > before + 1, `no new attempt; ${lines().slice(-5)}`);
      assert.match(own().at(-1) ?? '', typeof page === 'string' ? new RegExp(`^${page}$`) : page);
    });
  };
  const status = async (): Promise<NetworkStatus> =>
    JSON.parse(await server.ok(['network', 'status', '-json']));
  const addressOf = async (tenant: typeof red, name: string): Promise<string> =>
    (JSON.parse(await tenant.ok('service', 'info', '-json', name)) as ServiceRegistration[])[0]?.Address ??
    '';
  /** Waits until the worker's one connection to the database has carried more data. */
  const echoes = (): Promise<true> => {
    const count = (): number => taskLines(b, 'worker').filter((line) => line.startsWith('echo-')).length;
    const before = count();
    return holds('the connection carries data', () => count() > before + 3);
  };
  return { server, visitor, routers, a, b, red, blue, capture, gets, status, addressOf, echoes };
}

type Cluster = Awaited<ReturnType<typeof startCluster>>;

async function testReach(t: TestContext, { server, visitor, red, gets, status }: Cluster): Promise<void> {
  await t.test('names lead to services across two NATs, and etcd forms', async () => {
    await Promise.all([
      gets('red', 'db:5432', 'red-rows'),
      gets('red', 'db.service.consul:5432', 'red-rows'),
      gets('red', 'etcd:2379/health?', /"health":"true"/),
      gets('red', '127.0.0.1:9001', 'over-mtls'),
      gets('blue', 'db:5432', 'blue-rows'),
    ]);
    await holds('the links are reported', async () =>
      assert.deepEqual(
        (await status()).Links?.map(({ From, To, State }) => `${From} ${To} ${State}`),
        ['a b relayed', 'a server direct', 'b server direct'],
      ),
    );
  });
  await t.test(
    'the ingress and a static port serve, and nginx survives the update of its upstream',
    async () => {
      await holds('the ingress serves', async () =>
        assert.match(
          await curlOn(visitor, ['-k', '--connect-to', `::${server.address}:`, 'https://red.internal']),
          /^red-page-v1/,
        ),
      );
      await gets('red', 'front_end:8000', 'red-page-v1');
      assert.equal(await curlOn(server, ['http://127.0.0.1:8088']), 'red-page-v1\n');
      for (const from of [visitor, server])
        assert.equal(await curlOn(from, ['-g', 'http://[fd00:77::1]:8088']), 'red-page-v1\n');
      await red.run(redJob('v2'));
      await gets('red', '10.77.0.1:8088', 'red-page-v2');
      assert.equal(globSync(join(server.data, 'alloc/*/nginx')).length, 1, 'nginx was not replaced');
    },
  );
}

async function testIsolation(t: TestContext, cluster: Cluster): Promise<void> {
  const { server, visitor, routers, a, red, blue, capture, gets, addressOf } = cluster;
  const redDb = `${await addressOf(red, 'db')}:5432`;
  for (const local of globSync(join(a.data, 'alloc/*/app/local')))
    writeFileSync(join(local, 'targets'), `${redDb} db.service.red.ns.consul:5432`);
  await t.test('namespaces, named networks and internal groups are isolated', async () => {
    await Promise.all([
      gets('internal', 'vault:8200', 'red-secret'),
      gets('red', 'vault:8200', ''),
      gets('internal', '10.77.0.1:8088', ''),
      gets('blue', 'web:8080', ''),
      gets('blue', redDb, ''),
    ]);
    const why = await red.serai('network', 'explain', '-job', '-group=app', 'app', 'vault:8200');
    assert.match(why.stdout, /BLOCKED +vault does not resolve: it is in network "back"/);
    assert.equal(why.code, 2);
    assert.match(
      await red.ok('network', 'explain', '-job', '-group=app', 'app', 'db'),
      /from node b to a is relayed/,
    );
    assert.doesNotMatch(
      (await blue.serai('network', 'explain', '-job', '-group=app', 'app', 'web')).stdout,
      /red/,
    );
  });
  await t.test('the wire has no plaintext, and no port of a task is open', async () => {
    // A UDP header to port 4651, followed by WireGuard's message type for data.
    assert.ok(
      /122b.{8}04000000/.test((await capture.bytes()).toString('hex')),
      'the capture has tunnel traffic',
    );
    assert.doesNotMatch((await capture.bytes()).toString('latin1'), /red-rows|red-page|echo-\d/);
    const neighbor = `ip route add ${redDb.split(':')[0]} via ${a.address}; curl -sm 1 ${redDb} || echo closed`;
    assert.equal(await shellOn(routers[0].machine, neighbor), 'closed\n');
    assert.doesNotMatch(await shellOn(a.machine, 'nft list ruleset'), /dport \d+ dnat/);
    assert.equal(await curlOn(visitor, ['http://10.77.0.1:8088']), 'red-page-v2\n');
  });
  await t.test("the server gets a node's public key, but not its private key", async () => {
    const keyOf = async (kind: string): Promise<string> => {
      const printed = await shellOn(
        a.machine,
        `wg show $(grep -o 'srw-[0-9a-f]*' /proc/net/dev) ${kind}-key`,
      );
      assert.match(printed, /^[\w+/]{43}=\n$/);
      // WireGuard clamps the first and the last byte of a private key.
      return printed.slice(4, 40);
    };
    const publicKey = await keyOf('public');
    const privateKey = await keyOf('private');
    const known = [storedState(server.data), Buffer.from(JSON.stringify(await cluster.status()))];
    for (const bytes of known) assert.ok(bytes.includes(publicKey));
    for (const bytes of [...known, await capture.bytes()])
      assert.ok(!bytes.includes(privateKey) && !bytes.includes(Buffer.from(privateKey, 'base64')));
  });
  await t.test('only a group reaches its name server', () =>
    checkPrivateNameServer(server, { node: a, namespace: 'red', group: 'db' }),
  );
  await t.test('an intention admits another namespace', async () => {
    await server.ok(['consul', 'intention', 'create', 'blue/*', 'red/db']);
    await gets('blue', 'db.service.red.ns.consul:5432', 'red-rows');
    await server.ok(['consul', 'intention', 'delete', 'blue/*', 'red/db']);
    await gets('blue', redDb, '');
  });
  await t.test('port-forward needs the permission of alloc exec', async () => {
    const args = ['alloc', 'port-forward', '-namespace=red', '-job', '-group=db', 'app'];
    const forward = async (port: number, env: object): Promise<string> => {
      const running = new Running([...args, `${port}:5432`], {
        env: { HOME: server.home, ...env },
        enter: server.machine.enter(),
      });
      await holds('it listens', () => running.stdout.includes('Forwarding'));
      return await curlOn(server, [`http://127.0.0.1:${port}`]);
    };
    const [allowed, denied] = await Promise.all([
      forward(15_432, {}),
      forward(15_433, { NOMAD_TOKEN: red.token }),
    ]);
    assert.equal(allowed, 'red-rows\n');
    assert.match(denied, /reset by peer/);
  });
}

async function testObservation(t: TestContext, { server, a, red, gets }: Cluster): Promise<void> {
  await t.test("explain connects for real, but for a reader only to a service's own port", async () => {
    const explain = ['network', 'explain', '-namespace=red', '-job', '-group=app', 'app'];
    await holds('it connects', async () =>
      assert.match(await red.ok(...explain, 'db'), /from task "app" to \S+:5432 succeeded/),
    );
    await holds('a reader is told', async () =>
      assert.match(await red.ok(...explain, 'db:81'), /skipped .* needs the alloc-exec/),
    );
    await holds('a closed port is reported', async () => {
      const { code, stdout } = await server.serai([...explain, 'db:81']);
      assert.match(stdout, /BLOCKED .*:81 was refused/);
      assert.equal(code, 2);
    });
  });
  await t.test('forwarding that was turned off, and a tunnel that was taken down, are restored', async () => {
    const damage =
      "echo 0 >/proc/sys/net/ipv4/ip_forward; ip link set $(grep -o 'srw-[0-9a-f]*' /proc/net/dev) down";
    assert.equal(await shellOn(a.machine, damage), '');
    await gets('red', 'db:5432', 'red-rows');
  });
}

/** The agent of the databases' node is down, and both tenants start a caller on the server's. */
async function testStaleNode(
  t: TestContext,
  { server, routers, red, blue }: Cluster,
  redDb: string,
): Promise<void> {
  const echo = `${redDb.split(':')[0]} 7007`;
  const callers = [
    [red, 'idle', 'busybox nc db 7007 -e /bin/busybox sh -c "echo open; read x && echo open >&3; read x"'],
    [blue, 'busy', `while echo open; do sleep 0.2; done | busybox nc ${echo}`],
  ] as const;
  const says = (task: string, word: string): Promise<true> =>
    holds(`${task} is ${word}`, () => assert.equal(taskLines(server, task).at(-1), word));
  await t.test(
    'a new caller reaches a node whose agent is down, but only while it is permitted',
    async () => {
      for (const [tenant, name, call] of callers) {
        const file = join(server.home, `${name}.hcl`);
        const script = `exec 3>&1; while :; do ${call}; echo ended; sleep 0.5; done`;
        writeFileSync(file, `job "late" {${clusterGroup(name, { node: 'server', script })}\n}`);
        await tenant.ok('job', 'run', '-detach', file);
      }
      await says('idle', 'open');
      assert.deepEqual(
        taskLines(server, 'idle'),
        ['open'],
        'its first attempt must not wait until the node is marked down',
      );
      const attempts = taskLines(server, 'busy').length;
      await holds('the other tenant has tried', () => taskLines(server, 'busy').length > attempts + 1);
      assert.ok(!taskLines(server, 'busy').includes('open'));
      await server.ok(['consul', 'intention', 'create', 'blue/*', 'red/db']);
      await says('busy', 'open');
      await server.ok(['consul', 'intention', 'delete', 'blue/*', 'red/db']);
      await says('busy', 'ended');
      assert.equal(taskLines(server, 'idle').filter((line) => line === 'open').length, 1);
    },
  );
  await t.test(
    'an idle connection ends when that machine is cut off, and the name returns with it',
    async () => {
      await shellOn(routers[0].machine, 'echo 0 >/proc/sys/net/ipv4/ip_forward');
      await says('idle', 'ended');
      await shellOn(routers[0].machine, 'echo 1 >/proc/sys/net/ipv4/ip_forward');
      await says('idle', 'open');
    },
  );
}

async function testFaults(t: TestContext, cluster: Cluster): Promise<void> {
  const { server, routers, a, b, red, gets, status, addressOf, echoes } = cluster;
  await t.test('a connection survives a key rotation', async () => {
    const keys = async (): Promise<Set<string>> =>
      new Set((await status()).Nodes?.map(({ PublicKey }) => PublicKey));
    const before = await keys();
    await server.ok(['network', 'configure', '-rotate-keys']);
    await holds('all keys are new', async () => (await keys()).isDisjointFrom(before));
    await echoes();
  });
  await t.test('a path that drops large packets is reported, and its MTU is lowered', async () => {
    const rule =
      'add table ip small; add chain ip small f { type filter hook forward priority 0; }; add rule ip small f udp length > 1320 drop';
    await shellOn(routers[0].machine, `nft '${rule}'`);
    await holds('the MTU is lowered', async () =>
      assert.match(await shellOn(server.machine, 'ip route'), /mtu 1280/),
    );
    await holds('it is reported', async () =>
      assert.match(JSON.stringify((await status()).Links), /MTU was lowered to 1280/),
    );
  });
  const { ID = '' } = (await status()).Nodes?.find(({ Name }) => Name === 'b') ?? {};
  const redDb = `${await addressOf(red, 'db')}:5432`;
  await t.test('connections and names survive kill -9 of the agents', async () => {
    for (const node of [a, b]) node.killAgent();
    await Promise.all([echoes(), gets('red', 'db:5432', 'red-rows')]);
    assert.ok(!taskLines(b, 'worker').includes('ended'));
  });
  await testStaleNode(t, cluster, redDb);
  await t.test('a revoked node is removed from its peers, and a flushed firewall fails closed', async () => {
    const peers = async (): Promise<string[]> =>
      (await shellOn(server.machine, `wg show $(grep -o 'srw-[0-9a-f]*' /proc/net/dev) peers`))
        .trim()
        .split('\n');
    await server.ok(['node', 'revoke', ID]);
    await holds('one peer is left', async () => assert.match((await peers()).join(), /^[\w+/]{43}=$/));
    await gets('red', 'db:5432', '');
    await shellOn(a.machine, 'nft flush ruleset; iptables -P FORWARD ACCEPT');
    await gets('blue', redDb, '');
    assert.equal(
      await shellOn(routers[0].machine, `curl -sm 1 ${redDb} || echo closed`),
      'closed\n',
      'a flushed firewall fails closed',
    );
  });
}

test('the cluster network connects three machines, and isolates tenants', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const cluster = await startCluster(t);
  await testReach(t, cluster);
  await testIsolation(t, cluster);
  await testObservation(t, cluster);
  await testFaults(t, cluster);
});

// SPDX-License-Identifier: MPL-2.0
// "serai up" and "serai join" as in the main tutorial, in the networks of hosting providers.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterGroup, fetchScript, pageScript, shellOn } from './stage/cluster-network.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, meshTenant, onNode, shellTask, taskLines } from './stage/mesh.ts';
import { configure, links, providerNetwork } from './stage/providers.ts';

const skip = skipWithoutMachines();
const skipSlow = skip || (process.env['SERAI_TEST_FULL'] !== '1' && 'runs with SERAI_TEST_FULL=1');
const timeout = 600_000;

/** The machines share a file system and a host name, and have no Docker. */
const serai = (node: MachineUser, ...args: string[]) =>
  node.serai([...args, `-data-dir=${node.data}`, `-name=${node.name}`], {
    DOCKER_HOST: `unix://${node.home}/docker.sock`,
  });

/** Returns the warnings of a command that must succeed. */
async function ok(node: MachineUser, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await serai(node, ...args);
  assert.equal(code, 0, stdout + stderr);
  return stderr;
}

/** Starts the first server, and returns the command for the other two. */
async function createCluster(first: MachineUser): Promise<string[]> {
  await ok(first, 'up', '-ingress');
  const token = await first.ok(['join-token', 'create', '-role=server', '-uses=2']);
  return ['join', '-server', '-ingress', `${token.trim()}@${first.address}`];
}

const untilVoters = (node: MachineUser, prefix: string): Promise<true> =>
  holds(`three servers vote at ${prefix}x`, async () => {
    const peers = await node.ok(['operator', 'raft', 'list-peers']);
    for (const number of [1, 2, 3])
      assert.match(peers, new RegExp(`^m${number}\\..* ${prefix}${number}:4647 .* true`, 'm'));
  });

test('a join that cannot work changes nothing and works after the fix, at addresses that are then kept', {
  skip,
  timeout,
}, async (t) => {
  const { router, boot, plug } = await providerNetwork(t);
  const m1 = await boot(1, [links.dropletPublic, links.dropletVpc]);
  const m2 = await boot(2, [links.hetznerPublic]);
  const m3 = await boot(3, [links.aws]);
  const command = await createCluster(m1);
  const state = async (): Promise<string[]> => [
    await m1.ok(['server', 'members']),
    await m1.ok(['join-token', 'list', '-json']),
  ];
  const before = await state();
  assert.match(before[0] ?? '', /10\.108\.0\.1 /);
  const failure = async (node: MachineUser): Promise<string> => {
    const { code, stderr } = await serai(node, ...command);
    assert.equal(code, 1, stderr);
    return stderr;
  };

  mkdirSync(join(m2.data, 'serai.hcl.d'), { recursive: true });
  writeFileSync(
    join(m2.data, 'serai.hcl.d/etcd.hcl'),
    'server {\n state { etcd_binary = "/missing/etcd" }\n}',
  );
  assert.match(await failure(m2), /can't use "\/missing\/etcd" as etcd/);
  assert.deepEqual(readdirSync(m2.data), ['serai.hcl.d']);
  rmSync(m2.data, { recursive: true });

  await configure(
    router,
    `iptables -A FORWARD -d 240.0.0.2 -p tcp --dport 4648 -j DROP
     iptables -A FORWARD -d 240.0.0.2 -p udp -j DROP
     iptables -A FORWARD -s 172.31.17.3 -j DROP`,
  );
  const [blocked, silent] = await Promise.all([failure(m2), failure(m3)]);
  assert.match(blocked, /server cannot reach TCP port 4648 \(gossip\) of this machine at 240.0.0.2/);
  assert.match(blocked, /WARNING: .* UDP port 4648 \(gossip\), UDP port 4651 \(cluster network\) of/);
  assert.match(silent, /240.0.0.1:4647 does not respond/);
  assert.deepEqual([existsSync(m2.data), existsSync(m3.data)], [false, false]);
  assert.deepEqual(await state(), before);

  await configure(router, 'iptables -F FORWARD');
  // The agent opens the tunnel's port itself.
  await configure(
    m2.machine,
    `iptables -P INPUT DROP; iptables -A INPUT -i lo -j ACCEPT
     iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
  );
  assert.match(await failure(m2), /On this machine, iptables blocks .* iptables -I INPUT .*4647/);
  await configure(
    m2.machine,
    'for each in tcp udp; do iptables -A INPUT -p $each --dport 4646:4650 -j ACCEPT; done',
  );
  const joined = await ok(m2, ...command);
  assert.match(joined, /Docker does not respond.*it will advertise 240.0.0.1/s);
  assert.doesNotMatch(joined, /cannot reach/);
  await configure(
    router,
    `iptables -A FORWARD -d 172.31.17.3 -m conntrack --ctstate NEW -j DROP
     iptables -A FORWARD -s 172.31.17.3 -d 240.0.0.1 -p tcp --dport 4650 -j REJECT`,
  );
  const behindNat = await failure(m3);
  assert.match(behindNat, /TCP port 4650 \(etcd\) of this machine at 240.0.0.3.*through the NAT/);
  assert.match(behindNat, /cannot reach TCP port 4650 \(etcd\) of the server 240.0.0.1/);
  await configure(router, 'iptables -F FORWARD');
  assert.match(await ok(m3, ...command), /behind NAT: .* 240.0.0.3/);
  await untilVoters(m1, '240.0.0.');

  await plug(m2, links.tailscale);
  await m2.ok(['down']);
  // On a busy machine, "up" returns before a server of several is ready, and asks to be repeated.
  await holds('m2 is back at its address', async () => {
    assert.match((await serai(m2, 'up', '-verbose')).stdout, /RPC += 240.0.0.2:4647/);
  });
});

const providers = {
  DigitalOcean: { interfaces: [links.dropletPublic, links.dropletVpc], prefix: '10.108.0.' },
  'DigitalOcean without a VPC': { interfaces: [links.dropletPublic], prefix: '240.0.0.' },
  Hetzner: { interfaces: [links.hetznerPublic, links.hetznerPrivate], prefix: '10.0.1.' },
  AWS: { interfaces: [links.aws], prefix: '172.31.17.' },
  'AWS in separate VPCs': { interfaces: [links.awsOwnVpc], prefix: '240.0.0.' },
  Tailscale: { interfaces: [links.hetznerPublic, links.tailscale], prefix: '100.101.102.' },
};

for (const [name, { interfaces, prefix }] of Object.entries(providers)) {
  test(`three servers form a cluster, and their tasks connect: ${name}`, {
    skip: skipSlow,
    timeout,
  }, async (t) => {
    const { router, boot } = await providerNetwork(t);
    if (prefix !== '240.0.0.')
      await configure(router, 'iptables -A FORWARD -p udp -m conntrack --ctorigdst 240.0.0.0/4 -j DROP');
    const m1 = await boot(1, interfaces);
    const m2 = await boot(2, interfaces);
    const m3 = await boot(3, interfaces);
    const command = await createCluster(m1);
    const warnings = await Promise.all([ok(m2, ...command), ok(m3, ...command)]);
    assert.doesNotMatch(warnings.join(), /4651 of \S+ does not respond|may not reach/);
    await untilVoters(m3, prefix);
    for (const { data } of [m1, m2, m3]) {
      const ofTasks = /^ *network_interface += "(.*)"/m.exec(readFileSync(join(data, 'serai.hcl'), 'utf8'));
      assert.equal(ofTasks?.[1], interfaces[1]?.name, 'tasks use the private network, if there is one');
    }
    await (await meshTenant(m1, 'red')).run([
      clusterGroup('web', { node: 'm1', inNetwork: 'aliases = ["web"]', script: pageScript('hello', 8080) }),
      clusterGroup('caller', { node: 'm3', script: fetchScript('got', ['web:8080']) }),
    ]);
    await holds('a request passes the tunnel', async () =>
      assert.match(
        await m2.ok(['alloc', 'logs', '-namespace=red', '-job', '-group=caller', 'app']),
        /=hello/,
      ),
    );
  });
}

test('a server tests its connections again after another has joined before it', {
  skip: skipSlow,
  timeout,
}, async (t) => {
  const { router, boot } = await providerNetwork(t);
  const inVpc = [links.dropletPublic, links.dropletVpc];
  const m1 = await boot(1, inVpc);
  const m2 = await boot(2, inVpc);
  const m3 = await boot(3, [links.dropletPublic]);
  const command = await createCluster(m1);
  // m2 passes its first test with its private address, but is admitted only after m3 has made m1 switch.
  const hold = 'FORWARD -s 240.0.0.2 -p tcp -j REJECT --reject-with tcp-reset';
  await configure(router, 'iptables -A FORWARD -d 10.108.0.2 -p udp --dport 4648 -j DROP');
  const second = ok(m2, ...command);
  await holds('m2 waits for the datagram of the dial-back', async () =>
    assert.match(await shellOn(router, 'iptables -nvL FORWARD'), /^ *[1-9].*DROP/m),
  );
  await configure(router, `iptables -F FORWARD; iptables -A ${hold}`);
  await ok(m3, ...command);
  await configure(router, `iptables -D ${hold}`);
  await second;
  await untilVoters(m3, '240.0.0.');

  await configure(router, 'iptables -A FORWARD -s 240.0.0.3 -d 240.0.0.2 -p tcp --dport 4647 -j DROP');
  await holds('a broken link is reported', async () => {
    assert.match((await m1.serai(['attention'])).stdout, /Server m2 cannot be reached from m3/);
    assert.match((await m1.serai(['operator', 'autopilot', 'health'])).stdout, /FailureTolerance += 0/);
  });
});

const site = (mode: string): string => `group "site" {
  ${onNode('m2')}
  network {
    mode = "${mode}"
    port "http" { ${mode === 'cluster' ? 'to = 8080' : ''} }
  }
  service {
    name = "site"
    port = "http"
    tags = ["ingress.host=site.example.com"]
  }
  ${shellTask('site', 'echo started; echo hello >/local/index.html; exec busybox httpd -f -p $NOMAD_PORT_http -h /local')}
}`;

test('a cluster moves to its public addresses for an outside machine, which reaches only cluster mode', {
  skip: skipSlow,
  timeout: 2 * timeout,
}, async (t) => {
  const { router, boot } = await providerNetwork(t);
  const inVpc = [links.dropletPublic, links.dropletVpc];
  const m1 = await boot(1, inVpc);
  const m2 = await boot(2, inVpc);
  const m3 = await boot(3, inVpc);
  const outside = await boot(4, [links.aws]);
  const move = (node: MachineUser, to = node.address): Promise<string> => ok(node, 'up', `-advertise=${to}`);
  const refusal = async (node: MachineUser, to: string): Promise<string> => {
    const before = readFileSync(join(node.data, 'serai.hcl'), 'utf8');
    const { code, stderr } = await serai(node, 'up', `-advertise=${to}`);
    assert.deepEqual([code, readFileSync(join(node.data, 'serai.hcl'), 'utf8')], [1, before], stderr);
    return stderr;
  };

  const command = await createCluster(m1);
  await move(m1);
  await move(m1, '10.108.0.1');
  await Promise.all([ok(m2, ...command), ok(m3, ...command)]);
  await untilVoters(m1, '10.108.0.');
  const tenant = await meshTenant(m1, 'default');
  await tenant.run([site('host')]);
  await holds('the site runs', () => taskLines(m2, 'site').length > 0);

  await configure(router, 'iptables -A FORWARD -s 240.0.0.3 -d 240.0.0.2 -p tcp --dport 4650 -j DROP');
  assert.match(await refusal(m2, m2.address), /: server m3.global cannot reach 240.0.0.2:4650$/m);
  await configure(router, 'iptables -F FORWARD');
  for (const node of [m1, m2, m3]) {
    await move(node);
    const health = await m1.ok(['operator', 'autopilot', 'health']);
    assert.match(health, new RegExp(`FailureTolerance += 1.*${node.address}:4647`, 's'));
  }
  assert.doesNotMatch(await m2.ok(['up', `-advertise=${m2.address}`]), /Restarting/);
  assert.deepEqual(taskLines(m2, 'site'), ['started']);

  const token = (await m3.ok(['join-token', 'create', '-ingress'])).trim();
  await ok(outside, 'join', '-ingress', '-advertise=172.31.17.4', `${token}@${m3.address}`);
  await move(outside);
  assert.match(await m1.ok(['node', 'status', '-verbose']), /m4 .*240\.0\.0\.4 /);
  assert.match(await refusal(m1, '10.108.0.1'), /: client m4 cannot reach 10.108.0.1:4647$/m);

  const attention = async (): Promise<string> => (await tenant.serai('attention')).stdout;
  await holds('the site is reported', async () =>
    assert.match(await attention(), /ingress nodes cannot reach service site.*10\.108\.0\.2.*cluster mode/s),
  );
  await tenant.run([site('cluster')]);
  const visit =
    'curl -sk -m 5 --noproxy "*" --resolve site.example.com:443:127.0.0.1 https://site.example.com';
  await holds('the advice works', async () => {
    assert.match(await shellOn(outside.machine, visit), /hello/);
    assert.doesNotMatch(await attention(), /cannot reach service/);
  });

  // The provider has taken the address of a stopped server away.
  await m3.ok(['down']);
  const file = join(m3.data, 'serai.hcl');
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(m3.address, '240.0.0.99'));
  assert.match(await m3.ok(['up', '-force', `-advertise=${m3.address}`]), /The cluster uses the address/);
});

test("a client behind NAT needs no inbound port, nor the server's private network", {
  skip: skipSlow,
  timeout,
}, async (t) => {
  const { router, boot } = await providerNetwork(t);
  const m1 = await boot(1, [links.dropletPublic, links.dropletVpc]);
  const m2 = await boot(2, [links.aws]);
  await configure(router, 'iptables -A FORWARD -d 172.31.17.2 -m conntrack --ctstate NEW -j DROP');
  await ok(m1, 'up');
  const token = (await m1.ok(['join-token', 'create'])).trim();
  assert.match(await ok(m2, 'join', `${token}@${m1.address}`), /it will advertise 240.0.0.1/);
  await (await meshTenant(m1, 'red')).run([
    clusterGroup('web', { node: 'm2', script: 'echo hello; sleep 600' }),
  ]);
  await holds('the client runs a task', async () =>
    assert.match(await m1.ok(['alloc', 'logs', '-namespace=red', '-job', 'app']), /hello/),
  );
});

test('a server keeps a configured address, and a client that cannot reach it does not join', {
  skip: skipSlow,
  timeout,
}, async (t) => {
  const { boot } = await providerNetwork(t);
  const m1 = await boot(1, [links.dropletPublic, links.dropletVpc]);
  const m2 = await boot(2, [links.aws]);
  await ok(m1, 'up', '-network-interface=eth1');
  const token = (await m1.ok(['join-token', 'create'])).trim();
  const startMs = performance.now();
  const { code, stderr } = await serai(m2, 'join', `${token}@${m1.address}`);
  t.diagnostic(`failed after ${Math.round(performance.now() - startMs)} ms`);
  assert.match(stderr, /^the server advertises 10.108.0.1:4647, which this machine cannot reach/m);
  assert.deepEqual([code, existsSync(m2.data)], [1, false]);
});

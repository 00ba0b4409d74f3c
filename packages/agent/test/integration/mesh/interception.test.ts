// SPDX-License-Identifier: MPL-2.0
// The mesh proxy's rules in a real network namespace, with iptables and with nft.

import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { networkHost } from '#network';
import { interceptTraffic, redirectPorts } from '../../../src/network/firewall/interception.ts';

const missing = ['iptables', 'nft', 'busybox'].find(
  (name) => spawnSync('sh', ['-c', `PATH=$PATH:/usr/sbin command -v ${name}`]).status !== 0,
);
const skip = process.getuid?.() === 0 ? missing && `needs ${missing}` : 'needs root';

/** Runs a script in a new network namespace until the test ends. It must print a line when it is ready. */
async function namespaceWith(t: TestContext, script: string) {
  const child = spawn('unshare', [
    '--net',
    process.execPath,
    '-e',
    `${script}; process.stdin.resume().on('end', process.exit)`,
  ]);
  t.after(() => child.kill());
  await once(child.stdout, 'data');
  const path = `/proc/${child.pid}/ns/net`;
  const sh = async (command: string): Promise<string> =>
    (
      await promisify(execFile)('nsenter', [`--net=${path}`, 'sh', '-c', `PATH=$PATH:/usr/sbin; ${command}`])
    ).stdout.trim();
  return { path, pid: child.pid, sh };
}

const servers = `Promise.all([15001, 80, 81].map((port) => new Promise((done) =>
  require('net').createServer((s) => s.on('error', () => {}).end(s.localAddress + ' ' + port)).listen(port, '0.0.0.0', done)))).then(console.log)`;
const call = (target: string): string => `busybox nc -w 1 ${target} </dev/null || echo rejected`;

for (const tool of ['iptables', 'nft']) {
  test(`${tool}: virtual addresses reach the proxy from inside only, and other ports are closed`, {
    skip,
  }, async (t) => {
    const [own, neighbor] = await Promise.all([namespaceWith(t, servers), namespaceWith(t, 'console.log()')]);
    await own.sh(
      `ip link set lo up; ip link add eth0 type veth peer name eth0 netns ${neighbor.pid}; ip addr add 10.9.0.1/24 dev eth0; ip link set eth0 up`,
    );
    await neighbor.sh(
      'ip addr add 10.9.0.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.9.0.1',
    );
    assert.equal(await neighbor.sh(call('10.9.0.1 81')), '10.9.0.1 81');
    const host = { ...networkHost, hasCommand: async () => tool === 'iptables' };
    const rules = { network: '240.0.0.0/5', proxyPort: 15_001, excludedUids: [1234], openPorts: [80] };
    const list = (): Promise<string> =>
      own.sh(tool === 'nft' ? 'nft list ruleset' : 'iptables -S; iptables -t nat -S');
    await interceptTraffic(host, own.path, rules);
    const installed = await list();
    await interceptTraffic(host, own.path, rules);
    assert.equal(await list(), installed, 'a restarted agent adds no rules');
    const results = await Promise.all([
      own.sh(call('243.1.2.3 80')),
      own.sh(call('127.0.0.1 81')),
      own.sh(`setpriv --reuid 1234 ${call('243.1.2.3 80')}`),
      ...['10.9.0.1 80', '10.9.0.1 81', '10.9.0.1 15001', '243.1.2.3 15001', '243.1.2.3 80'].map((target) =>
        neighbor.sh(call(target)),
      ),
    ]);
    assert.deepEqual(results, [
      '243.1.2.3 15001',
      '127.0.0.1 81',
      'rejected',
      '10.9.0.1 80',
      ...Array(4).fill('rejected'),
    ]);
  });

  test(`${tool}: a redirect takes one port of one loopback address, and replaces earlier ones`, {
    skip,
  }, async (t) => {
    const own = await namespaceWith(t, servers);
    await own.sh('ip link set lo up');
    const host = { ...networkHost, hasCommand: async () => tool === 'iptables' };
    await redirectPorts(host, own.path, [{ address: '127.0.1.2', from: 80, to: 81 }]);
    await redirectPorts(host, own.path, [{ address: '127.0.1.1', from: 80, to: 15_001 }]);
    assert.deepEqual(
      await Promise.all(['127.0.1.1 80', '127.0.1.1 81', '127.0.1.2 80'].map((each) => own.sh(call(each)))),
      ['127.0.1.1 15001', '127.0.1.1 81', '127.0.1.2 80'],
    );
  });
}

test('a half-closed connection stays redirected, so that a late reply arrives', { skip }, async (t) => {
  const own = await namespaceWith(
    t,
    `require('net').createServer({ allowHalfOpen: true }, (s) =>
      s.resume().on('end', () => setTimeout(() => s.end('late'), 2500))).listen(15001, '0.0.0.0', console.log)`,
  );
  // Shortens the kernel's timeouts, which exist once a rule needs connection tracking.
  await own.sh(
    `ip link set lo up; iptables -A OUTPUT -m conntrack --ctstate NEW; cd /proc/sys/net/netfilter
    echo 1 >nf_conntrack_tcp_timeout_close_wait; echo 1 >nf_conntrack_tcp_timeout_fin_wait`,
  );
  const rules = { network: '240.0.0.0/5', proxyPort: 15_001, excludedUids: [], openPorts: [] };
  await interceptTraffic(networkHost, own.path, rules);
  assert.equal(await own.sh('timeout 60 busybox nc 243.1.2.3 80 </dev/null || echo lost'), 'late');
});

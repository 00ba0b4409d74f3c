// SPDX-License-Identifier: MPL-2.0
// Tests the agent's rules beside real host firewalls. A plain bridge named docker0 stands in for Docker's default network.

import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { checkHost, HostFactReader, openCommand } from '#host';
import { type AllocNetworks, type HostNetworkUse, listFirewall, networkHost } from '#network';
import { host, inside, other, pathOf, request, serve, setUp, withoutIptables } from './network-agent.ts';
import { hostAddress, neighbour } from './network-box.ts';

const shell = (script: string): string => execFileSync('sh', ['-ec', script], { encoding: 'utf8' });
const container = '/run/netns/container';

/** Returns which of these addresses respond. The calls are concurrent, since a dropped one takes until its timeout. */
async function reached(from: string, ...addresses: readonly string[]): Promise<string[]> {
  const calls = addresses.map((at) =>
    promisify(execFile)(
      ...inside(from, 'curl', '-s', '-m', '9', '--connect-timeout', '1', `http://${at}/`),
    ).then(
      () => [at],
      () => [],
    ),
  );
  return (await Promise.all(calls)).flat();
}

/** Connects a container to docker0, and publishes its port 80 as 8081 the way that Docker does. */
function addContainer(t: TestContext): void {
  shell(`ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up
    ip netns add container; ip link add veth-c master docker0 up type veth peer name eth0 netns container
    ip -n container address add 172.17.0.2/16 dev eth0; ip -n container link set eth0 up; ip -n container link set lo up
    ip -n container route add default via 172.17.0.1
    nft 'table ip docker { chain ports { type nat hook prerouting priority -100; ip daddr ${hostAddress} tcp dport 8081 dnat to 172.17.0.2:80; }; }'`);
  t.after(() => shell('ip link delete veth-c; ip netns delete container; ip link delete docker0'));
}

const use = (hostPort: number, hasContainers: boolean): HostNetworkUse => ({
  allocId: `${other}-${hostPort}`,
  hasContainers,
  ports: [{ label: 'p', hostAddress, hostPort, isStatic: true }],
});
const fresh = { isRestored: false };
const [taskPort, hostService, groupPort, containerPort] = [5432, 22, 8080, 8081].map(
  (port) => `${hostAddress}:${port}`,
) as [string, string, string, string];
const resolver = '172.17.0.1:53';

/** Starts a bridge group, a container, a task on the host's network, a service of the host, and a stand-in for the DNS proxy. */
async function startTasks(t: TestContext, networks: AllocNetworks): Promise<string> {
  await serve(t, host, 22, 'sshd');
  await networks.firewall.admit(use(5432, false), fresh);
  await networks.firewall.admit(use(8081, true), fresh);
  const group = pathOf(await networks.setUp(request()));
  await serve(t, group, 80, 'web');
  await serve(t, container, 80, 'container');
  await serve(t, host, 5432, 'db');
  await serve(t, host, 53, 'dns');
  await serve(t, neighbour, 9090, 'neighbour');
  return group;
}

/** Runs the host check for a node whose ingress listens on port 443, and returns its firewall conditions by ID. */
async function conditions(networks: AllocNetworks): Promise<Map<string, { what: string; fix: string }>> {
  const report = checkHost(await new HostFactReader({ cniPath: '' }, networkHost).read(), {
    ...networks.firewall.status,
    listing: await listFirewall(networkHost.run),
    expected: { ingress: [443], cluster: { tcp: [], udp: [] } },
    allowFrom: undefined,
  });
  return new Map(report.conditions.map((each) => [each.id, each]));
}

const operatorRules = (policy: string, end: string): string => `nft -f - <<'E'
table inet filter
delete table inet filter
table inet filter {
  chain input {
    type filter hook input priority 0; policy ${policy};
    ct state vmap { established : accept, related : accept, invalid : drop }
    iif lo accept
    ${end}
  }
  chain forward { type filter hook forward priority 0; policy drop; }
}
E`;

/** Gives a firewall its own copy of directories, which lasts as long as this file's mount namespace. */
const privately = (...paths: readonly string[]): string =>
  paths
    .map((path) => `d=$(mktemp -d -p /var/lib/cni); cp -a ${path}/. $d; mount --bind $d ${path}`)
    .join('\n');

interface HostFirewall {
  readonly needs?: string;
  readonly enable: string;
  readonly reload: string;
  /** Denies the port of the task on the host's network. */
  readonly deny?: string;
  readonly disable: string;
  /** Whether other machines reach published ports while the servers have sent no rules, as Nomad's never do. */
  readonly isBypassed: boolean;
}

const rejecting = `iptables -F INPUT; iptables -A INPUT -i lo -j ACCEPT
  iptables -A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT; iptables -A INPUT -j REJECT`;
const firewalls: Readonly<Record<string, HostFirewall>> = {
  ufw: {
    needs: '/usr/sbin/ufw',
    enable: `${privately('/etc/ufw', '/etc/default')}; sed -i s/IPV6=yes/IPV6=no/ /etc/default/ufw; ufw logging off; ufw --force enable`,
    reload: 'ufw disable; nft delete table ip filter; ufw --force enable',
    deny: 'ufw deny 5432',
    disable: 'ufw disable',
    isBypassed: true,
  },
  'iptables with a final REJECT': {
    enable: rejecting,
    reload: rejecting,
    deny: 'iptables -I INPUT 4 -p tcp --dport 5432 -j REJECT',
    disable: 'iptables -D INPUT -j REJECT',
    isBypassed: true,
  },
  'nftables with a drop policy': {
    enable: operatorRules('drop', ''),
    reload: operatorRules('drop', ''),
    deny: 'nft add rule inet filter input tcp dport 5432 reject',
    disable: '',
    isBypassed: false,
  },
  'nftables with a final reject': {
    enable: operatorRules('accept', 'counter reject'),
    reload: operatorRules('accept', 'counter reject'),
    disable: '',
    isBypassed: false,
  },
};

for (const [name, { needs, enable, reload, deny, disable, isBypassed }] of Object.entries(firewalls))
  test(`${name}: tasks reach each other and their names, but no other port of the node`, {
    skip: needs !== undefined && !existsSync(needs) && `needs ${needs}`,
  }, async (t) => {
    addContainer(t);
    const networks = await setUp(t).agent();
    t.after(() => shell(`${disable}\nnft flush ruleset`));
    const group = await startTasks(t, networks);
    // A job can't open a service of the host by naming its port.
    await networks.firewall.admit(use(22, false), fresh);
    for (const script of [enable, reload]) {
      shell(script);
      await networks.firewall.repair();
      const ofGroup = [taskPort, containerPort, '192.0.2.2:9090'];
      const ofContainer = [taskPort, groupPort, resolver];
      assert.deepEqual(
        await Promise.all([
          reached(group, ...ofGroup, hostService),
          reached(container, ...ofContainer, hostService),
          reached(neighbour, taskPort, hostService, groupPort),
        ]),
        [ofGroup, ofContainer, isBypassed ? [groupPort] : []],
      );
    }
    const rules = shell('nft --handle --stateless list ruleset 2>&1');
    await networks.firewall.repair();
    assert.equal(shell('nft --handle --stateless list ruleset 2>&1'), rules, 'intact rules are left alone');
    await assertAdviceWorks(t, networks, isBypassed);
    if (!deny) return;
    shell(deny);
    await networks.firewall.repair();
    assert.deepEqual(await reached(group, taskPort), [], "the operator's explicit rule applies");
  });

const member = '192.0.2.4';
const partner = '192.0.2.5';
const lanNeighbour = '192.168.7.7';
const incoming = (OpenPorts: number[] = []) => ({ nodes: [member], rules: { APIAllowFrom: [], OpenPorts } });

/** Returns a function that says which of some ports the neighbor reaches from one of its addresses. */
function withSources(t: TestContext) {
  const sources = [member, partner, lanNeighbour];
  shell(`${sources.map((each) => `ip -n neighbour address add ${each}/32 dev wire`).join('\n')}
    ip route add ${lanNeighbour} via 192.0.2.2`);
  t.after(() =>
    shell(`${sources.map((each) => `ip -n neighbour address delete ${each}/32 dev wire`).join('\n')}
      ip route delete ${lanNeighbour}; ip -n neighbour route flush exact ${hostAddress}/32`),
  );
  return (source: string, ...addresses: readonly string[]): Promise<string[]> => {
    shell(`ip -n neighbour route replace ${hostAddress} dev wire src ${source}`);
    return reached(neighbour, ...addresses);
  };
}

const obeyed = {
  ufw: {
    run: networkHost.run,
    // Docker accepts the connections to its published ports before ufw sees them.
    enable: `${firewalls['ufw']?.enable}; iptables -I FORWARD -o docker0 -j ACCEPT; iptables -I FORWARD -i docker0 -j ACCEPT`,
    allowPartner: `ufw allow from ${partner} to any port 8081; ufw insert 1 deny from ${lanNeighbour}`,
    disable: 'ufw disable',
  },
  nftables: {
    run: withoutIptables,
    enable: `${operatorRules('drop', '')}\nnft add rule inet filter forward ct status dnat accept`,
    allowPartner: `nft add rule inet filter input ip saddr { ${partner}, 10.9.0.0/16 } tcp dport 8081 accept
      nft insert rule inet filter input ip saddr ${lanNeighbour} drop`,
    disable: '',
  },
};

for (const [name, { run, enable, allowPartner, disable }] of Object.entries(obeyed))
  test(`published ports obey ${name}, apart from the cluster's nodes and the ports that an operator opens`, {
    skip: name === 'ufw' && !existsSync('/usr/sbin/ufw') && 'needs ufw',
  }, async (t) => {
    addContainer(t);
    const { agent } = setUp(t, { machine: { run } });
    const networks = await agent();
    t.after(() => shell(`${disable}\nnft flush ruleset`));
    const from = withSources(t);
    await networks.firewall.setIncoming(incoming());
    const group = await startTasks(t, networks);
    const both = [groupPort, containerPort];
    assert.deepEqual(await from('192.0.2.2', ...both), both, 'without a firewall, they are open');

    shell(enable);
    await networks.firewall.repair();
    assert.deepEqual(await from('192.0.2.2', ...both), []);
    assert.deepEqual(await from(member, ...both), both);
    assert.deepEqual(await reached(group, containerPort), [containerPort]);
    assert.equal((await conditions(networks)).has('published-ports'), false);

    await networks.firewall.setIncoming(incoming([8081]));
    assert.match((await conditions(networks)).get('published-ports')?.what ?? '', /port 8081 in spite of/);
    await networks.firewall.setIncoming(incoming());

    const [closed] = await networks.firewall.closedPorts([8080]);
    assert.ok(closed);
    shell(`${openCommand(closed.by, 8080, 'tcp')}\n${allowPartner}`);
    await (await agent()).firewall.repair();
    assert.deepEqual(await from('192.0.2.2', ...both), [groupPort]);
    assert.deepEqual(await from(partner, ...both), both);
    assert.deepEqual(await from(lanNeighbour, groupPort), [], 'a denied source stays out of an open port');

    await networks.firewall.setIncoming(incoming([8081]));
    assert.deepEqual(await from('192.0.2.2', ...both), both);
  });

for (const [tool, run] of Object.entries({ iptables: networkHost.run, nft: withoutIptables }))
  test(`${tool}: dynamic ports accept only the cluster's nodes and private networks`, async (t) => {
    addContainer(t);
    const networks = await setUp(t, { machine: { run } }).agent();
    t.after(() => shell('nft flush ruleset'));
    const from = withSources(t);
    await networks.firewall.setIncoming(incoming());
    await networks.firewall.guard(other, { backends: [], dynamic: [5432, 8080] });
    await startTasks(t, networks);
    const all = [taskPort, groupPort, containerPort];
    assert.deepEqual(await from('192.0.2.2', ...all), [containerPort]);
    assert.deepEqual(await from(member, ...all), all);
    assert.deepEqual(await from(lanNeighbour, ...all), all);
    await networks.firewall.setIncoming(incoming([5432]));
    assert.deepEqual(await from('192.0.2.2', taskPort), [taskPort]);
  });

/** Checks that the host check names the open ports and the blocked ingress, and that its command unblocks the ingress. */
async function assertAdviceWorks(
  t: TestContext,
  networks: AllocNetworks,
  isBypassed: boolean,
): Promise<void> {
  await serve(t, host, 443, 'ingress');
  const before = await conditions(networks);
  assert.equal(/ports 8080, 8081 in spite of/.test(before.get('published-ports')?.what ?? ''), isBypassed);
  assert.match(before.get('ingress-blocked')?.what ?? '', /blocks the ingress's port 443$/);
  shell(before.get('ingress-blocked')?.fix ?? '');
  assert.equal((await reached(neighbour, `${hostAddress}:443`)).length, 1);
  assert.equal((await conditions(networks)).has('ingress-blocked'), false);
}

for (const [tool, run] of Object.entries({ iptables: networkHost.run, nft: withoutIptables }))
  test(`${tool}: only the allow list, the node and its tasks reach published ports`, async (t) => {
    addContainer(t);
    const { agent } = setUp(t, { machine: { run }, options: { allowFrom: ['192.0.2.3/32'] } });
    t.after(() => shell('nft flush ruleset'));
    const networks = await agent();
    const group = await startTasks(t, networks);
    const all = [groupPort, containerPort, '172.17.0.2:80', taskPort, hostService];
    assert.deepEqual(await reached(neighbour, ...all), [taskPort, hostService]);
    assert.deepEqual(await reached(group, groupPort, containerPort), [groupPort, containerPort]);
    assert.deepEqual(await reached(container, groupPort), [groupPort]);
    assert.deepEqual(await reached(host, groupPort), [groupPort]);
    // A job can't lock the operator out by naming the port of sshd.
    await assert.rejects(networks.firewall.admit(use(22, true), fresh), /already listens on port 22/);
    await (await agent()).firewall.sync();
    assert.deepEqual(await reached(neighbour, containerPort), [], 'a new agent knows the port at once');
    shell(`ip -n neighbour address add 192.0.2.3/32 dev wire
      ip -n neighbour route add ${hostAddress} dev wire src 192.0.2.3`);
    t.after(() => shell('ip -n neighbour address delete 192.0.2.3/32 dev wire'));
    assert.deepEqual(await reached(neighbour, groupPort, containerPort), [groupPort, containerPort]);
  });

test('nft: a damaged table is repaired, and an intact one is left alone', async (t) => {
  addContainer(t);
  const { agent } = setUp(t, { machine: { run: withoutIptables }, options: { allowFrom: [] } });
  t.after(() => shell('nft flush ruleset'));
  const networks = await agent();
  await startTasks(t, networks);
  const table = /ip serai_\w{8}$/m.exec(shell('nft list tables'))?.[0];
  const list = (options = ''): string => shell(`nft ${options} list table ${table}`);
  const chainsOf = (listing: string) => new Set(listing.match(/^\tchain .*?^\t\}/gms));
  const rules = list();
  // Another table has chains of the same names.
  shell(`nft -f - <<'E'\n${rules.replace(/serai_\w+ \{/, 'other { flags dormant;')}E`);
  for (const damage of [
    `delete rule ${table} sources ${/\tdrop # (handle \d+)/.exec(list('--handle'))?.[1]}`,
    `insert rule ${table} sources accept`,
    `flush table ${table}`,
    `delete table ${table}`,
  ]) {
    shell(`nft ${damage}`);
    assert.deepEqual(await reached(neighbour, containerPort), [containerPort], damage);
    await networks.firewall.repair();
    assert.deepEqual(await reached(neighbour, containerPort), [], damage);
    assert.deepEqual(chainsOf(list()), chainsOf(rules));
  }
  const withHandles = list('--handle');
  await networks.firewall.repair();
  assert.equal(list('--handle'), withHandles);
  shell(`nft replace rule ${table} sources ${/\tdrop # (handle \d+)/.exec(withHandles)?.[1]} accept`);
  await networks.firewall.sync();
  assert.deepEqual(await reached(neighbour, containerPort), [], 'a sync restores a replaced rule');
});

test('an allocation does not start if its allow list fails, and the node reports why', async (t) => {
  const run: typeof networkHost.run = async (command) =>
    command.file === 'iptables-restore'
      ? { exitCode: 1, stdout: '', stderr: 'no mangle table' }
      : await networkHost.run(command);
  const networks = await setUp(t, { machine: { run }, options: { allowFrom: [] } }).agent();
  await assert.rejects(networks.firewall.admit(use(8081, true), fresh), /no mangle table/);
  assert.match((await conditions(networks)).get('firewall-rules')?.what ?? '', /no mangle table/);
});

test('firewalld: tasks reach each other and other machines, also after a reload', {
  skip: !existsSync('/usr/sbin/firewalld') && 'needs firewalld',
}, async (t) => {
  addContainer(t);
  const networks = await setUp(t).agent();
  const group = await startTasks(t, networks);
  shell(`${privately('/etc/firewalld')}
 for d in /var/log /run/dbus /run/firewalld; do mkdir -p $d; mount -t tmpfs tmpfs $d; done`);
  const bus = Number(shell('dbus-daemon --system --fork --nopidfile --print-pid'));
  const daemon = spawn('firewalld', ['--nofork', '--nopid'], { stdio: 'ignore' });
  t.after(() => {
    daemon.kill('SIGKILL');
    process.kill(bus, 'SIGKILL');
  });
  while (spawnSync('firewall-cmd', ['--state']).status !== 0) assert.equal(daemon.exitCode, null);
  const wanted = [taskPort, containerPort, '192.0.2.2:9090'];
  assert.deepEqual(await reached(group, ...wanted), [containerPort]);
  for (const script of ['', 'firewall-cmd --reload']) {
    shell(script);
    await networks.firewall.repair();
    assert.deepEqual(await reached(group, ...wanted), wanted);
    assert.deepEqual(await reached(neighbour, taskPort, groupPort), [groupPort]);
  }
  await assertAdviceWorks(t, networks, true);

  await networks.firewall.setIncoming(incoming());
  assert.deepEqual(await reached(neighbour, groupPort), []);
  shell('firewall-cmd --add-port=8080/tcp');
  await networks.firewall.repair();
  assert.deepEqual(await reached(neighbour, groupPort), [groupPort]);
});

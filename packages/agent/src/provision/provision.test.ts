// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DriverInfo, zero } from '@serai/api';
import fc from 'fast-check';
import { VirtualClock } from '#testing';
import { membershipProblems, problemsOf } from './add.ts';
import { chooseAddress, privateNetworkWarnings, targetsOf } from './addresses.ts';
import type { Machine, Members } from './dependencies.ts';
import { installProblems, parseFacts } from './facts.ts';
import { isSameMachine, resetProblem } from './remove.ts';
import { SshHost } from './ssh.ts';
import { awaitNext, baselineOf, cutOffProblems, inSafeOrder, quorumProblems, regression } from './upgrade.ts';
import { canServerGoBack, joinVersionProblems, versionProblems } from './versions.ts';

function machine(name: string, facts: Record<string, string> = {}, address?: string): Machine {
  const all = { hostname: name, arch: 'amd64', systemd: '/run/systemd/system', free: '9000000', ...facts };
  const output = Object.entries(all).map((fact) => fact.join('='));
  return { host: { name, address, run: () => assert.fail() }, facts: parseFacts(output.join('\n')) };
}

const server = (ID: string, more = {}) => ({
  ID,
  Name: ID,
  Address: '10.0.0.1:4647',
  Leader: false,
  Healthy: true,
  ...more,
});
const running = { pid: '7', status: '{"version":"0.6.0","process":{"pid":7}}' };

test('a server gets a private address only if all machines reach it', () => {
  const addresses = 'tailscale0/100.64.0.1/32 docker0/172.17.0.1/16 eth0/93.184.216.1/24 eth1/10.0.0.1/24';
  const m1 = machine('m1', { addresses }, '93.184.216.9');
  const [target = assert.fail()] = targetsOf([], [m1], [m1]);
  const chosen = (failed: string[], own = '') =>
    chooseAddress(
      target,
      new Map([
        [machine('m2'), []],
        [machine('m3', { addresses: own }), failed],
      ]),
    );

  assert.equal(chosen([]), '10.0.0.1');
  assert.equal(chosen(['10.0.0.1:4650']), '93.184.216.1');
  assert.equal(chosen([], 'eth1/10.0.0.1/24'), '93.184.216.1');
  const direct = ['10.0.0.1:4647', '93.184.216.1:4647'];
  assert.equal(chosen(direct), '93.184.216.9');
  assert.equal(chosen([...direct, '93.184.216.9:4647']), '100.64.0.1');
});

test('a member keeps an address that works, and gets another only if it is named', () => {
  const m1 = machine('m1', { server: 'a', addresses: 'eth1/10.9.9.9/24 eth0/10.0.0.1/24' });
  const chosen = (named: Machine[], failed: string[]) =>
    targetsOf([server('a'), server('dead', { Healthy: false })], named, []).map((target) =>
      chooseAddress(target, new Map([[machine('new'), failed]])),
    );

  assert.deepEqual(chosen([m1], []), ['10.0.0.1']);
  assert.deepEqual(chosen([m1], ['10.0.0.1:4647']), ['10.9.9.9']);
  assert.throws(() => chosen([], ['10.0.0.1:4647']), /name the servers in this command too/);
});

test('a machine that reaches a server only at its public address is warned of', () => {
  const m1 = machine('m1', { server: 'a', addresses: 'eth0/93.184.216.1/24 eth1/10.0.0.1/24' });
  const failures = new Map([
    [m1, []],
    [machine('inside'), ['93.184.216.1:4647']],
    [machine('outside'), ['10.0.0.1:4647']],
  ]);
  assert.match(
    privateNetworkWarnings(targetsOf([server('a')], [m1], []), failures).join('\n'),
    /^outside: WARNING: it is outside the private network of m1\. [^\n]*$/,
  );
});

test("another cluster's machine is refused, and so are flags that a member contradicts", () => {
  const ca = '-----BEGIN CERTIFICATE----- b3Vy cw== -----END CERTIFICATE-----';
  const client = machine('c', { ...running, node: 'n', ca });
  const problems = (cas: string[], wanted = false, connected: object | null = {}) =>
    problemsOf(
      client,
      [client],
      { isServer: wanted, hasIngress: wanted, flags: [`-ingress=${wanted}`], connected } as never,
      cas,
    ).join('\n');

  assert.equal(problems(['b3Vycw==']), '');
  assert.match(problems(['b3RoZXI=']), /another cluster/);
  assert.match(problems(['b3Vycw=='], true), /it is a client.*\n.*with -ingress=false/);
  assert.equal(problems(['b3Vycw=='], true, null), '', 'a repeated run still has to connect the CLI');
});

test('a member is refused if it differs from the flags in a way that cannot be changed', () => {
  const config = {
    datacenter: 'dc1',
    client: { enabled: true, nodePool: 'default' },
    plugin: { raw_exec: { config: { enabled: true } } },
  };
  const status = JSON.stringify({ version: '0.6.0', process: { pid: 7 }, config });
  const facts = { pid: '7', status, ca: '-----BEGIN CERTIFICATE----- YQ== -----END CERTIFICATE-----' };
  let member = machine('m', facts);
  const problems = (...flags: string[]) =>
    problemsOf(member, [member], { isServer: false, hasIngress: false, flags, connected: {} } as never, [
      'YQ==',
    ]);
  assert.deepEqual(
    problems('-datacenter=dc1', '-node-pool=default', '-raw-exec=true', '-no-client=false'),
    [],
  );
  for (const flag of ['-datacenter=dc2', '-node-pool=gpu', '-raw-exec=false', '-no-client=true'])
    assert.match(problems(flag).join(), /it is a member with/, flag);

  member = machine('m', {
    ...facts,
    package: 'installed 0.7.0',
    data: '/d',
    config: '/d/serai.hcl',
    ports: '80',
  });
  assert.deepEqual(problems('-datacenter=dc2', '-node-pool=gpu', '-raw-exec=false'), []);
  assert.match(problems('-no-client=true').join(), /it is a member with/);
  assert.match(problems('-ingress=true').join(), /listens on port 80/);
});

test('a host is reset only if it is the machine that is being removed', () => {
  const wanted = { Name: 'm1', ServerID: 's', NodeID: 'n' };
  const isSame = (name: string, facts: Record<string, string>) =>
    isSameMachine(machine(name, { package: 'installed 0.7.0', ...facts }).facts, wanted);
  assert.ok(isSame('renamed', { server: 's', node: 'n' }));
  assert.ok(isSame('m1', {}), 'after an earlier reset');
  assert.ok(!isSame('m1', { server: 'replacement', node: 'other' }));
  assert.ok(!isSame('m1', { node: 'other' }));
  assert.ok(!isSame('m1', { pid: '7' }), 'a replacement that is joining');
  assert.ok(!isSame('m2', {}));
});

test('a stopped agent with its own configuration is not taken for a bare machine', () => {
  const stopped = machine('m', { args: '-config' });
  assert.match(problemsOf(stopped, [stopped], {} as never, []).join(), /"systemctl start serai"/);
});

test('a server that the cluster has removed is no member', () => {
  const members: Members = { servers: [server('a')], nodes: [], ingresses: [], failureTolerance: 0 };
  assert.deepEqual(membershipProblems(machine('m1', { server: 'a' }), members), []);
  assert.match(membershipProblems(machine('m2', { server: 'b' }), members).join(), /"serai reset"/);
});

test('hosts that cannot run the package say why', () => {
  assert.match(installProblems(machine('m', { arch: '' }).facts).join(), /not a Debian/);
  assert.match(
    installProblems(machine('m', { arch: 'armhf', systemd: '', free: '1000' }).facts).join(),
    /armhf.*systemd.*have 1 MB/,
  );
});

test('an upgrade goes from failed servers over followers and the leader to clients, and keeps the quorum', () => {
  const servers = [
    server('leader', { Leader: true }),
    server('follower'),
    server('failed', { Healthy: false }),
  ];
  const members: Members = {
    servers,
    nodes: [{ ID: 'n', Name: 'n', Status: 'ready', Drivers: null }],
    ingresses: [],
    failureTolerance: 0,
  };
  const ordered = inSafeOrder(
    [
      machine('down', { node: 'd' }),
      machine('client', { node: 'n' }),
      ...servers.map(({ ID }) => machine(ID, { server: ID })),
    ],
    members,
  );
  const refused = (now: Members) =>
    ordered.filter((each) => quorumProblems(each, now).length > 0).map(({ host }) => host.name);

  assert.deepEqual(
    ordered.map(({ host }) => host.name),
    ['failed', 'follower', 'leader', 'client', 'down'],
  );
  assert.deepEqual(refused(members), ['follower', 'leader']);
  assert.deepEqual(refused({ ...members, servers: [...servers, server('fourth'), server('fifth')] }), []);
  assert.deepEqual(refused({ ...members, servers: servers.slice(0, 1) }), []);
});

test('an upgrade counts the voters that the servers have forgotten, and those that fail a health check', () => {
  const problems = (servers: Members['servers']) =>
    quorumProblems(machine('m1', { server: 'a', voters: '3' }), {
      servers,
      nodes: [],
      ingresses: [],
      failureTolerance: 0,
    }).join();

  assert.equal(problems([server('a'), server('b'), server('c')]), '');
  assert.match(
    problems([server('a'), server('b')]),
    /without a quorum. Repair or replace the server that is down/,
  );
  assert.match(
    problems([server('a', { Healthy: false }), server('b'), server('c', { Healthy: false })]),
    /without a quorum. Repair or replace c /,
  );
});

test('an upgrade waits for a server that has failed one health check', async () => {
  const clock = new VirtualClock();
  const health = [false, true];
  const members = async (): Promise<Members> => {
    const servers = [server('a'), server('b'), server('busy', { Healthy: health.shift() })];
    return { servers, nodes: [], ingresses: [], failureTolerance: 0 };
  };
  const turn = awaitNext({ clock, signal: new AbortController().signal, report: () => {} }, { members }, [
    machine('a', { server: 'a' }),
  ]);
  await clock.advance(10_000);
  assert.equal((await turn).before.servers[2]?.Healthy, true);
});

test('an upgrade skips no release and does not go back', () => {
  for (const to of ['0.9.1', '0.9.2', '0.10.0', '1.0.0']) assert.deepEqual(versionProblems('0.9.1', to), []);
  assert.match(versionProblems('0.4.0', '0.6.0').join(), /first upgrade to 0.5/);
  assert.match(versionProblems('0.10.0', '0.9.0').join(), /newer/);
});

test('a machine joins only members of its own or an adjacent release', () => {
  assert.deepEqual(joinVersionProblems('0.7.0', ['0.6.1', '0.7.2']), []);
  assert.deepEqual(joinVersionProblems('0.6.1', ['0.7.0']), []);
  assert.match(joinVersionProblems('0.8.0', ['0.6.1', '0.7.0']).join(), /0.8.0 does not work with 0.6.1, /);
  assert.match(joinVersionProblems('0.6.1', ['0.8.0']).join(), /does not work with 0.8.0/);
});

test('a server is not upgraded if it would then refuse a machine that is left out', () => {
  const versions = new Map(Object.entries({ old: '0.5.0', previous: '0.6.0', newer: '0.8.0' }));
  const leftOut = ['old', 'previous', 'newer', 'down'].map((ID) => ({ ID, Name: ID }));
  const problems = (facts: Record<string, string>, version: string) =>
    cutOffProblems({ ...machine('m1', facts), package: { version } as never }, leftOut, { versions });
  assert.deepEqual(problems({ server: 'a' }, '0.7.0'), [
    'with Serai 0.7.0, it would refuse old, which runs 0.5.0: upgrade or remove that machine first',
  ]);
  assert.deepEqual(problems({ server: 'a' }, '0.6.0'), []);
  assert.deepEqual(problems({ node: 'n' }, '0.7.0'), []);
});

test('a driver or ingress that an upgrade broke also stops the next run, but one that was broken before does not', () => {
  const members = (Healthy: boolean): Members => ({
    servers: [],
    ingresses: [],
    failureTolerance: 0,
    nodes: [{ ID: 'n', Name: 'n', Status: 'ready', Drivers: { docker: { ...zero(DriverInfo), Healthy } } }],
  });
  const problem = (before: Members, baseline = '') => {
    const client = machine('c', { node: 'n', baseline });
    return (
      regression(client.facts.agent ?? assert.fail(), baselineOf(client, before), before, members(false)) ??
      ''
    );
  };

  assert.match(problem(members(true)), /docker driver/);
  assert.match(problem(members(false), '0.5.0 docker'), /docker driver/);
  assert.match(problem({ ...members(false), ingresses: ['n'] }), /its ingress is no longer healthy/);
  assert.equal(problem(members(false)), '');
});

test('a destination can be neither an option nor a command', () => {
  const settings = {
    env: {},
    signal: new AbortController().signal,
    controlPath: undefined,
    onMessage: () => {},
  };
  for (const name of ['-oProxyCommand=id', 'a b', 'a$(id)', 'a`id`', 'a\nb', 'ssh://a%3Bid@b', ''])
    assert.throws(() => new SshHost(name, settings), /not an SSH destination/);
  for (const name of ['m1', 'ann.lee@2001:db8::1', 'ssh://admin@[2001:db8::1]:2222'])
    assert.equal(new SshHost(name, settings).name, name);
});

test("no output of a host breaks its parser, or passes for the running agent's status", () => {
  const names = fc.constantFrom('addresses', 'ports', 'package', 'baseline', 'pid', 'ca', 'status', 'free');
  fc.assert(
    fc.property(fc.dictionary(names, fc.oneof(fc.string(), fc.json())), (facts) => {
      assert.equal(machine('m', { node: 'n', ...facts }).facts.agent?.runningVersion, '');
    }),
  );
  assert.equal(machine('m', { ...running, pid: '8' }).facts.agent?.runningVersion, '');
});

test('a server goes back only while one of the servers has not announced the next release', () => {
  assert.ok(canServerGoBack('0.6.0', ['0.7.0', '0.7.0', '0.6.0']));
  assert.ok(canServerGoBack('0.7.0', ['0.7.1', '0.7.1', '0.7.1']));
  assert.ok(!canServerGoBack('0.6.0', ['0.7.0', '0.7.0', '0.7.0']));
});

test('a machine is not cleared with a release whose reset leaves credentials', () => {
  assert.match(resetProblem(machine('m1', { package: 'installed 0.6.0' })) ?? '', /would leave credentials/);
  assert.equal(resetProblem(machine('m1', { package: 'installed 0.7.0' })), undefined);
});

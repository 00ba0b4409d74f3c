// SPDX-License-Identifier: MPL-2.0
// A node with Docker, a neighbor that stands in for the outside world, and tasks that report what they reach. The switch
// between them has no way out.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import { containersConf, localImage } from '../../../conformance/podman/podman-machine.ts';
import { makeRoot, removeCgroups } from '../../../integration/docker/docker-box.ts';
import { startOn } from './ingress.ts';
import { lanOf } from './lan.ts';
import type { MachineUser } from './machine-user.ts';
import { holds, shellTask } from './mesh.ts';

/** Answers HTTP, and TFTP over UDP, on the `address:port` arguments. BusyBox has clients for both. */
const standIn = `for (const text of process.argv.slice(1)) {
  const [, host, port] = /^\\[?(.*?)\\]?:(\\d+)$/.exec(text);
  require('http').createServer((_, response) => response.end('ok')).listen(+port, host);
  const udp = require('dgram').createSocket(host.includes(':') ? 'udp6' : 'udp4').bind(+port, host);
  udp.on('message', (packet, from) => packet[1] === 1 && udp.send('\\0\\x03\\0\\x01ok', from.port, from.address));
}`;

const outside = {
  internet: '198.51.100.7:80',
  internet6: '[2001:db8::7]:80',
  private: '10.77.0.9:5432',
  'private-other': '10.77.0.9:6379',
  private6: '[fd00:77::9]:5432',
  metadata: '169.254.169.254:80',
  metadata6: '[fd00:ec2::254]:80',
};
const onNode = {
  node: '10.77.0.1:8081',
  node6: '[fd00:77::1]:8081',
  loopback: '127.0.0.1:8082',
  loopback6: '[::1]:8082',
};
/** The operator's servers, each of which takes TCP and UDP. */
export const standIns = { ...outside, ...onNode };

/** Runs a script as root on a machine. */
export async function shell({ machine }: MachineUser, script: string): Promise<string> {
  const [command = '', ...enter] = machine.enter();
  return (await promisify(execFile)(command, [...enter, 'sh', '-ec', script])).stdout;
}

/** Returns the command for a machine's Podman. */
export const podman = ({ home }: MachineUser): string => `env CONTAINERS_CONF=${home}/containers.conf podman`;

/** Boots the two machines, and makes the node a cluster of its own. Its bridges have IPv6. */
export async function startOutboundStage(t: TestContext, { withPodman = false } = {}): Promise<MachineUser> {
  const { bootUser } = await lanOf(t);
  const cgroup = `serai-egress-${process.pid}`;
  t.after(() => removeCgroups(cgroup));
  const node = await bootUser('node', '10.77.0.1');
  const world = await bootUser('world', '10.77.0.9');
  const others = ['198.51.100.7', '169.254.169.254', '2001:db8::7', 'fd00:ec2::254'];
  await shell(
    world,
    `ip address add fd00:77::9/64 dev eth0 nodad; ip -6 route replace default via fd00:77::1
    for a in ${others.join(' ')}; do ip address add $a dev lo; done`,
  );
  await shell(
    node,
    `ip address add fd00:77::1/64 dev eth0 nodad; ip route replace default via 10.77.0.9; ip -6 route replace default via fd00:77::9
    for d in /run /var/lib /dev/shm; do mount -t tmpfs tmpfs $d; done; mount --make-rshared /; mkdir /run/podman`,
  );
  startOn(world, [process.execPath, '-e', standIn, ...Object.values(outside)]);
  startOn(node, [process.execPath, '-e', standIn, ...Object.values(onNode)]);
  const ipv6 = ['--ipv6', '--fixed-cidr-v6=fd00:d0::/64'];
  startOn(node, ['env', 'XDG_RUNTIME_DIR=/run', 'dockerd', `--cgroup-parent=/${cgroup}`, ...ipv6]);
  makeRoot(join(node.home, 'image'));
  await holds('Docker responds', () => shell(node, 'docker version'));
  await shell(node, `tar -C ${node.home}/image -cf /run/image.tar .; docker import /run/image.tar busybox:1`);
  if (withPodman) {
    writeFileSync(join(node.home, 'containers.conf'), containersConf);
    await shell(node, `${podman(node)} import -q /run/image.tar ${localImage}`);
    startOn(node, ['sh', '-c', `${podman(node)} system service --time=0 unix:///run/podman/podman.sock`]);
  }
  const config = join(node.data, 'serai.hcl.d');
  mkdirSync(config, { recursive: true });
  writeFileSync(join(config, 'ipv6.hcl'), 'client { bridge_network_subnet_ipv6 = "fd00:b0::/64" }');
  await node.ok(['up', ...node.place()]);
  return node;
}

/** A task, by its driver and its group's network mode. `default` stands for no network block. */
export interface Caller {
  readonly driver: string;
  readonly mode: string;
}

const nameOf = ({ driver, mode }: Caller): string => `${driver}-${mode}`;

/** Returns a group with one task that runs a shell script. */
export function scriptGroup(name: string, { driver, mode }: Caller, script: string, inNetwork = ''): string {
  const image = { docker: 'busybox:1', podman: localImage }[driver];
  const ports = image && mode === 'default' && inNetwork ? 'ports = ["web"]' : '';
  const task = shellTask(name, script, 'kill_timeout = "100ms"')
    .replace('"exec"', `"${driver}"`)
    .replace('config {', image ? `$&\n image = "${image}"\n ${ports}` : '$&');
  const network = `network {\n${mode === 'default' ? '' : `mode = "${mode}"`}\n${inNetwork}\n}`;
  return `group "${name}" {\n${network}\n${task}\n}`;
}

/** Returns a group that records which targets it reaches: when it starts, and whenever `local/round` changes. */
export function callerGroup(caller: Caller, targets: Readonly<Record<string, string>>): string {
  const probes = Object.entries(targets).flatMap(([name, to]) => [
    `(busybox timeout 2 busybox wget -qO /dev/null http://${to}/ && echo ${name}) &`,
    ...(name in standIns
      ? [`(busybox timeout 2 busybox tftp -g -r x -l - ${to} >/dev/null && echo ${name}/udp) &`]
      : []),
  ]);
  const round = `echo $now $( (${probes.join(' ')} wait) 2>/dev/null) >>$NOMAD_TASK_DIR/reached`;
  const script = `now=0; last=; while :; do read now 2>/dev/null <$NOMAD_TASK_DIR/round; [ "$now" = "$last" ] || ${round}; last=$now; busybox sleep 0.2; done`;
  return scriptGroup(nameOf(caller), caller, script);
}

const localOf = ({ data }: MachineUser, caller: Caller): string[] =>
  globSync(join(data, 'alloc/*', nameOf(caller), 'local'));

/** Returns the number and the reached targets of each round that a caller has finished. */
export const roundsOf = (node: MachineUser, caller: Caller): [string, string[]][] =>
  localOf(node, caller)
    .flatMap((local) => globSync(join(local, 'reached')))
    .flatMap((path) => readFileSync(path, 'utf8').split('\n').slice(0, -1))
    .map((line) => line.split(' '))
    .map(([round = '', ...names]) => [round, names.sort()]);

let rounds = 0;

/** Waits until a new round of each caller reaches exactly the expected targets. */
export async function expectReached(
  node: MachineUser,
  callers: readonly Caller[],
  expected: (caller: Caller) => readonly string[],
): Promise<void> {
  await Promise.all(
    callers.map((caller) => {
      const wanted = expected(caller).flatMap((name) => (name in standIns ? [name, `${name}/udp`] : name));
      let round = '';
      return holds(`${nameOf(caller)} reaches ${wanted.join(' ')}`, () => {
        const [last, reached] = roundsOf(node, caller).at(-1) ?? assert.fail('it has not started');
        const isCurrent = last === round;
        if (round === '' || (isCurrent && reached.join() !== wanted.sort().join())) {
          round = String(++rounds);
          for (const local of localOf(node, caller)) writeFileSync(join(local, 'round'), `${round}\n`);
        }
        assert.deepEqual(reached, wanted.sort());
        return isCurrent;
      });
    }),
  );
}

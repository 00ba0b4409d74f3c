// SPDX-License-Identifier: MPL-2.0
// Published ports under the virtual machine's ufw, and outbound rules under its kernel, which has cgroup v2.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { MachinePorts } from '@serai/api';
import { eventually, runProgram } from '../e2e/stage/program.ts';
import { type Vm, vmAddress } from './vm.ts';

/** Further addresses of the neighbor, whose own may be that of a node. The public one stands in for the internet. */
const outside = { private: '192.168.77.2', public: '203.0.113.1' } as const;

function addOutsideAddresses(vm: Vm): void {
  for (const address of Object.values(outside)) vm.neighbor.ip(`addr replace ${address}/32 dev vm0`);
}

interface Group {
  readonly name: string;
  readonly driver: 'docker' | 'exec';
  readonly mode: 'host' | 'bridge';
  /** The static port that leads to port 8080 of the task. */
  readonly port?: number;
}

const group = ({ name, driver, mode, port }: Group, script: string): string => `
  group "${name}" {
    # Under emulation, Docker can miss the timeout of a start.
    restart { attempts = 10 }
    network {
      mode = "${mode}"
      ${port ? `port "http" {\n static = ${port}\n to = 8080\n }` : ''}
    }
    task "${name}" {
      driver = "${driver}"
      config {
        ${driver === 'docker' ? 'image = "busybox:1"' : ''}
        ${driver === 'docker' && port ? 'ports = ["http"]' : ''}
        command = "/bin/busybox"
        args    = ["sh", "-c", "${script}"]
      }
      resources {
        cpu    = 20
        memory = 32
      }
    }
  }`;

const job = (name: string, groups: readonly Group[], script: string): string => `job "${name}" {
  update {
    healthy_deadline  = "14m"
    progress_deadline = "15m"
  }
  ${groups.map((each) => group(each, script)).join('')}
}`;

const dockerPort = 8081;
const bridgePort = 8082;
const publishers: readonly Group[] = [
  { name: 'container', driver: 'docker', mode: 'host', port: dockerPort },
  { name: 'bridged', driver: 'exec', mode: 'bridge', port: bridgePort },
];

/** Requests a port of the virtual machine from each outside address. A port is closed if the connection times out. */
async function probe(vm: Vm, port: number): Promise<string[]> {
  return await Promise.all(
    Object.values(outside).map(async (source) => {
      const options = ['-sS', '--connect-timeout', '10', '--interface', source];
      const { code, stdout, stderr } = await vm.fromOutside(
        'curl',
        ...options,
        `http://${vmAddress}:${port}/`,
      );
      if (code === 28) return 'closed';
      return stdout === 'served\n' ? 'open' : stdout + stderr;
    }),
  );
}

/** Waits until exactly these of the published ports are open, and checks that `serai network ports` agrees. */
async function untilOpen(vm: Vm, ...open: readonly number[]): Promise<void> {
  const ports = [dockerPort, bridgePort];
  const expected = ports.map((port) =>
    Object.values(outside).map(() => (open.includes(port) ? 'open' : 'closed')),
  );
  const probeAll = (): Promise<string[][]> => Promise.all(ports.map((port) => probe(vm, port)));
  await eventually(`the open ports are [${open}]`, vm.timeoutMs, async () => {
    assert.deepEqual(await probeAll(), expected);
    return true;
  });

  // The command exits with 2 if an earlier step has left a node that is down.
  const { Machines }: MachinePorts = JSON.parse(await vm.ok('serai network ports -json || [ $? = 2 ]'));
  const listed = (Machines?.find(({ Name }) => Name === 'debian')?.Ports ?? [])
    .filter(({ Port, Protocol }) => Protocol === 'tcp' && ports.includes(Port))
    .map(({ Port, IsPublic, Reason }) => [Port, IsPublic, Reason]);
  assert.deepEqual(
    listed,
    ports.map((port) =>
      open.includes(port)
        ? [port, true, "no rule of the host's firewall blocks it"]
        : [port, false, 'ufw blocks it'],
    ),
  );
  assert.deepEqual(await probeAll(), expected);
}

/** Publishes a port of a container and one of a bridge group, and opens and closes them with ufw. */
export async function checkPublishedPorts(vm: Vm, deploy: (job: string) => Promise<unknown>): Promise<void> {
  addOutsideAddresses(vm);
  const script = 'echo served >/local/index.html; exec busybox httpd -f -p 8080 -h /local';
  await deploy(job('published', publishers, script));
  for (const { port } of publishers) await vm.until(`curl -sS -m 30 http://${vmAddress}:${port}/`, /^served/);
  await untilOpen(vm);

  await vm.ok(`ufw allow ${dockerPort}/tcp`);
  await untilOpen(vm, dockerPort);
  await vm.ok('ufw reload');
  await untilOpen(vm, dockerPort);

  await vm.ok(`ufw delete allow ${dockerPort}/tcp; ufw allow ${bridgePort}/tcp`);
  await untilOpen(vm, bridgePort);
  await vm.ok('ufw reload');
  await untilOpen(vm, bridgePort);

  await vm.ok(`ufw delete allow ${bridgePort}/tcp; serai job stop -detach -purge published`);
}

const callers: readonly Group[] = [
  { name: 'on-host', driver: 'exec', mode: 'host' },
  { name: 'in-bridge', driver: 'exec', mode: 'bridge' },
  { name: 'in-docker', driver: 'docker', mode: 'host' },
];
const serverPort = 9000;

/** Starts a web server on the neighbor, which exits with that machine. */
async function serveOutside(vm: Vm, directory: string): Promise<void> {
  const pages = join(directory, 'pages');
  mkdirSync(pages);
  writeFileSync(join(pages, 'index.html'), 'reached');
  const { code } = await runProgram(['-c', `busybox httpd -p ${serverPort} -h ${pages} >/dev/null 2>&1`], {
    program: 'sh',
    env: {},
    enter: vm.neighbor.enter(),
  });
  assert.equal(code, 0);
}

/** Has a new namespace's tasks call a private and a public address, before and after an operator grants the private one. */
export async function checkOutboundRules(vm: Vm, directory: string): Promise<void> {
  addOutsideAddresses(vm);
  await serveOutside(vm, directory);
  await vm.ok(
    'serai namespace apply red; serai acl policy apply red -',
    'namespace "red" { policy = "write" }',
  );
  const tenant = (await vm.ok("serai acl token create -policy=red -t '{{.SecretID}}'")).trim();
  const call = (address: string): string =>
    `$(busybox timeout 20 busybox wget -qO- http://${address}:${serverPort}/ || echo failed)`;
  const script = `while :; do echo private ${call(outside.private)}, public ${call(outside.public)}; busybox sleep 10; done`;
  await vm.ok(
    `NOMAD_TOKEN=${tenant} serai job run -namespace=red -detach -`,
    job('callers', callers, script),
  );

  const logOf = ({ name }: Group): string => `cat /var/lib/serai/alloc/*/alloc/logs/${name}.stdout.0`;
  for (const caller of callers)
    assert.doesNotMatch(await vm.until(logOf(caller), /private failed, public reached/), /private reached/);
  const grant = `serai namespace egress -allow=${outside.private}:${serverPort} red`;
  await vm.until('serai network explain -namespace=red -job -group on-host callers', new RegExp(grant));

  await vm.ok(grant);
  for (const caller of callers) await vm.until(logOf(caller), /private reached, public reached/);
  await vm.ok('serai job stop -namespace=red -detach -purge callers');
}

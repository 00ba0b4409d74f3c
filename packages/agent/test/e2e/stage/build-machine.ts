// SPDX-License-Identifier: MPL-2.0
// A machine of `serai up` with the build driver, and a registry with a base image. Runs only inside the test sandbox.

import { execFileSync, spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { ApiClient } from '@serai/api';
import { systemClock } from '#base';
import { nodeTransport } from '../../../src/cli/connection/api.ts';
import { apiSettings } from '../../../src/cli/connection/settings.ts';
import type { ComposeBuild } from '../../../src/compose/convert/service-context.ts';
import { buildOnNode } from '../../../src/compose/release/node-build.ts';
import { ComposeMachine } from './compose-machine.ts';
import { eventually, waitTimeoutMs } from './program.ts';

export const machineAddress = '10.77.0.1';
const registry = `${machineAddress}:5000`;
/** An image with busybox. */
export const baseImage = `${registry}/base:1`;

const plugin = (settings: string): string =>
  `plugin "build" {\nconfig {\nenabled = true\ninsecure_registries = ["${registry}"]\n${settings}\n}\n}\n`;

export interface Tenant {
  readonly client: ApiClient;
  readonly namespace: string;
}

interface BuildOptions extends Partial<ComposeBuild> {
  readonly files?: Readonly<Record<string, string>>;
  readonly node?: string;
  readonly owner?: string;
  readonly signal?: AbortSignal;
  readonly onLog?: (log: string) => void;
}

export class BuildMachine {
  readonly host: ComposeMachine;
  readonly home: string;
  /** The log of the last build. */
  log = '';

  private constructor(host: ComposeMachine) {
    this.host = host;
    this.home = host.directory;
  }

  /** Starts a node with default settings. */
  static async start(): Promise<BuildMachine> {
    mkdirSync('/run/serai-builds', { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', 'serai-builds', '/run/serai-builds']);
    const machine = new BuildMachine(await ComposeMachine.start({ isDefault: true }));
    const config = `version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "${registry}" }`;
    spawn('docker-registry', ['serve', machine.file('registry.yml', config)], { stdio: 'ignore' }).unref();
    await machine.#pushBase();
    return machine;
  }

  async #pushBase(): Promise<void> {
    const context = dirname(this.file('base/Dockerfile', 'FROM scratch\nCOPY root /\n'));
    const bin = join(context, 'root/bin');
    mkdirSync(bin, { recursive: true });
    const run = (program: string, ...args: string[]): string =>
      execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });
    copyFileSync(run('which', 'busybox').trim(), join(bin, 'busybox'));
    for (const name of run('busybox', '--list').trim().split('\n'))
      if (name !== 'busybox') symlinkSync('busybox', join(bin, name));
    const storage = [`--root=${context}/storage`, `--runroot=${context}/run`, '--storage-driver=vfs'];
    run('buildah', ...storage, 'build', '--isolation=chroot', '-t', baseImage, context);
    await eventually('the registry', waitTimeoutMs, async () =>
      run('buildah', ...storage, 'push', '--tls-verify=false', baseImage),
    );
  }

  /** Turns the driver on with these settings, as an operator does. */
  async configure(settings: string): Promise<void> {
    this.file('data/serai.hcl.d/build.hcl', plugin(settings));
    const reloads = (): number =>
      readFileSync(join(this.home, 'data/log/serai.log'), 'utf8').split('configuration reloaded').length;
    const before = reloads();
    process.kill(Number.parseInt(readFileSync(join(this.home, 'data/serai.pid'), 'utf8'), 10), 'SIGHUP');
    await eventually('the reload', waitTimeoutMs, () => reloads() > before || undefined);
    await this.host.until('node status -self -verbose', /^driver\.build += 1/m);
  }

  /** Joins the client `second` with the driver, in its own network. Returns the function that kills its agent. */
  async addNode(): Promise<() => void> {
    const ip = (flags: string[], input: string): unknown =>
      execFileSync('ip', [...flags, '-batch', '-'], { input });
    ip([], 'netns add second\nlink add second master eth0 up type veth peer name eth0 netns second\n');
    ip(
      ['-n', 'second'],
      'addr add 10.77.0.2/24 dev eth0\nlink set eth0 up\nlink set lo up\nroute add default dev eth0\n',
    );
    const token = /serai-1-client-[a-z0-9-]+/.exec(
      await this.ok('join-token create -role=client -json'),
    )?.[0];
    const data = join(this.home, 'second/data');
    const there = { enter: ['nsenter', '--net=/run/netns/second'], env: { HOME: dirname(data) } };
    await this.host.ok(`join -name=second -data-dir=${data} ${token}@${machineAddress}`, there);
    this.file('second/data/serai.hcl.d/build.hcl', plugin('disk_mb = 128'));
    const pid = Number.parseInt(readFileSync(join(data, 'serai.pid'), 'utf8'), 10);
    process.kill(pid, 'SIGHUP');
    const id = /^(\w+) .* second /m.exec(await this.ok('node status'))?.[1];
    await this.host.until(`node status -verbose ${id}`, /^driver\.build += 1/m);
    return () => process.kill(pid, 'SIGKILL');
  }

  file(name: string, content: string): string {
    const path = join(this.home, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  /** Runs a command as the operator. */
  ok(line: string): Promise<string> {
    return this.host.ok(line);
  }

  /** Creates a namespace that may reach the registry, and a token with only these capabilities in it. */
  async tenant(
    namespace: string,
    capabilities = ['submit-job', 'read-job', 'read-fs'],
    settings = '',
  ): Promise<Tenant> {
    const egress = `egress {\nallow {\nto = "${machineAddress}"\nports = ["5000"]\n}\n}`;
    await this.ok(
      `namespace apply ${this.file('namespace.hcl', `name = "${namespace}"\n${egress}\n${settings}`)}`,
    );
    const policy = `namespace "${namespace}" { capabilities = ${JSON.stringify(capabilities)} }`;
    await this.ok(`acl policy apply ${namespace} ${this.file('policy.hcl', policy)}`);
    const token: string = JSON.parse(
      (await this.host.serai(`acl token create -policy=${namespace} -json`)).stdout,
    ).SecretID;
    const { send } = nodeTransport(apiSettings({ has: () => false } as never, { HOME: this.home }));
    return { client: new ApiClient({ namespace, token }, { transport: send }), namespace };
  }

  /** Builds a repository with these instructions after `FROM`. */
  build(
    tenant: Tenant,
    steps: string,
    { files, node = hostname(), owner = 'shop', signal, onLog, ...build }: BuildOptions = {},
  ) {
    const root = mkdtempSync(join(this.home, 'repository-'));
    for (const [name, text] of Object.entries({ Dockerfile: `FROM ${baseImage}\n${steps}\n`, ...files }))
      this.file(join(root.slice(this.home.length), name), text);
    this.log = '';
    const plain = {
      name: 'shop/web',
      context: root,
      dockerfile: undefined,
      args: {},
      target: undefined,
      platform: undefined,
    };
    const session = { ...tenant, clock: systemClock, signal: signal ?? AbortSignal.timeout(waitTimeoutMs) };
    return buildOnNode(
      session,
      { ...plain, ...build },
      {
        node,
        root,
        owner,
        onLog: (text) => {
          this.log += text;
          onLog?.(this.log);
        },
      },
    );
  }

  /** Waits until no build has a disk mounted. */
  async untilIdle(): Promise<void> {
    await eventually(
      'the end of all builds',
      waitTimeoutMs,
      () => !/serai-builds\/.* ext4/.test(readFileSync('/proc/mounts', 'utf8')) || undefined,
    );
  }
}

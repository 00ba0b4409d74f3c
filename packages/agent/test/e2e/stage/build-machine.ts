// SPDX-License-Identifier: MPL-2.0
// A machine of `serai up` with the build driver, and a registry with a base image. Runs only inside the test sandbox.

import assert from 'node:assert/strict';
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
import { boxHome } from '../../integration/docker/docker-box.ts';
import { eventually, runProgram, waitTimeoutMs } from './program.ts';

export const machineAddress = '10.77.0.1';
const registry = `${machineAddress}:5000`;
/** An image with busybox. */
export const baseImage = `${registry}/base:1`;

export interface Tenant {
  readonly client: ApiClient;
  readonly namespace: string;
}

interface BuildOptions extends Partial<ComposeBuild> {
  readonly files?: Readonly<Record<string, string>>;
  readonly node?: string;
  readonly signal?: AbortSignal;
  readonly onLog?: (log: string) => void;
}

export class BuildMachine {
  readonly home = boxHome();
  readonly data = join(this.home, 'data');
  /** The log of the last build. */
  log = '';

  async start(): Promise<void> {
    for (const path of ['/run/netns', '/var/lib/cni', '/run/serai-builds']) {
      mkdirSync(path, { recursive: true });
      execFileSync('mount', ['-t', 'tmpfs', 'serai-builds', path]);
    }
    const network = `link add eth0 type bridge\naddr add ${machineAddress}/24 dev eth0\nlink set eth0 up\nroute add default dev eth0\n`;
    execFileSync('ip', ['-batch', '-'], { input: network });
    const config = `version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "${registry}" }`;
    spawn('docker-registry', ['serve', this.file('registry.yml', config)], { stdio: 'ignore' }).unref();
    await Promise.all([this.ok(`up -data-dir=${this.data}`), this.#pushBase()]);
  }

  async #pushBase(): Promise<void> {
    const context = dirname(this.file('base/Dockerfile', 'FROM scratch\nCOPY root /\n'));
    const bin = join(context, 'root/bin');
    mkdirSync(bin, { recursive: true });
    const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });
    copyFileSync(run('which', 'busybox').trim(), join(bin, 'busybox'));
    for (const name of run('busybox', '--list').trim().split('\n')) if (name !== 'busybox') symlinkSync('busybox', join(bin, name));
    const storage = [`--root=${context}/storage`, `--runroot=${context}/run`, '--storage-driver=vfs'];
    run('buildah', ...storage, 'build', '--isolation=chroot', '-t', baseImage, context);
    await eventually('the registry', waitTimeoutMs, async () => run('buildah', ...storage, 'push', '--tls-verify=false', baseImage));
  }

  /** Turns the driver on with these settings, as an operator does. */
  async configure(settings: string): Promise<void> {
    const block = `enabled = true\ninsecure_registries = ["${registry}"]\n${settings}`;
    this.file('data/serai.hcl.d/build.hcl', `plugin "build" {\nconfig {\n${block}\n}\n}\n`);
    await this.ok('down');
    await this.ok('up');
    await eventually('the driver', waitTimeoutMs, async () => /^driver\.build += 1/m.exec(await this.ok('node status -self -verbose')) ?? undefined);
  }

  file(name: string, content: string): string {
    const path = join(this.home, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  /** Runs a command as the operator. */
  async ok(line: string): Promise<string> {
    const { code, stdout, stderr } = await runProgram(line.split(' '), { cwd: this.home, env: { HOME: this.home } });
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Creates a namespace that may reach the registry, and a token with only these capabilities in it. */
  async tenant(namespace: string, capabilities = ['submit-job', 'read-job', 'read-fs'], settings = ''): Promise<Tenant> {
    const egress = `egress {\nallow {\nto = "${machineAddress}"\nports = ["5000"]\n}\n}`;
    await this.ok(`namespace apply ${this.file('namespace.hcl', `name = "${namespace}"\n${egress}\n${settings}`)}`);
    const policy = `namespace "${namespace}" { capabilities = ${JSON.stringify(capabilities)} }`;
    await this.ok(`acl policy apply ${namespace} ${this.file('policy.hcl', policy)}`);
    const token: string = JSON.parse(await this.ok(`acl token create -policy=${namespace} -json`)).SecretID;
    const { send } = nodeTransport(apiSettings({ has: () => false } as never, { HOME: this.home }));
    return { client: new ApiClient({ namespace, token }, { transport: send }), namespace };
  }

  /** Builds a repository with these instructions after `FROM`. */
  build(tenant: Tenant, steps: string, { files, node = hostname(), signal, onLog, ...build }: BuildOptions = {}) {
    const root = mkdtempSync(join(this.home, 'repository-'));
    for (const [name, text] of Object.entries({ Dockerfile: `FROM ${baseImage}\n${steps}\n`, ...files }))
      this.file(join(root.slice(this.home.length), name), text);
    this.log = '';
    const plain = { name: 'shop/web', context: root, dockerfile: undefined, args: {}, target: undefined, platform: undefined };
    const session = { ...tenant, clock: systemClock, signal: signal ?? AbortSignal.timeout(waitTimeoutMs) };
    return buildOnNode(session, { ...plain, ...build }, {
      node,
      root,
      owner: 'shop',
      onLog: (text) => {
        this.log += text;
        onLog?.(this.log);
      },
    });
  }

  /** Waits until no build has a disk mounted. */
  async untilIdle(): Promise<void> {
    await eventually('the end of all builds', waitTimeoutMs, () => !/serai-builds\/.* ext4/.test(readFileSync('/proc/mounts', 'utf8')) || undefined);
  }
}

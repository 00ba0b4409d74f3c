// SPDX-License-Identifier: MPL-2.0
// A fake host for network setup.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { TestContext } from 'node:test';
import { AppError } from '#base';
import type { NetworkHost } from '#network';

type Run = NetworkHost['run'];
type ProgramEnd = Awaited<ReturnType<Run>>;

const done = (stdout = ''): ProgramEnd => ({ exitCode: 0, stdout, stderr: '' });

/** A recorded invocation of a CNI plugin. */
export interface PluginCall {
  readonly command: string;
  readonly plugin: string;
  readonly allocId: string;
  readonly namespace: string;
  readonly config: Readonly<Record<string, unknown>>;
}

/** Simulates network namespaces, CNI plugins and nftables in memory, with injectable failures. It has no iptables. */
export class FakeNetworkMachine implements NetworkHost {
  /** A directory of empty plugin binaries, which are never run. */
  readonly cniPath: string;
  /** Paths of the existing network namespaces. */
  readonly namespaces = new Set<string>();
  /** IP addresses in use, by allocation ID. */
  readonly leases = new Map<string, string>();
  readonly calls: PluginCall[] = [];
  /** Overrides of plugin results, keyed by `<command> <plugin>`. */
  readonly answers = new Map<string, ProgramEnd>();
  /** The most recently applied nftables rules. */
  rules = '';
  readonly files = new Map<string, string>([['/etc/resolv.conf', 'nameserver 192.0.2.53\n']]);
  readonly missingPrograms = new Set<string>();
  isRoot = true;
  #addresses = 1;

  private constructor(cniPath: string) {
    this.cniPath = cniPath;
  }

  static async create(t: TestContext): Promise<FakeNetworkMachine> {
    const dir = await mkdtemp(join(tmpdir(), 'serai-cni-'));
    t.after(() => rm(dir, { recursive: true, force: true }));
    for (const name of ['bridge', 'host-local', 'macvlan', 'tuning'])
      await writeFile(join(dir, name), '', { mode: 0o755 });
    return new FakeNetworkMachine(dir);
  }

  readonly run: Run = async ({ file, args = [], env = {}, input = '' }) => {
    const name = basename(file);
    if (env['CNI_COMMAND'] !== undefined) return this.#plugin(name, env, input);
    if (name === 'ip') this.#ip(args);
    if (name.startsWith('ip') && name.endsWith('-save')) throw new AppError('not-found', `no ${name}`);
    if (args.includes('list')) return done(this.rules);
    // Each script begins by deleting the table.
    if (name === 'nft')
      this.rules = input
        .split('\n')
        .slice(2)
        .join('\n')
        .replace(/^add (table .*)/, '$1 {');
    if (args.length === 0 && file.startsWith(this.cniPath)) return done(`CNI ${name} plugin v1.1.1\n`);
    return done();
  };
  readonly read: NetworkHost['read'] = async (path) => this.files.get(path);
  readonly list: NetworkHost['list'] = async () => [];
  readonly set: NetworkHost['set'] = async () => {};
  readonly createIfMissing: NetworkHost['createIfMissing'] = (path, text) => {
    const [allocId = ''] = text.split('\r\n');
    if (this.leases.has(allocId)) return false;
    this.leases.set(allocId, basename(path));
    return true;
  };
  readonly isNamespace: NetworkHost['isNamespace'] = async (path) => this.namespaces.has(path);
  readonly exists: NetworkHost['exists'] = async () => true;
  readonly hasCommand: NetworkHost['hasCommand'] = async (name) => !this.missingPrograms.has(name);

  /** Simulates a reboot: namespaces and rules are lost, but IP leases are on disk and remain. */
  reboot(): void {
    this.namespaces.clear();
    this.rules = '';
  }

  #ip([what, verb, name]: readonly string[]): void {
    if (what !== 'netns') return;
    if (verb === 'add') this.namespaces.add(`/run/netns/${name}`);
    if (verb === 'delete') this.namespaces.delete(`/run/netns/${name}`);
  }

  #plugin(plugin: string, env: Readonly<Record<string, string>>, input: string): ProgramEnd {
    const command = env['CNI_COMMAND'] ?? '';
    const allocId = env['CNI_CONTAINERID'] ?? '';
    const namespace = env['CNI_NETNS'] ?? '';
    const config = JSON.parse(input) as PluginCall['config'];
    this.calls.push({ command, plugin, allocId, namespace, config });
    const wanted = this.answers.get(`${command} ${plugin}`);
    if (wanted) return wanted;
    if (command === 'DEL') this.leases.delete(allocId);
    if (command !== 'ADD') return done();
    if ('prevResult' in config) return done(JSON.stringify(config['prevResult']));
    const address = `172.26.64.${++this.#addresses}`;
    this.leases.set(allocId, address);
    return done(
      JSON.stringify({
        interfaces: [{ name: 'nomad' }, { name: 'veth1' }, { name: 'eth0', sandbox: namespace }],
        ips: [{ address: `${address}/20`, interface: 2 }],
      }),
    );
  }
}

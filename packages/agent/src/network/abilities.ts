// SPDX-License-Identifier: MPL-2.0
// Which networks this machine can give to allocations, and what keeps it from more.

import { bridgePlugins } from './bridge-network.ts';
import { readNetworks } from './cni/network-files.ts';
import { listPlugins, missingPlugins, pluginFolders } from './cni/plugin-folders.ts';
import type { NetworkMachine } from './machine.ts';

export interface NetworkAbilities {
  /** why groups can't have the network "bridge" here; empty: they can */
  readonly bridgeProblem: string;
  /** CNI networks of the operator, by name */
  readonly cniNetworks: readonly string[];
  /** descriptions of networks that can't be used */
  readonly problems: readonly string[];
}

export interface AbilityOptions {
  readonly cniPath: string;
  readonly cniConfigDir: string;
}

/** Looks as often as it is asked to: plugins are often installed after the agent. */
export class NetworkScout {
  readonly #options: AbilityOptions;
  readonly #machine: NetworkMachine;
  readonly #versions = new Map<string, Promise<string>>();

  constructor(options: AbilityOptions, machine: NetworkMachine) {
    this.#options = options;
    this.#machine = machine;
  }

  async look(): Promise<NetworkAbilities> {
    const folders = pluginFolders(this.#options.cniPath);
    const plugins = await listPlugins(folders);
    const { networks, problems } = await readNetworks(this.#options.cniConfigDir);
    const missing = bridgePlugins.filter((name) => !plugins.has(name));
    const problem = await machineProblem(this.#machine);
    return {
      bridgeProblem: problem ?? (missing.length > 0 ? missingPlugins(missing, folders) : ''),
      // without them nothing can be joined to any network
      cniNetworks: problem === undefined ? [...networks.keys()] : [],
      problems,
    };
  }

  /** Versions of the CNI plugins, by name. Each is run for it, once. */
  async versions(): Promise<Readonly<Record<string, string>>> {
    const plugins = await listPlugins(pluginFolders(this.#options.cniPath));
    const versions = await Promise.all(
      [...plugins].map(async ([name, path]) => [name, await this.#versionOf(path)] as const),
    );
    return Object.fromEntries(versions.filter(([, version]) => version !== ''));
  }

  #versionOf(path: string): Promise<string> {
    const known = this.#versions.get(path);
    if (known) return known;
    const asked = this.#machine.run({ file: path }).then(
      ({ stdout, stderr }) => pluginVersion(`${stdout}${stderr}`),
      () => '',
    );
    this.#versions.set(path, asked);
    return asked;
  }
}

/**
 * Without anything to do a plugin tells its version, `CNI bridge plugin v1.1.1`. Where a distribution has left that out, the
 * newest version of the protocol stands for it. Empty: it is no plugin.
 */
export function pluginVersion(said: string): string {
  const own = /plugin (v?\d+\.\d+\.\d+\S*)/.exec(said)?.[1];
  const protocols = /versions supported: ([\d., ]+)/.exec(said)?.[1] ?? '';
  return own ?? protocols.split(',').at(-1)?.trim() ?? '';
}

async function machineProblem(machine: NetworkMachine): Promise<string | undefined> {
  if (!machine.isRoot) return 'the agent does not run as root';
  if (!(await machine.hasProgram('ip'))) return 'the program "ip" is missing: install the package iproute2';
  if (!(await machine.hasProgram('nsenter')))
    return 'the program "nsenter" is missing: install the package util-linux';
  if (!(await machine.hasProgram('iptables-restore')) && !(await machine.hasProgram('nft')))
    return 'iptables and nft are missing: install the package iptables or nftables';
  return (await lacksBridges(machine)) ? 'the kernel has no module "bridge"' : undefined;
}

/** Not loaded yet is no lack. Where no list of modules can be read, the plugin will tell. */
async function lacksBridges({ exists, read }: NetworkMachine): Promise<boolean> {
  if (await exists('/sys/module/bridge')) return false;
  const release = (await read('/proc/sys/kernel/osrelease'))?.trim();
  const lists = await Promise.all(
    ['builtin', 'dep'].map((list) => read(`/lib/modules/${release}/modules.${list}`)),
  );
  const known = lists.filter((list) => list !== undefined);
  return known.length > 0 && !known.some((list) => list.includes('/bridge.ko'));
}

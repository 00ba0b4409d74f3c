// SPDX-License-Identifier: MPL-2.0
// The kernel's side of outbound rules: what the host can enforce, its table, and the engines' default bridges.

import { relative } from 'node:path';
import { canFilterFrames } from '../bridge-network.ts';
import { cgroupProbe } from '../cluster/guest-host.ts';
import { digest } from '../cluster/rules.ts';
import type { NetworkHost } from '../network-host.ts';
import { HostNftTable } from '../nft.ts';
import type { NftTable } from '../nft-table.ts';
import type { EgressSource, Sender } from './senders.ts';

const rulesProbe = `add table inet serai_probe
add set inet serai_probe s { type ipv4_addr; flags dynamic, timeout; size 1; }
add chain inet serai_probe c
add rule inet serai_probe c ct state new fib daddr type local update @s { ip daddr counter }
`;
const engineBridges = ['docker0', 'podman0', 'cni-podman0'];
const cgroupRoot = '/sys/fs/cgroup';

/** For which tasks a host can enforce outbound rules. */
export interface EgressSupport {
  readonly rules: boolean;
  /** Also for those on the host's network. */
  readonly cgroups: boolean;
}

/** Applies outbound rules to one host. */
export class EgressHost {
  readonly table: HostNftTable;
  readonly #machine: NetworkHost;
  readonly #name: string;
  #support: Promise<EgressSupport> | undefined;
  #containers: readonly EgressSource[] = [];
  /** Whether containers on an engine's default bridge reach each other in spite of their rules. */
  lacksBridgeFilter = false;

  /** `owner` distinguishes this agent's table from another's on the same host. */
  constructor(machine: NetworkHost, owner: string) {
    this.#machine = machine;
    this.#name = `inet serai_egress_${digest(owner).slice(0, 8)}`;
    this.table = new HostNftTable(machine.run, this.#name, { isTerse: true });
  }

  /** Asks the kernel once nft is installed. */
  async support(): Promise<EgressSupport> {
    if (!this.#support && !(this.#machine.isRoot && (await this.#machine.hasCommand('nft'))))
      return { rules: false, cgroups: false };
    this.#support ??= this.#probe().catch((error: unknown) => {
      this.#support = undefined;
      throw error;
    });
    return await this.#support;
  }

  async #probe(): Promise<EgressSupport> {
    const { run, exists } = this.#machine;
    const accepts = async (input: string): Promise<boolean> =>
      (await run({ file: 'nft', args: ['--check', '-f', '-'], input })).exitCode === 0;
    const hasV2 =
      (await exists(`${cgroupRoot}/cgroup.controllers`)) ||
      (await exists(`${cgroupRoot}/unified/cgroup.controllers`));
    const cgroups = hasV2 && (await accepts(rulesProbe + cgroupProbe));
    return { rules: cgroups || (await accepts(rulesProbe)), cgroups };
  }

  /** Returns allocations with their cgroups as nft takes them. A task whose cgroup is gone has ended. */
  async resolve(senders: readonly Sender[]): Promise<Sender[]> {
    const { cgroups } = await this.support();
    const resolved: Sender[] = [];
    for (const sender of senders) {
      const sources: EgressSource[] = [];
      for (const source of sender.sources ?? [])
        if (!source.cgroup) sources.push(source);
        else if (cgroups && (await this.#machine.exists(source.cgroup)))
          sources.push({ ...source, cgroup: relative(cgroupRoot, source.cgroup) });
      resolved.push({ ...sender, sources });
    }
    return resolved;
  }

  /** Applies the table. It keeps the kernel's counters if it can. */
  async apply(table: NftTable): Promise<void> {
    const wasApplied = this.table.isApplied;
    await this.table.applyInPlace(table).catch(async (error: unknown) => {
      if (wasApplied) throw error;
      await this.table.apply(table);
    });
  }

  /**
   * Makes the traffic between containers on the engines' default bridges pass the table. It also forgets their neighbor
   * entries, since older engines rely on an IP address always having the same MAC address.
   */
  async filterContainers(containers: readonly EgressSource[]): Promise<void> {
    if (JSON.stringify(containers) === JSON.stringify(this.#containers)) return;
    const addressesOf = (all: readonly EgressSource[]) =>
      new Set(all.flatMap(({ addresses }) => addresses ?? []));
    const changed = addressesOf(containers).symmetricDifference(addressesOf(this.#containers));
    this.lacksBridgeFilter = containers.length > 0 && !(await canFilterFrames(this.#machine));
    const lines = [
      ...engineBridges.map((name) => `link set ${name} type bridge nf_call_iptables 1 nf_call_ip6tables 1\n`),
      ...Array.from(changed, (address) => `neighbor flush to ${address}\n`),
    ];
    // Most hosts have only one of the bridges.
    await this.#machine.run({ file: 'ip', args: ['-force', '-batch', '-'], input: lines.join('') });
    this.#containers = containers;
  }

  /** Returns the listing of the table's sets, without its maps, or undefined if it is gone. */
  async listSets(): Promise<string | undefined> {
    const { exitCode, stdout } = await this.#machine.run({
      file: 'nft',
      args: [`list sets table ${this.#name}`],
    });
    return exitCode === 0 ? stdout : undefined;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Keeps the host's firewall rules in sync with the allocations on the bridge, using iptables or else nft.

import { AppError } from '#base';
import { mustRun, type RunHostCommand } from '../host-command.ts';
import type { BridgeTraffic, IpFamily } from './bridge-traffic.ts';
import { hasRules, iptablesInput, leftoverRulesInput } from './iptables-rules.ts';
import { nftInput } from './nft-rules.ts';

/** Leaves others' rules alone, and waits up to 30 s for another program that changes some. */
const restoreArgs = ['--noflush', '--wait=30'];

/** What the allocation bridge's firewall needs: a way to run host commands, and the traffic to allow at present. */
export interface FirewallDependencies {
  readonly run: RunHostCommand;
  /** Returns the traffic to allow now, or undefined if the family needs no rules. */
  readonly traffic: (family: IpFamily) => BridgeTraffic | undefined;
}

/**
 * Settings of the allocation bridge's firewall: the ID that marks this agent's rules, and the IP families to manage.
 */
export interface FirewallOptions {
  /** Eight hex digits that distinguish this agent's rules from another's. */
  readonly owner: string;
  readonly families: readonly IpFamily[];
}

/** Applies the firewall rules for the allocation bridge. */
export class Firewall {
  readonly #options: FirewallOptions;
  readonly #deps: FirewallDependencies;
  #running: Promise<void> = Promise.resolve();
  /** A queued sync that has not started, so later callers can share it. */
  #next: Promise<void> | undefined;

  constructor(options: FirewallOptions, deps: FirewallDependencies) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Brings the rules up to date. Concurrent calls are coalesced. */
  sync(): Promise<void> {
    if (this.#next) return this.#next;
    const next = this.#running
      .catch(() => {})
      .then(() => {
        this.#next = undefined;
        return this.#apply();
      });
    this.#next = next;
    this.#running = next;
    return next;
  }

  /** Whether the rules are still installed. Reloading firewalld or nftables removes them. */
  async isIntact(): Promise<boolean> {
    const { run, traffic } = this.#deps;
    const { owner, families } = this.#options;
    for (const family of families.filter((each) => traffic(each) !== undefined)) {
      const isIpv4 = family === 'ipv4';
      const current = await ifThere(mustRun(run, { file: isIpv4 ? 'iptables-save' : 'ip6tables-save' }));
      const tables = current ?? (await mustRun(run, { file: 'nft', args: ['list', 'tables'] }));
      const table = `table ${isIpv4 ? 'ip' : 'ip6'} serai_${owner}`;
      if (current === undefined ? !tables.includes(table) : !hasRules(tables, owner, family)) return false;
    }
    return true;
  }

  /** Removes the rules that CNI plugins left behind for an allocation. */
  async forget(allocId: string): Promise<void> {
    const { run } = this.#deps;
    for (const name of ['iptables', 'ip6tables']) {
      const current = await ifThere(mustRun(run, { file: `${name}-save` }));
      const input = leftoverRulesInput(current ?? '', allocId);
      if (input !== '') await mustRun(run, { file: `${name}-restore`, args: restoreArgs, input });
    }
  }

  async #apply(): Promise<void> {
    for (const family of this.#options.families) await this.#applyFamily(family);
  }

  async #applyFamily(family: IpFamily): Promise<void> {
    const { run } = this.#deps;
    const { owner } = this.#options;
    const traffic = this.#deps.traffic(family);
    const name = family === 'ipv4' ? 'iptables' : 'ip6tables';
    const current = await ifThere(mustRun(run, { file: `${name}-save` }));
    if (current === undefined) {
      const input = nftInput(family, owner, traffic);
      const done = await ifThere(mustRun(run, { file: 'nft', args: ['-f', '-'], input }));
      if (done === undefined) throw noFirewall();
      return;
    }
    const input = iptablesInput(current, owner, traffic);
    if (input !== '') await mustRun(run, { file: `${name}-restore`, args: restoreArgs, input });
  }
}

/** Returns undefined if the command is not installed. */
async function ifThere(output: Promise<string>): Promise<string | undefined> {
  return await output.catch((error: unknown) => {
    if (error instanceof AppError && error.code === 'not-found') return undefined;
    throw error;
  });
}

function noFirewall(): AppError {
  return new AppError(
    'not-found',
    'neither iptables nor nft is on this machine, so ports cannot be published: install the package iptables or nftables',
  );
}

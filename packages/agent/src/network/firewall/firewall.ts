// SPDX-License-Identifier: MPL-2.0
// Keeps the host's firewall in sync with the node's allocations: the agent's own rules, using iptables or else nft, and
// the admission of tasks in the operator's nftables chains and in firewalld.

import { AppError } from '#base';
import { mustRun, type RunHostCommand } from '../host-command.ts';
import { HostNftTable, nftCommand } from '../nft.ts';
import { listedTable } from '../nft-table.ts';
import type { BridgeTraffic, IpFamily } from './bridge-traffic.ts';
import type { FirewallListing } from './host-firewall.ts';
import { nftChains } from './host-rules.ts';
import { hasRules, iptablesInput, leftoverRulesInput } from './iptables-rules.ts';
import { nftAdmissionInput } from './nft-admission.ts';
import { firewallTable, firewallTableName } from './nft-rules.ts';
import type { TaskAccess } from './task-access.ts';

/** Leaves others' rules alone, and waits up to 30 s for another program that changes some. */
const restoreArgs = ['--noflush', '--wait=30'];

/** The rules that an agent needs for one address family. It needs none if both parts are undefined. */
export interface FirewallPolicy {
  readonly family: IpFamily;
  readonly traffic: BridgeTraffic | undefined;
  readonly access: TaskAccess | undefined;
}

/** What the node's firewall needs: a way to run host commands, and the current policy. */
export interface FirewallDependencies {
  readonly run: RunHostCommand;
  /** Returns the policy of each address family. Which families need rules does not depend on the host's rules. */
  readonly policies: (listing?: FirewallListing) => Promise<readonly FirewallPolicy[]>;
}

const needsRules = ({ traffic, access }: FirewallPolicy): boolean => Boolean(traffic ?? access);

/** Applies an agent's firewall rules. It runs no command while it needs none. */
export class Firewall {
  /** Eight hex digits that distinguish this agent's rules from another's. */
  readonly #owner: string;
  readonly #deps: FirewallDependencies;
  #running: Promise<unknown> = Promise.resolve();
  /** A queued sync that has not started, so later callers can share it. */
  #next: Promise<void> | undefined;
  /** The policy that was last applied, as JSON, for each family that may have rules. */
  readonly #applied = new Map<IpFamily, string>();
  readonly #tables: Readonly<Record<IpFamily, HostNftTable>>;
  #listing: FirewallListing | undefined;
  #admissionError: string | undefined;

  constructor(owner: string, dependencies: FirewallDependencies) {
    this.#owner = owner;
    this.#deps = dependencies;
    const table = (family: IpFamily) => new HostNftTable(dependencies.run, firewallTableName(family, owner));
    this.#tables = { ipv4: table('ipv4'), ipv6: table('ipv6') };
  }

  /** The host's rules at the last sync or check. Undefined while the agent has none of its own. */
  get listing(): FirewallListing | undefined {
    return this.#applied.size > 0 ? this.#listing : undefined;
  }

  /** Why the operator's nftables chains or firewalld don't admit tasks. That does not fail a sync. */
  get admissionError(): string | undefined {
    return this.#admissionError;
  }

  /** Assumes that an earlier agent has installed the current policy, so that its rules are removed with it. */
  async adopt(): Promise<void> {
    for (const { family } of (await this.#deps.policies()).filter(needsRules)) this.#applied.set(family, '');
  }

  /** Brings the rules up to date. Concurrent calls are coalesced. */
  sync(): Promise<void> {
    this.#next ??= this.#enqueue(async () => {
      this.#next = undefined;
      await this.#reconcile({ isForced: true });
    });
    return this.#next;
  }

  /** Repairs the rules if they are missing or misplaced, as after a reload of the host's firewall. Returns whether they were. */
  repair(): Promise<boolean> {
    return this.#enqueue(() => this.#reconcile({ isForced: false }));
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

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const next = this.#running.catch(() => {}).then(work);
    this.#running = next;
    return next;
  }

  async #reconcile({ isForced }: { readonly isForced: boolean }): Promise<boolean> {
    const isInUse = (policy: FirewallPolicy): boolean =>
      needsRules(policy) || this.#applied.has(policy.family);
    const families = (await this.#deps.policies()).filter(isInUse).map(({ family }) => family);
    if (families.length === 0) return false;
    const listing = await listFirewall(this.#deps.run, { withIpv6: families.includes('ipv6') });
    this.#listing = listing;
    // A family that has come into use meanwhile was not listed. The sync that this has queued applies it.
    const policies = (await this.#deps.policies(listing)).filter(({ family }) => families.includes(family));
    let wasDamaged = false;
    for (const policy of policies) wasDamaged = (await this.#apply(policy, listing, isForced)) || wasDamaged;
    try {
      wasDamaged = (await this.#admit(policies, listing)) || wasDamaged;
      this.#admissionError = undefined;
    } catch (error) {
      this.#admissionError = AppError.from(error).message;
    }
    return wasDamaged;
  }

  /** Applies the agent's own rules. Returns whether they were not intact. */
  async #apply(policy: FirewallPolicy, listing: FirewallListing, isForced: boolean): Promise<boolean> {
    const { run } = this.#deps;
    const { family, traffic, access } = policy;
    const owner = this.#owner;
    const name = family === 'ipv4' ? 'iptables' : 'ip6tables';
    const current = family === 'ipv4' ? listing.iptables : listing.ip6tables;
    const isIntact =
      current === undefined
        ? this.#isTableIntact(policy, listing)
        : hasRules(current, owner, traffic, access);
    const text = JSON.stringify(policy);
    if (isIntact && !isForced && this.#applied.get(family) === text) return false;
    this.#applied.set(family, '');
    if (current !== undefined) {
      const input = iptablesInput(current, owner, traffic, access);
      if (input !== '') await mustRun(run, { file: `${name}-restore`, args: restoreArgs, input });
    } else {
      const table = this.#tables[family];
      const wanted = firewallTable(traffic, access);
      // Reading back only counts rules, so replace the whole table.
      table.forget();
      const done = await ifThere((wanted ? table.apply(wanted) : table.remove()).then(() => true));
      if (!done && wanted) throw noFirewall();
    }
    if (needsRules(policy)) this.#applied.set(family, text);
    else this.#applied.delete(family);
    return !isIntact;
  }

  /** The content of an earlier agent's table is unknown, and the first `apply` replaces it. */
  #isTableIntact({ family, traffic, access }: FirewallPolicy, { nft = '' }: FirewallListing): boolean {
    const table = this.#tables[family];
    const listed = listedTable(firewallTableName(family, this.#owner), nft);
    return table.isApplied
      ? table.matches(listed)
      : Boolean(listed) === Boolean(firewallTable(traffic, access));
  }

  /** Admits tasks in the firewalls that the agent's own rules can't override. Returns whether it changed one. */
  async #admit(policies: readonly FirewallPolicy[], { iptables, nft }: FirewallListing): Promise<boolean> {
    const { run } = this.#deps;
    const chains = nftChains(nft ?? '');
    const access = policies.flatMap((policy) => policy.access ?? []);
    const input = nftAdmissionInput(chains, {
      owner: this.#owner,
      access,
      hasIptables: iptables !== undefined,
    });
    if (input !== '') await mustRun(run, nftCommand(input));
    // firewalld's table may be locked against other programs. Docker and Podman give their bridges a zone themselves.
    const bridge = policies.find(({ traffic }) => traffic)?.traffic?.bridge;
    const zones = chains.filter(({ table }) => table === 'inet firewalld').flatMap(({ rules }) => rules);
    const { range, port } = access.find(({ cluster }) => cluster)?.cluster ?? {};
    const lacks = (part: string): boolean =>
      zones.length > 0 && !zones.some(({ text }) => text.includes(part));
    const changes = [
      ...(bridge && lacks(`iifname "${bridge}"`) ? [['--zone=trusted', `--add-interface=${bridge}`]] : []),
      ...(range && lacks(`saddr ${range}`) ? [['--zone=trusted', `--add-source=${range}`]] : []),
      ...(port && lacks(`udp dport ${port} `) ? [[`--add-port=${port}/udp`]] : []),
    ];
    for (const args of changes) await mustRun(run, { file: 'firewall-cmd', args });
    return input !== '' || changes.length > 0;
  }
}

/** Lists the host's firewall rules. It needs root. @throws AppError if iptables can't list them */
export async function listFirewall(run: RunHostCommand, { withIpv6 = false } = {}): Promise<FirewallListing> {
  const args = ['--handle', '--stateless', '--terse', 'list', 'ruleset'];
  const [iptables, ip6tables, nft] = await Promise.all([
    ifThere(mustRun(run, { file: 'iptables-save' })),
    withIpv6 ? ifThere(mustRun(run, { file: 'ip6tables-save' })) : undefined,
    // It fails on a kernel without nftables, which then has no such rules.
    mustRun(run, { file: 'nft', args }).catch(() => undefined),
  ]);
  return { iptables, ip6tables, nft };
}

/** Returns undefined if the command is not installed. */
async function ifThere<T>(output: Promise<T>): Promise<T | undefined> {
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

// SPDX-License-Identifier: MPL-2.0
// Keeps a node's table for outbound rules in line with its allocations and the servers' view. It stores both, so that a
// restarted agent has no gap and needs no server.

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  decode,
  type EgressDenial,
  EgressView,
  egressOf,
  list,
  make,
  type NodeCondition,
  struct,
} from '@serai/api';
import { AppError, type Clock, type Logger, writeFileAtomic } from '#base';
import {
  allowsEgress,
  deniedTarget,
  type EgressPlaces,
  type EgressRule,
  egressFor,
  egressRules,
  localEgressAttributes,
  networkHas,
  obeysEgress,
  type PortSpan,
  placeOf,
  placesOf,
} from '#model';
import { KeyedMutex } from '../concurrency.ts';
import type { NetworkHost } from '../network-host.ts';
import { Denials } from './denials.ts';
import { EgressHost, type EgressSupport } from './egress-host.ts';
import { type EgressSource, Sender, Senders } from './senders.ts';
import { type OpenServices, planEgressTable, type RuledSender } from './table.ts';
import { listenersHeld } from './task-listeners.ts';

const Stored = struct('egress', { view: EgressView, senders: list(Sender) });

/** What a node's outbound rules need from the client. */
interface NodeEgressDependencies {
  readonly machine: NetworkHost;
  readonly clock: Clock;
  readonly log: Logger;
  readonly openServices: () => Promise<OpenServices>;
  /** Returns this host's addresses, and its networks for tasks. */
  readonly localNetworks: () => { readonly addresses: readonly string[]; readonly tasks: readonly string[] };
}

/** The rules that an allocation must obey, for the connections that its agent makes for it. */
export interface AllocEgress {
  readonly rules: readonly EgressRule[];
  /** Lists the host's interfaces, of which each allocation adds one. */
  readonly places: () => EgressPlaces;
  /** Whether an address and TCP port lead to the allocation's namespace. */
  readonly isOwn: (address: string, port: number) => boolean;
  /** Whether an address is one of this host's. */
  readonly isLocal: (address: string) => boolean;
  /** Whether the allocation's tasks hold all of the host's listeners on a TCP port. Undefined if there is none. */
  readonly holdsPort: (port: number) => Promise<boolean | undefined>;
}

/** The outbound rules of a node. Each change resolves once the kernel has it. */
export class NodeEgress {
  readonly #path: string;
  readonly #dynamicPorts: PortSpan;
  readonly #deps: NodeEgressDependencies;
  readonly #host: EgressHost;
  readonly #senders = new Senders();
  readonly #denials = new Denials();
  readonly #mutex = new KeyedMutex();
  #view = make(EgressView, {});
  /** The rules under a view, which the allocations of one namespace and kind share. */
  readonly #rules = new WeakMap<EgressView, Map<string, RuledSender['rules']>>();
  #next: Promise<void> | undefined;
  /** The allocations that the table has rules for. */
  #ruled: readonly RuledSender[] = [];
  /** The content of the file, which exists whenever the table may. */
  #saved = '';
  #problem = '';
  #isClosed = false;

  constructor(
    options: { readonly stateDir: string; readonly dynamicPorts: PortSpan },
    dependencies: NodeEgressDependencies,
  ) {
    this.#path = join(options.stateDir, 'egress.json');
    this.#dynamicPorts = options.dynamicPorts;
    this.#deps = dependencies;
    this.#host = new EgressHost(dependencies.machine, options.stateDir);
  }

  /** Restores the rules from before an agent restart. */
  async load(): Promise<void> {
    this.#saved = await readFile(this.#path, 'utf8').catch(() => '');
    try {
      const { view, senders } = decode(Stored, JSON.parse(this.#saved));
      this.#view = view;
      for (const sender of senders ?? []) this.#senders.put(sender);
      await this.#sync();
    } catch {
      // The allocations register again, and `refresh` repeats what has failed.
    }
  }

  /** Ignores further changes, since an agent that stops lets go of tasks that keep running. */
  close(): void {
    this.#isClosed = true;
  }

  /** Removes the rules, after the agent has ended all tasks. */
  remove(): Promise<void> {
    return this.#mutex.take('', () => this.#remove());
  }

  support(): Promise<EgressSupport> {
    return this.#host.support();
  }

  knows(namespace: string): boolean {
    return this.#view.Policies?.some(({ Namespace }) => Namespace === namespace) === true;
  }

  /** Whether a namespace's rules keep its tasks from some of the nodes' static ports. */
  closesNodes(namespace: string): boolean {
    const grants = this.#policyOf({ namespace }).Egress.Allow ?? [];
    return this.#view.IsEnforced && !grants.some(({ To, Ports }) => To === 'nodes' && !Ports?.length);
  }

  /** Takes the servers' view. A task that they have given up keeps its rules for as long as it runs. */
  setView(view: EgressView): Promise<void> {
    return this.#change(() => {
      const running = new Set(this.#senders.list().map(({ namespace }) => namespace));
      for (const { Namespace } of view.Policies ?? []) running.delete(Namespace);
      const kept = (this.#view.Policies ?? []).filter(({ Namespace }) => running.has(Namespace));
      this.#view = { ...view, Policies: [...(view.Policies ?? []), ...kept] };
    });
  }

  /** Adds or updates an allocation, with the source of its group's network if it has one. */
  put(sender: Omit<Sender, 'sources'>, source?: Omit<EgressSource, 'task'>): Promise<void> {
    return this.#change(() => {
      this.#senders.put(sender);
      if (source) this.#senders.setSource(sender.allocId, '', source);
    });
  }

  source(allocId: string, task: string): EgressSource | undefined {
    return this.#senders.get(allocId)?.sources?.find((each) => each.task === task);
  }

  setSource(allocId: string, task: string, source?: Omit<EgressSource, 'task'>): Promise<void> {
    return this.#change(() => this.#senders.setSource(allocId, task, source));
  }

  /** Forgets the other allocations, after reading their last denials. */
  async retain(isKept: (allocId: string) => boolean): Promise<void> {
    if (!this.#isClosed && this.#ruled.some(({ allocId }) => !isKept(allocId)))
      await this.#mutex.take('', () => this.#readDenials());
    await this.#change(() => this.#senders.retain(isKept));
  }

  /** Whether the table has rules for an allocation, or should have. */
  isRuled(allocId: string): boolean {
    const sender = this.#senders.get(allocId);
    return sender !== undefined && this.#withRules(sender) !== undefined;
  }

  /** Returns the rules of an allocation that obeys those of its namespace. */
  of(allocId: string): AllocEgress | undefined {
    const sender = this.#senders.get(allocId);
    const ruled = sender && this.#withRules(sender);
    if (!ruled || !this.#view.IsEnforced || !obeysEgress(this.#policyOf(ruled).Egress, ruled.isConfined))
      return undefined;
    const isOwn = (Address: string, Port: number): boolean =>
      this.#isOwn(ruled, { Address, Port, Protocol: 'tcp' });
    const isLocal = (address: string): boolean =>
      networkHas('127.0.0.0/8', address) || this.#deps.localNetworks().addresses.includes(address);
    const cgroups = (ruled.sources ?? []).flatMap(({ cgroup }) => cgroup ?? []);
    const holdsPort = async (port: number) =>
      (await listenersHeld([`${port}/tcp`], cgroups)).get(`${port}/tcp`);
    return { rules: ruled.rules, places: () => this.#places(), isOwn, isLocal, holdsPort };
  }

  /** Restores what another program has removed. */
  async check(): Promise<void> {
    const { table } = this.#host;
    await this.#mutex.take('', async () => {
      if (!table.isApplied || (await table.isIntact())) return;
      this.#deps.log.warn('restoring outbound rules that another program removed');
      table.forget();
    });
    await this.refresh();
  }

  /** Follows changes of the host's addresses and resolvers, and repeats what has failed. */
  async refresh(): Promise<void> {
    await this.#change(() => {});
  }

  /** Returns what the rules have recently denied, and still would. */
  async denials(): Promise<EgressDenial[]> {
    await this.#mutex.take('', () => this.#readDenials());
    const { clusterRange } = await this.#deps.openServices();
    return this.#denials.list(this.#deps.clock.nowMs(), (denial, sender) => {
      const ruled = this.#withRules(this.#senders.get(sender.allocId) ?? sender);
      const target = deniedTarget(denial);
      // Both can become known a moment after a task's first packet.
      if (!ruled || networkHas(clusterRange, target.address) || this.#isOwn(ruled, denial)) return false;
      return !allowsEgress(ruled.rules, target);
    });
  }

  /** Returns the node attributes with which the servers explain a verdict. */
  async attributes(): Promise<Record<string, string>> {
    const { resolvers, localPorts } = await this.#deps.openServices();
    const { addresses, tasks } = this.#deps.localNetworks();
    // Link-local addresses and those of bridges come and go with tasks, and each change would register the node again.
    const places = placesOf([], tasks);
    const lasting = addresses.filter((address) => placeOf(places, address) === 'private');
    return {
      [localEgressAttributes.tasks]: [...new Set(tasks)].join(),
      ...(lasting.length > 0 && { [localEgressAttributes.addresses]: lasting.join() }),
      [localEgressAttributes.resolvers]: resolvers.join(),
      [localEgressAttributes.localPorts]: localPorts.join(),
    };
  }

  /** What an operator has to fix. */
  conditions(): NodeCondition[] {
    const base = { kind: 'operation', id: 'egress-rules' } as const;
    if (this.#problem !== '')
      return [{ ...base, what: 'outbound rules could not be applied', fix: this.#problem }];
    if (!this.#host.lacksBridgeFilter) return [];
    const what = "outbound rules don't separate the containers on Docker's or Podman's default network";
    return [
      { ...base, what, fix: 'install the kernel module br_netfilter, or use network { mode = "cluster" }' },
    ];
  }

  async #change(change: () => void): Promise<void> {
    if (this.#isClosed) return;
    change();
    await this.#sync();
  }

  /** Concurrent calls are coalesced. @throws AppError if the rules can't be applied */
  #sync(): Promise<void> {
    this.#next ??= this.#mutex.take('', async () => {
      this.#next = undefined;
      try {
        await this.#apply();
        this.#problem = '';
      } catch (error) {
        const { message } = AppError.from(error);
        if (message !== this.#problem) this.#deps.log.error('failed to apply outbound rules', { error });
        this.#problem = message;
        throw error;
      }
    });
    return this.#next;
  }

  async #apply(): Promise<void> {
    const all = this.#senders.list();
    if (!all.some(({ allocId }) => this.isRuled(allocId))) return await this.#remove();
    const support = await this.support();
    if (!support.rules) return;
    await this.#save(JSON.stringify({ view: this.#view, senders: all }));
    const common = {
      ...(await this.#deps.openServices()),
      // The table finds this host's addresses by their routes.
      places: placesOf(this.#view.NodeAddresses ?? [], this.#deps.localNetworks().tasks),
      ingresses: this.#view.Ingresses,
      matchesCgroups: support.cgroups,
    };
    for (;;) {
      const senders = await this.#host.resolve(all);
      const ruled = senders.flatMap((sender) => this.#withRules(sender) ?? []);
      try {
        await this.#host.apply(planEgressTable({ ...common, senders, ruled }));
        this.#ruled = ruled;
        break;
      } catch (error) {
        // nft fails if a task's cgroup has just been removed. Each further attempt has fewer of them.
        if (isDeepStrictEqual(senders, await this.#host.resolve(all))) throw error;
      }
    }
    const sources = this.#ruled.flatMap((sender) => sender.sources ?? []);
    await this.#host.filterContainers(sources.filter(({ task, mac }) => task !== '' && mac));
  }

  /** A full disk must not keep a rule from the kernel. */
  async #save(text: string): Promise<void> {
    if (text === this.#saved) return;
    this.#saved = text;
    await writeFileAtomic(this.#path, text, { durable: false }).catch((error: unknown) =>
      this.#deps.log.warn('failed to store the outbound rules', { error }),
    );
  }

  async #remove(): Promise<void> {
    if (this.#saved === '') return;
    this.#ruled = [];
    await this.#host.table.remove();
    await this.#host.filterContainers([]);
    await rm(this.#path, { force: true });
    this.#saved = '';
  }

  async #readDenials(): Promise<void> {
    const listing = this.#ruled.length > 0 ? await this.#host.listSets() : undefined;
    if (listing === undefined) return;
    const places = this.#places();
    const nowMs = this.#deps.clock.nowMs();
    this.#denials.read(listing, this.#ruled, { nowMs, placeOf: (address) => placeOf(places, address) });
  }

  /** Whether a port leads to the ingress or to an allocation's own namespace. */
  #isOwn(
    { namespace, ownPorts }: RuledSender,
    to: Pick<EgressDenial, 'Address' | 'Protocol' | 'Port'>,
  ): boolean {
    const ingresses = (this.#view.Ingresses ?? []).map((each) => ({ ...each, Protocol: 'tcp' }));
    const isPort = [...(ownPorts ?? []), ...ingresses].some(
      ({ Address, Protocol, Port }) => Address === to.Address && Protocol === to.Protocol && Port === to.Port,
    );
    const neighbors = this.#senders.list().filter((sender) => sender.namespace === namespace);
    return (
      isPort ||
      neighbors.some(({ sources }) => sources?.some(({ addresses }) => addresses?.includes(to.Address)))
    );
  }

  #places(): EgressPlaces {
    const { addresses, tasks } = this.#deps.localNetworks();
    return placesOf([...(this.#view.NodeAddresses ?? []), ...addresses], tasks);
  }

  #policyOf({ namespace }: Pick<Sender, 'namespace'>) {
    const known = this.#view.Policies?.find(({ Namespace }) => Namespace === namespace);
    return known ?? { Egress: egressOf({ Name: namespace }), OwnPorts: null, StaticPorts: null };
  }

  #withRules(sender: Sender): RuledSender | undefined {
    const { Egress, OwnPorts, StaticPorts } = this.#policyOf(sender);
    const egress = egressFor(Egress, sender, this.#view.IsEnforced);
    if (!egress) return undefined;
    // Without the namespace's own ports, the whole range would be closed.
    const closesRange = sender.isCluster && this.knows(sender.namespace);
    const known = this.#rules.get(this.#view) ?? new Map<string, RuledSender['rules']>();
    const kind = [sender.isCluster, sender.isConfined, sender.namespace].join();
    const rules =
      known.get(kind) ??
      egressRules(egress, {
        server: this.#view.ServerPorts ?? [],
        isCluster: sender.isCluster,
        ...(closesRange && { dynamic: { range: this.#dynamicPorts, except: StaticPorts ?? [] } }),
      });
    this.#rules.set(this.#view, known.set(kind, rules));
    return { ...sender, rules, ownPorts: OwnPorts };
  }
}

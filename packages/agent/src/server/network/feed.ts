// SPDX-License-Identifier: MPL-2.0
// Turns commits into the changes that each node of the cluster network needs. The work for a commit depends on the rows
// that it changed, and the work for a node on the changes in its topics: neither grows with the cluster.

import type { NetworkCursor, NetworkDelta } from '@serai/api';
import { type Clock, Notifier, type Random } from '#base';
import { confinesNetwork, exemptNamespaces } from '#model';
import {
  catalogNodeKey,
  isAddressInUse,
  type NetworkAddressRow,
  networkNameKey,
  networkSettings,
  type RowChange,
  type StateReader,
  type StateStore,
  type TableName,
} from '#state';
import { entriesOf, entryOf, guestTopicsOf, isGuest, peersTopic, topicsOf } from './entries.ts';
import { Followers } from './followers.ts';
import { dependsOnOthers, namesOf } from './name-backends.ts';

/** Maximum number of changes that a server remembers for one topic. A node that is further behind gets the whole topic. */
const maxChangesPerTopic = 2_048;

/** The recent changes of one topic. */
class TopicLog {
  readonly changed = new Notifier();
  /** All changes after this index are in the log. */
  floor: number;
  readonly changes: { readonly index: number; readonly key: string }[] = [];
  /** The last value of each item as JSON, so that a commit that changes nothing for the nodes wakes none. */
  readonly values = new Map<string, string>();

  constructor(floor: number) {
    this.floor = floor;
  }
}

type Item = readonly [topic: string, key: string];

const addressItems = (rows: readonly NetworkAddressRow[]): Item[] =>
  rows.map(({ Namespace, Address }) => [Namespace, `a${Address}`]);

const isOf = <N extends TableName>(change: RowChange, table: N): change is RowChange<N> =>
  change.table === table;

/** Returns the items that a changed row may affect. */
function affectedItems(state: StateReader, change: RowChange): Item[] {
  const ofAlloc = (id = ''): Item[] => addressItems(state.byIndex('networkAddresses', 'alloc', id));
  const { table, key } = change;
  if (table === 'allocs') return ofAlloc(key);
  if (table === 'serviceChecks') return ofAlloc(state.serviceRegistration(key)?.AllocID);
  if (table === 'networkMembers') return [[peersTopic, key]];
  if (table === 'nodes')
    return [[peersTopic, key], ...addressItems(state.byIndex('networkAddresses', 'node', key))];
  if (table === 'jobs')
    return state.byIndex('networkNames', 'job', key).map((row) => [row.Namespace, `n${networkNameKey(row)}`]);
  if (isOf(change, 'networkAddresses'))
    return addressItems([change.before, change.after].flatMap((row) => row ?? []));
  if (isOf(change, 'networkNames')) return [[key.slice(0, key.indexOf('/')), `n${key}`]];
  if (isOf(change, 'services')) {
    const { Namespace = '', AllocID } = change.after ?? change.before ?? {};
    return [[Namespace, `s${key}`], ...ofAlloc(AllocID)];
  }
  if (isOf(change, 'ingressLastInstances')) return ofAlloc((change.after ?? change.before)?.AllocID);
  if (isOf(change, 'catalogChecks')) {
    // A node in maintenance.
    const node = state.get('catalogNodes', catalogNodeKey((change.after ?? change.before)?.Node ?? ''));
    return addressItems(state.byIndex('networkAddresses', 'node', node?.Node.ID ?? ''));
  }
  if (!isOf(change, 'pkiHolders')) return [];
  const relays = key.startsWith('server/') ? state.byIndex('networkMembers', 'relay', 'yes') : [];
  return [key.slice(key.indexOf('/') + 1), ...relays.map(({ ID }) => ID)].map((id) => [peersTopic, id]);
}

/** A node's blocking query for its changes. */
interface ChangesQuery {
  readonly nodeId: string;
  readonly cursor: NetworkCursor;
  readonly maxWaitMs: number;
  readonly signal: AbortSignal;
}

/** Serves the nodes of the cluster network their changes. */
export class NetworkFeed {
  readonly #store: StateStore;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logs = new Map<string, TopicLog>();
  /** Wakes one node, whose topics may have changed. */
  readonly #nodes = new Map<string, Notifier>();
  readonly #everyone = new Notifier();
  /** The namespace of each address in use. */
  readonly #used = new Map<string, string>();
  /** The number of those addresses in each namespace that has some. */
  readonly #usedIn = new Map<string, number>();
  /** The addresses whose endpoints depend on the other instances of their names, on their job, or on a revocation. */
  readonly #dependent = new Map<string, NetworkAddressRow>();
  readonly #followers: Followers;
  /** Names the history that cursors refer to. Undefined until the first node asks. */
  #epoch: string | undefined;

  constructor(store: StateStore, { clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#store = store;
    this.#clock = clock;
    this.#random = random;
    this.#followers = new Followers(clock);
  }

  /** Returns a node's changes since its cursor, once there are any or the wait is over. */
  changes(query: ChangesQuery): Promise<NetworkDelta> {
    return this.#followers.serve(query.nodeId, query.cursor, () => this.#changes(query));
  }

  /** Waits until the nodes that follow a topic here have applied all its changes so far. See `Followers`. */
  untilApplied(topic: string, signal: AbortSignal, nodeIds: readonly string[]): Promise<string[]> {
    const { changes, floor } = this.#log(topic);
    return this.#followers.untilApplied(topic, changes.at(-1)?.index ?? floor, signal, nodeIds);
  }

  async #changes({ nodeId, cursor, maxWaitMs, signal }: ChangesQuery): Promise<NetworkDelta> {
    if (this.#epoch === undefined) {
      this.#restart(this.#store.snapshot());
      this.#store.onCommit(({ snapshot, changes, reset }) =>
        reset ? this.#restart(snapshot) : this.#record(snapshot, changes),
      );
    }
    const delta = this.#delta(nodeId, cursor);
    const { Epoch, Topics } = delta.Cursor;
    const hasSameTopics = !delta.Reset?.length && (Topics?.length ?? 0) === (cursor.Topics?.length ?? 0);
    if (Epoch !== cursor.Epoch || !hasSameTopics || delta.Entries?.length) return delta;
    if (maxWaitMs <= 0) return delta;
    const own = this.#nodes.get(nodeId) ?? new Notifier();
    this.#nodes.set(nodeId, own);
    const done = new AbortController();
    const either = AbortSignal.any([signal, done.signal]);
    const sources = [own, this.#everyone, ...(Topics ?? []).map((topic) => this.#log(topic).changed)];
    await Promise.race([
      this.#clock.sleep(maxWaitMs, either),
      ...sources.map((each) => each.next(either)),
    ]).finally(() => done.abort());
    return this.#delta(nodeId, cursor);
  }

  #delta(nodeId: string, cursor: NetworkCursor): NetworkDelta {
    const state = this.#store.snapshot();
    const { Range, KeyGeneration } = networkSettings(state);
    const InUse = this.#used.size > 0;
    const ofGuests = InUse ? guestTopicsOf(state, nodeId) : [];
    const HasCallees = ofGuests.some((topic) => this.#usedIn.has(topic));
    const config = state.schedulerConfig();
    const OpenNamespaces = confinesNetwork(config) ? exemptNamespaces(config, 'confine-network') : [];
    const IsOpenToHosts = !confinesNetwork(config) || OpenNamespaces.length > 0;
    // Exemptions are only ever removed, so their number identifies them.
    const openness = `${IsOpenToHosts} ${OpenNamespaces.length}`;
    // What all nodes see is part of the epoch, so a node can't miss a change of it between two queries.
    const Epoch = [this.#epoch, Range, InUse, KeyGeneration, HasCallees, openness].join(' ');
    const own = topicsOf(state, nodeId);
    const Guests = {
      Topics: own.length > 0 ? ofGuests.filter((topic) => !own.includes(topic)) : [],
      HasCallees,
    };
    const Topics = [...own, ...Guests.Topics];
    const isKnown = (topic: string): boolean =>
      cursor.Epoch === Epoch &&
      cursor.Topics?.includes(topic) === true &&
      cursor.Index >= this.#log(topic).floor;
    const Reset = Topics.filter((topic) => !isKnown(topic));
    const Entries = Topics.flatMap((topic) => {
      const { changes } = this.#log(topic);
      if (Reset.includes(topic)) return entriesOf(state, topic);
      const news = changes.slice(changes.findLastIndex(({ index }) => index <= cursor.Index) + 1);
      return [...new Set(news.map(({ key }) => key))].map((key) => entryOf(state, topic, key));
    });
    return {
      Cursor: { Epoch, Index: state.index, Topics },
      Range,
      InUse,
      KeyGeneration,
      Guests,
      ...(IsOpenToHosts && { IsOpenToHosts }),
      ...(OpenNamespaces.length > 0 && { OpenNamespaces }),
      Reset,
      Entries,
    };
  }

  #log(topic: string): TopicLog {
    const log = this.#logs.get(topic) ?? new TopicLog(this.#store.index);
    this.#logs.set(topic, log);
    return log;
  }

  #restart(state: StateReader): void {
    this.#epoch = this.#random.uuid();
    this.#logs.clear();
    this.#nodes.clear();
    this.#used.clear();
    this.#usedIn.clear();
    this.#dependent.clear();
    for (const { Address } of state.list('networkAddresses')) this.#classify(state, Address);
    this.#everyone.notify();
  }

  #record(state: StateReader, changes: readonly RowChange[]): void {
    if (state.count('networkSettings') === 0) return;
    const affected: Item[] = [];
    for (const change of changes) {
      // Intentions rarely change, and can affect any address and any node's topics.
      if (change.table === 'meshIntentions' || change.table === 'namespaces') {
        this.#restart(state);
        return;
      }
      if (change.table === 'schedulerConfig') this.#everyone.notify();
      if (isOf(change, 'networkSettings')) {
        const { before, after } = change;
        if (before?.Range !== after?.Range || before?.KeyGeneration !== after?.KeyGeneration)
          this.#everyone.notify();
      }
      if (isOf(change, 'allocs') && this.#used.size > 0 && isGuest(change.before) !== isGuest(change.after))
        this.#nodes.get((change.after ?? change.before)?.NodeID ?? '')?.notify();
      affected.push(...affectedItems(state, change));
    }
    for (const [topic, key] of [...affected, ...this.#dependentItems(state, changes, affected)])
      this.#touch(state, topic, key);
  }

  /** Returns the endpoints that a commit affects through other rows than their own. */
  #dependentItems(state: StateReader, changes: readonly RowChange[], affected: readonly Item[]): Item[] {
    if (this.#dependent.size === 0) return [];
    const rows = [...this.#dependent.values()];
    if (changes.some(({ table }) => table === 'pkiHolders')) return addressItems(rows);
    // The names of a released address are only in the change.
    const changed = [
      ...affected.flatMap(([, key]) => state.get('networkAddresses', key.slice(1)) ?? []),
      ...changes.flatMap((change) => (isOf(change, 'networkAddresses') && change.before) || []),
    ];
    const qualified = (row: NetworkAddressRow): string[] =>
      namesOf(row).map((name) => `${row.Namespace}/${name}`);
    const names = new Set(changed.flatMap(qualified));
    const jobs = changes.flatMap((change) => (isOf(change, 'jobs') && change.before) || []);
    const namespaces = new Set(jobs.map(({ Namespace }) => Namespace));
    if (names.size + namespaces.size === 0) return [];
    return addressItems(
      rows.filter((row) => namespaces.has(row.Namespace) || qualified(row).some((name) => names.has(name))),
    );
  }

  #classify(state: StateReader, address: string): void {
    const row = state.get('networkAddresses', address);
    const before = this.#used.get(address);
    this.#used.delete(address);
    this.#dependent.delete(address);
    if (row && isAddressInUse(state, row)) {
      this.#used.set(address, row.Namespace);
      this.#count(row.Namespace, 1);
      if (dependsOnOthers(state, row)) this.#dependent.set(address, row);
    }
    if (before !== undefined) this.#count(before, -1);
  }

  /** A namespace's first and last address decide whether nodes without any take part. */
  #count(namespace: string, change: 1 | -1): void {
    const before = this.#usedIn.get(namespace) ?? 0;
    if (before + change === 0) this.#usedIn.delete(namespace);
    else this.#usedIn.set(namespace, before + change);
    if (before === 0 || before + change === 0) this.#everyone.notify();
  }

  #touch(state: StateReader, topic: string, key: string): void {
    if (topic === peersTopic) {
      if (state.get('networkMembers', key)) this.#nodes.get(key)?.notify();
      else if (!state.node(key)) {
        this.#nodes.delete(key);
        this.#followers.forget(key);
      }
    } else if (key.startsWith('a')) {
      this.#classify(state, key.slice(1));
      this.#nodes.get(state.get('networkAddresses', key.slice(1))?.NodeID ?? '')?.notify();
    }
    const log = this.#logs.get(topic);
    if (!log) return;
    const { Peer, Endpoint, Name, HostPort } = entryOf(state, topic, key);
    const value = JSON.stringify(Peer ?? Endpoint ?? Name ?? HostPort ?? null);
    if (log.values.get(key) === value) return;
    log.values.set(key, value);
    log.changes.push({ index: state.index, key });
    if (log.changes.length > maxChangesPerTopic) {
      const dropped = log.changes.splice(0, maxChangesPerTopic / 2);
      log.floor = dropped.at(-1)?.index ?? log.floor;
      for (const each of dropped) log.values.delete(each.key);
    }
    log.changed.notify();
  }
}

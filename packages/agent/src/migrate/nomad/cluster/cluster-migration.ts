// SPDX-License-Identifier: MPL-2.0
// The steps that move a live Nomad cluster to Serai servers. Each skips what is already done.

import { AppError, type Clock } from '#base';
import { pollUntil } from '../../poll.ts';
import type { ClientReachability, TargetSettings } from './checks.ts';
import type { PreflightFinding } from './finding.ts';
import type { NomadInventory, NomadNode } from './inventory.ts';
import type { MigrationJournal } from './journal.ts';
import { inParallel, type Json } from './nomad-api.ts';

/** The operations that a cluster migration needs from the old Nomad cluster. */
export interface MigrationSource {
  readonly facts: NomadInventory;
  /** Sets the scheduler configuration, which freezes or unfreezes the cluster. */
  schedule(config: Json): Promise<void>;
  bundle(): Promise<readonly Uint8Array[]>;
  servers(node: NomadNode): Promise<readonly string[]>;
  setServers(node: NomadNode, servers: readonly string[]): Promise<void>;
  /** Whether the old servers consider a client ready now. */
  isReady(node: NomadNode): Promise<boolean>;
  /** The time in milliseconds since a client's last successful heartbeat, by its own account. */
  heartbeatAgeMs(node: NomadNode): Promise<number>;
}

/** The operations that a cluster migration needs from the new Serai servers. */
export interface MigrationTarget {
  readonly facts: TargetSettings;
  import(
    lines: readonly Uint8Array[],
    options: { readonly trial: boolean },
  ): Promise<{
    readonly counts: Readonly<Record<string, number>>;
    readonly remarks: readonly string[];
  }>;
  save(path: string): Promise<void>;
  restore(path: string): Promise<void>;
  knows(node: NomadNode): Promise<boolean>;
  /** Resolves if the node's agent responds through these servers. */
  reach(node: NomadNode): Promise<void>;
  running(): Promise<ReadonlySet<string>>;
}

/** The two clusters, the journal and the progress output of a cluster migration. */
export interface ClusterMigrationDependencies {
  readonly old: MigrationSource;
  readonly own: MigrationTarget;
  readonly journal: MigrationJournal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** The preflight results and settings of a cluster migration. */
interface ClusterMigrationOptions {
  readonly findings: readonly PreflightFinding[];
  readonly reach: readonly ClientReachability[];
  readonly checkOnly: boolean;
  /** How long to wait for each client to reach the new servers, in milliseconds. */
  readonly waitMs: number;
  /** Where to save the new servers' state before the import. */
  readonly snapshotPath: string;
}

const steps = 6;
const signs = { ok: 'ok  ', note: 'note', stop: 'STOP' } as const;

/** Migrates a live Nomad cluster: checks it, freezes it, imports its state and switches its clients. Resumable. */
export class ClusterMigration {
  readonly #deps: ClusterMigrationDependencies;
  readonly #options: ClusterMigrationOptions;
  #step = 0;

  constructor(options: ClusterMigrationOptions, dependencies: ClusterMigrationDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Runs all steps. Returns false if a preflight check blocks the migration. */
  async run(): Promise<boolean> {
    if (!(await this.#check())) return false;
    if (this.#options.checkOnly) {
      this.#deps.say('\nNothing was changed. Run without -check to migrate the cluster.');
      return true;
    }
    for (const step of [this.#freeze, this.#import, this.#switch]) {
      this.#deps.signal.throwIfAborted();
      await step.call(this);
    }
    await this.#verify();
    this.#rest();
    return true;
  }

  /**
   * Like `run`, but a failure or interruption rolls back what this call did. A resumed migration is left as it is, because
   * the new servers may have been in use since.
   */
  async runOrRollBack(): Promise<boolean> {
    const { journal, say, signal } = this.#deps;
    const isResumed = journal.hasBegun;
    try {
      return await this.run();
    } catch (error) {
      if (isResumed || !journal.hasBegun) throw error;
      const reason = signal.aborted
        ? 'The migration was interrupted'
        : `The migration failed: ${AppError.from(error).message}`;
      say(`\n${reason}\nRolling back. If this does not finish, run the command again with -undo.`);
      await rollBackClusterMigration({ ...this.#deps, signal: new AbortController().signal }, this.#options);
      return false;
    }
  }

  async #check(): Promise<boolean> {
    this.#title('Checks', 'nothing is changed');
    const { journal, say } = this.#deps;
    const found = [...this.#options.findings];
    if (journal.progress.imported === undefined) found.push(...(await this.#trial()));
    for (const { level, text } of found) say(`  ${signs[level]} ${text}`);
    const stops = found.filter(({ level }) => level === 'stop').length;
    if (stops === 0) return true;
    say(
      `\n${stops} ${stops === 1 ? 'problem' : 'problems'} must be fixed first. ${journal.hasBegun ? `The completed steps remain: "serai import nomad -undo" rolls them back.` : 'Nothing was changed.'}`,
    );
    return false;
  }

  /** Has the new servers validate the export without applying it. */
  async #trial(): Promise<PreflightFinding[]> {
    try {
      const { remarks } = await this.#deps.own.import(await this.#deps.old.bundle(), { trial: true });
      const fine: PreflightFinding = { level: 'ok', text: 'the new servers can import everything' };
      return [fine, ...remarks.map((text): PreflightFinding => ({ level: 'note', text }))];
    } catch (error) {
      return [{ level: 'stop', text: AppError.from(error).message }];
    }
  }

  async #freeze(): Promise<void> {
    this.#title('Freeze the old cluster', 'tasks keep running; -undo unfreezes it');
    const { old, journal, say } = this.#deps;
    if (journal.progress.scheduler === undefined) await journal.note({ scheduler: old.facts.scheduler });
    await old.schedule({
      ...journal.progress.scheduler,
      RejectJobRegistration: true,
      PauseEvalBroker: true,
    });
    say('  ok   job registration and scheduling are paused');
  }

  async #import(): Promise<void> {
    this.#title('Import the state into the new servers', '-undo restores their previous state');
    const { old, own, journal, say } = this.#deps;
    const { progress } = journal;
    const [node] = old.facts.nodes;
    // The import may have completed just as the command was interrupted.
    const isDone = progress.imported === 'begun' && node !== undefined && (await own.knows(node));
    if (progress.imported === 'done' || isDone) {
      if (isDone) await journal.note({ imported: 'done' });
      say('  ok   already done');
      return;
    }
    const { snapshotPath } = this.#options;
    if (progress.snapshot === undefined) {
      await own.save(snapshotPath);
      await journal.note({ snapshot: snapshotPath });
    }
    await journal.note({ imported: 'begun' });
    const { counts } = await own.import(await old.bundle(), { trial: false });
    await journal.note({ imported: 'done' });
    const summaries = Object.entries(counts).map(([kind, count]) => `${count} ${wordOf(kind, count)}`);
    say(`  ok   ${summaries.join(', ')}`);
  }

  async #switch(): Promise<void> {
    this.#title('Switch the clients to the new servers', '-undo switches them back');
    const { old, own, journal, say, clock, signal } = this.#deps;
    const { reach, waitMs } = this.#options;
    const reachable = reach.filter(({ problem }) => problem === undefined).map(({ node }) => node);
    const wait = { clock, signal, forMs: waitMs };
    for (const node of reachable) {
      signal.throwIfAborted();
      if (journal.progress.clients[node.id] === undefined) {
        const before = await old.servers(node);
        await journal.note({ clients: { ...journal.progress.clients, [node.id]: before } });
      }
      await old.setServers(node, own.facts.rpc);
    }
    for (const node of reachable) {
      await pollUntil(`client ${node.name}`, wait, async () => {
        // The response to a heartbeat that was under way restores the client's earlier servers.
        if (!(await usesNewServers(this.#deps, node))) await old.setServers(node, own.facts.rpc);
        await own.reach(node);
        return true;
      });
      say(`  ok   ${node.name}`);
    }
    for (const { node, problem } of reach)
      if (problem !== undefined)
        say(
          `  NOW  ${node.name}, by hand: set client { servers = [${quoted(own.facts.rpc)}] } and restart its agent; its tasks keep running`,
        );
  }

  async #verify(): Promise<void> {
    this.#title('Verify that all allocations are still running', 'as the new servers see it');
    const { old, own, say } = this.#deps;
    const running = await own.running();
    const before = [...old.facts.running.values()].flat();
    const missing = before.filter((id) => !running.has(id));
    say(`  ok   ${before.length - missing.length} of ${before.length}`);
    for (const id of missing) say(`  note ${id} is not running: see "serai alloc status ${id.slice(0, 8)}"`);
  }

  #rest(): void {
    this.#title('Next steps', 'tasks keep running');
    const { own, say, journal } = this.#deps;
    const servers = quoted(own.facts.rpc);
    say(
      [
        '  Stop the old servers now: until then, a client can take five minutes to notice changes on the new ones.',
        `  Set client { servers = [${servers}] } on each client, or a restarted agent will look for the old servers.`,
        '  Replace the clients one machine at a time: "serai import client" migrates their running tasks.',
        `  Remove ${journal.path} and the snapshot next to it once you no longer need to roll back.`,
      ].join('\n'),
    );
  }

  #title(text: string, note: string): void {
    this.#step += 1;
    this.#deps.say(`${this.#step === 1 ? '' : '\n'}${this.#step}/${steps} ${text} (${note})`);
  }
}

const quoted = (addresses: readonly string[]): string => addresses.map((each) => `"${each}"`).join(', ');

const words: Readonly<Record<string, string>> = {
  alloc: 'allocation',
  authMethod: 'auth method',
  bindingRule: 'binding rule',
  consulAuthMethod: 'Consul auth method',
  consulBindingRule: 'Consul binding rule',
  consulIntention: 'intention',
  consulKey: 'Consul key',
  consulPolicy: 'Consul policy',
  consulQuery: 'prepared query',
  consulRole: 'Consul role',
  consulService: 'Consul service',
  consulToken: 'Consul token',
  csiVolume: 'CSI volume',
  hostVolume: 'dynamic host volume',
  scheduler: 'scheduler configuration',
  volumeClaim: 'volume claim',
  eval: 'evaluation',
  nodePool: 'node pool',
  policy: 'ACL policy',
  role: 'ACL role',
  rootKey: 'root key',
  submission: 'job source',
  token: 'ACL token',
  version: 'older version',
};

function wordOf(kind: string, count: number): string {
  const word = words[kind] ?? kind;
  if (count === 1) return word;
  return /[^e]y$/.test(word) ? `${word.slice(0, -1)}ies` : `${word}s`;
}

/** Rolls back the steps of a cluster migration that its journal records. */
export async function rollBackClusterMigration(
  dependencies: ClusterMigrationDependencies,
  { waitMs }: Pick<ClusterMigrationOptions, 'waitMs'>,
): Promise<void> {
  const { old, own, journal, say } = dependencies;
  const { clients, scheduler, snapshot, imported } = journal.progress;
  if (!journal.hasBegun) {
    say('There is nothing to roll back.');
    return;
  }
  const moved = old.facts.nodes.filter(({ id }) => clients[id] !== undefined);
  for (const node of moved) {
    await old.setServers(node, clients[node.id] ?? old.facts.rpc);
    say(`  ok   client ${node.name} uses the old servers again`);
  }
  if (imported === 'done')
    for (const { id, name } of old.facts.nodes)
      if (clients[id] === undefined)
        say(
          `  NOW  ${name}, if you have pointed it at the new servers: set client { servers = [${quoted(old.facts.rpc)}] } and restart its agent`,
        );
  if (imported === 'done') await untilClientsAreBack(dependencies, waitMs);
  if (scheduler !== undefined) {
    await old.schedule({
      ...scheduler,
      RejectJobRegistration: false,
      PauseEvalBroker: false,
      ...flagsOf(scheduler),
    });
    say('  ok   the old cluster accepts changes again');
  }
  if (snapshot !== undefined && imported !== undefined) {
    await own.restore(snapshot);
    say('  ok   the new servers have their previous state');
  }
  await journal.remove();
  if (moved.length > 0)
    say(
      '\nRestart the agents of these clients; their tasks keep running. Until then they ignore updates from the old servers, whose indexes are lower.',
    );
}

async function usesNewServers({ old, own }: ClusterMigrationDependencies, node: NomadNode): Promise<boolean> {
  return (await old.servers(node)).some((address) => own.facts.rpc.includes(address));
}

/** Unfreezing the old cluster while a client is down there, or about to miss its heartbeat, would replace its tasks. */
async function untilClientsAreBack(dependencies: ClusterMigrationDependencies, forMs: number): Promise<void> {
  const { old, journal, clock, signal } = dependencies;
  const { clients } = journal.progress;
  const switchedMs = clock.monotonicMs();
  const nodes = old.facts.nodes.filter(({ id }) => old.facts.running.has(id) || clients[id] !== undefined);
  await inParallel(nodes, async (node) => {
    const before = clients[node.id];
    let sinceMs = switchedMs;
    const what = `the old cluster stays frozen; repeat -undo when client ${node.name} is back`;
    await pollUntil(what, { clock, signal, forMs }, async () => {
      const waitedMs = clock.monotonicMs() - sinceMs;
      if (before && (await old.heartbeatAgeMs(node)) > waitedMs) return 'it has sent no heartbeat yet';
      if (!before || !(await usesNewServers(dependencies, node)))
        return (await old.isReady(node)) || 'the old servers do not consider it ready';
      // That heartbeat was under way to the new servers, and its response pointed the client at them again.
      await old.setServers(node, before);
      sinceMs = clock.monotonicMs();
      return 'it still uses the new servers';
    });
  });
}

/** Returns the freeze flags that were already set before the migration. */
function flagsOf({ RejectJobRegistration, PauseEvalBroker }: Json): Json {
  return {
    ...(RejectJobRegistration === true ? { RejectJobRegistration } : {}),
    ...(PauseEvalBroker === true ? { PauseEvalBroker } : {}),
  };
}

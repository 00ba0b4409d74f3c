// SPDX-License-Identifier: MPL-2.0
// The steps that move a live Nomad cluster to Serai servers. Each skips what is already done.

import { AppError } from '#base';
import { pollUntil } from '../../poll.ts';
import type { ClientReachability } from './checks.ts';
import { rollBackClusterMigration } from './cluster-rollback.ts';
import { type PreflightFinding, stop } from './finding.ts';
import type { NomadNode } from './inventory.ts';
import {
  type ClusterMigrationDependencies,
  holdsImport,
  quoted,
  usesNewServers,
} from './migration-dependencies.ts';
import { inParallel } from './nomad-api.ts';
import { changesBetween, revisionsOf } from './revisions.ts';

/** The preflight results and settings of a cluster migration. */
interface ClusterMigrationOptions {
  readonly findings: readonly PreflightFinding[];
  readonly reach: readonly ClientReachability[];
  readonly checkOnly: boolean;
  /** Gets consent to overwrite objects of the new servers. Throws without it. */
  readonly confirmReplacing: (lines: readonly string[]) => Promise<void>;
  /** Whether Consul's data is copied too. */
  readonly withConsul?: boolean;
  /** How long to wait for each client to reach the new servers, in milliseconds. */
  readonly waitMs: number;
  /** How long after the switch to check that the clients have stayed, in milliseconds. Default: 3 seconds. */
  readonly settleMs?: number;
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
    const trial = journal.progress.imported === undefined ? await this.#trial() : undefined;
    if (trial) found.push(...trial.findings);
    else if (journal.progress.imported === 'done' && !(await holdsImport(this.#deps)))
      found.push(
        stop(
          `the new servers do not hold the import that ${journal.path} records: check -to, or run -undo and migrate again`,
        ),
      );
    else if (await this.#isImported())
      for (const change of await this.#changesSinceCopy())
        found.push(stop(`${change} on the old cluster after it was copied: run -undo, and migrate again`));
    for (const { level, text } of found) say(`  ${signs[level]} ${text}`);
    const stops = found.filter(({ level }) => level === 'stop').length;
    if (stops === 0 && !this.#options.checkOnly) await this.#options.confirmReplacing(trial?.replaced ?? []);
    if (stops === 0) return true;
    say(
      `\n${stops} ${stops === 1 ? 'problem' : 'problems'} must be fixed first. ${journal.hasBegun ? `The completed steps remain: "serai import nomad -undo" rolls them back.` : 'Nothing was changed.'}`,
    );
    return false;
  }

  /** Has the new servers validate the export without applying it. */
  async #trial(): Promise<{ findings: PreflightFinding[]; replaced: readonly string[] }> {
    try {
      const { remarks, replaced } = await this.#deps.own.import(await this.#deps.old.bundle(), {
        trial: true,
      });
      const fine: PreflightFinding = { level: 'ok', text: 'the new servers can import everything' };
      const notes = [...replaced, ...remarks].map((text): PreflightFinding => ({ level: 'note', text }));
      return { findings: [fine, ...notes], replaced };
    } catch (error) {
      return { findings: [stop(AppError.from(error).message)], replaced: [] };
    }
  }

  /** The import may have completed just as the command was interrupted. */
  async #isImported(): Promise<boolean> {
    const { old, own, journal } = this.#deps;
    const { imported } = journal.progress;
    const [node] = old.facts.nodes;
    return imported === 'done' || (imported === 'begun' && node !== undefined && (await own.knows(node)));
  }

  async #changesSinceCopy(): Promise<string[]> {
    const { old, journal } = this.#deps;
    const { copied } = journal.progress;
    return copied ? changesBetween(copied, revisionsOf(await old.bundle())) : [];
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
    say(
      '  note Nomad still accepts variables, ACLs and requests with a management token: do not change them now',
    );
  }

  async #import(): Promise<void> {
    this.#title('Import the state into the new servers', '-undo restores their previous state');
    const { old, own, journal, say } = this.#deps;
    const { progress } = journal;
    if (await this.#isImported()) {
      await journal.note({ imported: 'done' });
      say('  ok   already done');
      return;
    }
    const { snapshotPath, withConsul = false } = this.#options;
    if (progress.snapshot === undefined) {
      await own.save(snapshotPath);
      await journal.note({ snapshot: snapshotPath });
    }
    const lines = await old.bundle();
    await journal.note({ imported: 'begun', copied: revisionsOf(lines), withConsul });
    const { counts } = await own.import(lines, { trial: false });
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
    await this.#confirmSwitch(reachable);
    for (const { node, problem } of reach)
      if (problem !== undefined)
        say(
          `  NOW  ${node.name}, by hand: set client { servers = [${quoted(own.facts.rpc)}] } and restart its agent, without a server block; its tasks keep running`,
        );
  }

  /** A client that is back on the old servers would be lost once they stop. */
  async #confirmSwitch(nodes: readonly NomadNode[]): Promise<void> {
    const { clock, signal } = this.#deps;
    await clock.sleep(this.#options.settleMs ?? 3_000, signal);
    const names = await inParallel(nodes, async (node) =>
      (await usesNewServers(this.#deps, node)) ? [] : [node.name],
    );
    const returned = names.flat();
    if (returned.length > 0)
      throw new AppError(
        'conflict',
        `these clients returned to the old servers, probably because Consul lists them: ${returned.join(', ')}. Set consul { client_auto_join = false } and client { servers } on the clients, restart their agents, and migrate again`,
      );
  }

  async #verify(): Promise<void> {
    this.#title('Verify that all allocations are still running', 'as the new servers see it');
    const { old, own, say } = this.#deps;
    const outcomes = await own.allocations();
    const before = [...old.facts.running.values()].flat();
    const missing = before.filter((id) => outcomes.get(id) !== 'running');
    say(`  ok   ${before.length - missing.length} of ${before.length}`);
    const byHand = this.#options.reach.flatMap(({ node, problem }) =>
      problem === undefined ? [] : [node.name],
    );
    if (byHand.length > 0)
      say(
        `  note for ${byHand.join(', ')}, this is only the copied state: check each with "serai node status -stats" once you have moved it`,
      );
    for (const id of missing) say(`  note ${id} is not running: see "serai alloc status ${id.slice(0, 8)}"`);
    for (const change of await this.#changesSinceCopy())
      say(`  NOW  ${change} on the old cluster after it was copied: repeat that on the new servers`);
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
        '  If the built-in catalog replaces Consul, replace the clients of services that call each other together.',
        '  Until a client is replaced, it is marked down only after 5 minutes, or failover_heartbeat_ttl if that is set.',
        `  Remove ${journal.path} and the snapshot next to it once you no longer need to roll back.`,
      ].join('\n'),
    );
  }

  #title(text: string, note: string): void {
    this.#step += 1;
    this.#deps.say(`${this.#step === 1 ? '' : '\n'}${this.#step}/${steps} ${text} (${note})`);
  }
}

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

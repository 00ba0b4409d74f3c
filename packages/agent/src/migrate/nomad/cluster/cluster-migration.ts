// SPDX-License-Identifier: MPL-2.0
// The steps by which a live cluster changes its servers. Each looks first at what is done already.

import { AppError, type Clock } from '#base';
import { until } from '../../poll.ts';
import type { Finding, NewFacts, Reach } from './checks.ts';
import type { OldFacts, OldNode } from './inventory.ts';
import type { Journal } from './journal.ts';
import type { Json } from './nomad-api.ts';

/** The old cluster, as the steps need it. */
export interface OldDoor {
  readonly facts: OldFacts;
  /** Whether changes are taken and evaluations worked on. */
  schedule(config: Json): Promise<void>;
  bundle(): Promise<readonly Uint8Array[]>;
  servers(node: OldNode): Promise<readonly string[]>;
  setServers(node: OldNode, servers: readonly string[]): Promise<void>;
}

/** The servers that take over. */
export interface NewDoor {
  readonly facts: NewFacts;
  import(
    lines: readonly Uint8Array[],
    options: { readonly trial: boolean },
  ): Promise<{
    readonly counts: Readonly<Record<string, number>>;
    readonly remarks: readonly string[];
  }>;
  save(path: string): Promise<void>;
  restore(path: string): Promise<void>;
  knows(node: OldNode): Promise<boolean>;
  /** Resolves when the agent of the node answers through these servers. */
  reach(node: OldNode): Promise<void>;
  running(): Promise<ReadonlySet<string>>;
}

export interface MoveDependencies {
  readonly old: OldDoor;
  readonly own: NewDoor;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

export interface MoveOptions {
  readonly findings: readonly Finding[];
  readonly reach: readonly Reach[];
  readonly checkOnly: boolean;
  /** for each client to be heard by the new servers. Milliseconds */
  readonly waitMs: number;
  /** for the state of before */
  readonly snapshotPath: string;
}

const steps = 6;
const signs = { ok: 'ok  ', mind: 'mind', stop: 'STOP' } as const;

export class Move {
  readonly #deps: MoveDependencies;
  readonly #options: MoveOptions;
  #step = 0;

  constructor(options: MoveOptions, dependencies: MoveDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** False: something must be mended first. */
  async run(): Promise<boolean> {
    if (!(await this.#check())) return false;
    if (this.#options.checkOnly) {
      this.#deps.say('\nNothing was changed. Without -check the cluster is taken over.');
      return true;
    }
    await this.#freeze();
    await this.#import();
    await this.#switch();
    await this.#verify();
    this.#rest();
    return true;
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
      `\n${stops} ${stops === 1 ? 'thing has' : 'things have'} to be mended first. ${journal.hasBegun ? `What was begun stays as it is: "serai import nomad -undo" takes it back.` : 'Nothing was changed.'}`,
    );
    return false;
  }

  /** The new servers read everything and say what they think of it. */
  async #trial(): Promise<Finding[]> {
    try {
      const { remarks } = await this.#deps.own.import(await this.#deps.old.bundle(), { trial: true });
      const fine: Finding = { level: 'ok', text: 'the new servers understand all of it' };
      return [fine, ...remarks.map((text): Finding => ({ level: 'mind', text }))];
    } catch (error) {
      return [{ level: 'stop', text: AppError.from(error).message }];
    }
  }

  async #freeze(): Promise<void> {
    this.#title('The old cluster takes no more changes', 'tasks run on; -undo lets it take them again');
    const { old, journal, say } = this.#deps;
    if (journal.progress.scheduler === undefined) await journal.note({ scheduler: old.facts.scheduler });
    await old.schedule({
      ...journal.progress.scheduler,
      RejectJobRegistration: true,
      PauseEvalBroker: true,
    });
    say('  ok   jobs are refused there, and nothing is placed');
  }

  async #import(): Promise<void> {
    this.#title('Everything goes to the new servers', '-undo gives them back the state of before');
    const { old, own, journal, say } = this.#deps;
    const { progress } = journal;
    const [node] = old.facts.nodes;
    // It may have been done when the command was interrupted.
    const isDone = progress.imported === 'begun' && node !== undefined && (await own.knows(node));
    if (progress.imported === 'done' || isDone) {
      if (isDone) await journal.note({ imported: 'done' });
      say('  ok   done already');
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
    const told = Object.entries(counts).map(([kind, count]) => `${count} ${wordOf(kind, count)}`);
    say(`  ok   ${told.join(', ')}`);
  }

  async #switch(): Promise<void> {
    this.#title('Clients turn to the new servers', '-undo turns them back');
    const { old, own, journal, say, clock, signal } = this.#deps;
    const { reach, waitMs } = this.#options;
    const told = reach.filter(({ problem }) => problem === undefined).map(({ node }) => node);
    for (const node of told) {
      if (journal.progress.clients[node.id] === undefined) {
        const before = await old.servers(node);
        await journal.note({ clients: { ...journal.progress.clients, [node.id]: before } });
      }
      await old.setServers(node, own.facts.rpc);
    }
    for (const node of told) {
      const wait = { clock, signal, forMs: waitMs };
      await until(`client ${node.name}`, wait, async () => {
        await own.reach(node);
        return true;
      });
      say(`  ok   ${node.name}`);
    }
    for (const { node, problem } of reach)
      if (problem !== undefined)
        say(
          `  NOW  ${node.name}, by hand: set client { servers = [${quoted(own.facts.rpc)}] } and restart its agent; its tasks run on`,
        );
  }

  async #verify(): Promise<void> {
    this.#title('Every allocation that ran runs', 'as the new servers see it');
    const { old, own, say } = this.#deps;
    const running = await own.running();
    const before = [...old.facts.running.values()].flat();
    const missing = before.filter((id) => !running.has(id));
    say(`  ok   ${before.length - missing.length} of ${before.length}`);
    for (const id of missing) say(`  mind ${id} does not: "serai alloc status ${id.slice(0, 8)}" says why`);
  }

  #rest(): void {
    this.#title('What is left to you', 'as soon as you like');
    const { own, say, journal } = this.#deps;
    const servers = quoted(own.facts.rpc);
    say(
      [
        '  Stop the old servers: nothing needs them any more.',
        `  Write client { servers = [${servers}] } into the files of each client: without it an agent that starts anew looks for the old ones.`,
        '  Replace the clients machine by machine: "serai import client" takes over what runs there.',
        `  Remove ${journal.path} and the snapshot beside it once you will not go back.`,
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
  csiVolume: 'CSI volume',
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
  return word.endsWith('y') ? `${word.slice(0, -1)}ies` : `${word}s`;
}

/** Back to the old servers, as far as it had come. */
export async function undo({
  old,
  own,
  journal,
  say,
}: Omit<MoveDependencies, 'clock' | 'signal'>): Promise<void> {
  const { clients, scheduler, snapshot, imported } = journal.progress;
  if (!journal.hasBegun) {
    say('There is nothing to take back.');
    return;
  }
  const moved = old.facts.nodes.filter(({ id }) => clients[id] !== undefined);
  for (const node of moved) {
    await old.setServers(node, clients[node.id] ?? old.facts.rpc);
    say(`  ok   client ${node.name} turns back to the old servers`);
  }
  if (imported === 'done')
    for (const { id, name } of old.facts.nodes)
      if (clients[id] === undefined)
        say(
          `  NOW  ${name}, if you have pointed it at the new servers: set client { servers = [${quoted(old.facts.rpc)}] } and restart its agent`,
        );
  if (scheduler !== undefined) {
    await old.schedule({
      ...scheduler,
      RejectJobRegistration: false,
      PauseEvalBroker: false,
      ...flagsOf(scheduler),
    });
    say('  ok   the old cluster takes changes again');
  }
  if (snapshot !== undefined && imported !== undefined) {
    await own.restore(snapshot);
    say('  ok   the new servers have the state of before');
  }
  await journal.remove();
  if (moved.length > 0)
    say(
      '\nRestart the agents of these clients: their tasks run on. Until then they run what they have, and take nothing new from the old servers, whose indexes are lower.',
    );
}

/** As they were, where they were set before. */
function flagsOf({ RejectJobRegistration, PauseEvalBroker }: Json): Json {
  return {
    ...(RejectJobRegistration === true ? { RejectJobRegistration } : {}),
    ...(PauseEvalBroker === true ? { PauseEvalBroker } : {}),
  };
}

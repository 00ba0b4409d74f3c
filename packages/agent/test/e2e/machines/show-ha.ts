// SPDX-License-Identifier: MPL-2.0
// `npm run scenario ha`: demonstrates high availability on separate machines, with the commands that a user types. Three
// servers and three clients join with tokens, and a job runs on the clients. The cluster keeps working when the leader
// is killed, a real Serf agent joins the gossip pool, and a snapshot is restored. Finally, the gossip key is rotated
// while a server is down, and that server rejoins.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { endProcessesOf } from '../stage/processes.ts';
import { eventually } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { Machine, Switch, whyNoMachines } from './stage/machine.ts';
import { Newcomer } from './stage/newcomer.ts';
import { taskProcesses } from './stage/truth.ts';

type Say = (line: string) => void;

/** Timeout for changes that must happen automatically, in milliseconds. Allows for a busy machine. */
const soonMs = 120_000;

export const hasSerf = (): boolean => spawnSync('serf', ['version']).status === 0;

class Show {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-show-'));
  readonly #say: Say;
  readonly #machines: Machine[] = [];
  #net: Switch | undefined;
  #toldOfOthers = false;

  constructor(say: Say) {
    this.#say = say;
  }

  async machine(name: string, number: number): Promise<Newcomer> {
    this.#net ??= await Switch.boot();
    const machine = await Machine.boot(name);
    this.#machines.push(machine);
    const address = `10.77.0.${number}`;
    this.#net.connect(machine, address);
    return new Newcomer({ name, address, machine, directory: this.directory });
  }

  title(text: string): void {
    this.#say(`\n== ${text}`);
  }

  note(text: string): void {
    this.#say(`   ${text}`);
  }

  /** Runs a command, and prints the command and its output. */
  async run(on: Newcomer, line: string, { shown = 8 } = {}): Promise<string> {
    this.#say(`   ${on.name}$ serai ${this.#short(line)}`);
    const { code, stdout, stderr } = await on.serai(line.split(' '));
    const text = `${stderr}${stdout}`.trimEnd();
    const lines = text.split('\n').filter((each) => !this.#isOldNews(each));
    for (const each of lines.slice(0, shown)) this.#say(`     ${this.#short(each)}`.trimEnd());
    assert.equal(code, 0, text);
    return stdout;
  }

  #short(text: string): string {
    return text.replaceAll(`${this.directory}/`, '');
  }

  /**
   * Returns true for a repeated notice that the CLI is trying another server. Every command prints it, but the demo
   * shows it once.
   */
  #isOldNews(line: string): boolean {
    if (!line.includes(' is unreachable: trying ')) return false;
    const isOld = this.#toldOfOthers;
    this.#toldOfOthers = true;
    return isOld;
  }

  /** Returns the PIDs of the job's tasks, as seen from outside the machines. */
  tasks(): readonly number[] {
    return taskProcesses(this.directory)
      .map(({ pid }) => pid)
      .sort((a, b) => a - b);
  }

  async close(): Promise<void> {
    for (const machine of this.#machines) await machine.off();
    await this.#net?.machine.off();
    await endProcessesOf(this.directory);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

async function joinAll(show: Show): Promise<readonly [Newcomer, Newcomer, Newcomer]> {
  show.title('Three servers, each on a machine of its own');
  const s1 = await show.machine('s1', 1);
  const s2 = await show.machine('s2', 2);
  const s3 = await show.machine('s3', 3);
  const clients = [await show.machine('c1', 11), await show.machine('c2', 12), await show.machine('c3', 13)];
  await show.run(s1, `up -no-client ${s1.place().join(' ')}`, { shown: 5 });
  const join = async (machine: Newcomer, role: 'server' | 'client'): Promise<void> => {
    const said = await s1.ok(['join-token', 'create', `-role=${role}`]);
    const token = /serai-1-\S+/.exec(said)?.[0] ?? '';
    const flags = role === 'server' ? ['-server', '-no-client'] : [];
    show.note(`s1$ serai join-token create -role=${role}`);
    show.note(`${machine.name}$ serai ${['join', ...flags, `<token>@${s1.address}`].join(' ')}`);
    await machine.ok(['join', ...flags, ...machine.place(), `${token}@${s1.address}`]);
  };
  for (const server of [s2, s3]) await join(server, 'server');
  show.title('Three clients, which run what is asked for');
  for (const client of clients) await join(client, 'client');
  await show.run(s1, 'server members');
  await eventually('all servers are healthy', soonMs, async () => {
    const { stdout } = await s1.serai(['operator', 'autopilot', 'health']);
    return /FailureTolerance = 1/.test(stdout) || undefined;
  });
  await show.run(s1, 'operator autopilot health', { shown: 2 });
  show.note('One of the three may fail now, and nobody has to wait.');
  return [s1, s2, s3];
}

async function runJob(show: Show, s1: Newcomer): Promise<void> {
  show.title('A job on three clients');
  const file = join(show.directory, 'web.nomad.hcl');
  const job = 'constraint {\n distinct_hosts = true\n }';
  writeFileSync(file, jobText('web', { count: 3, job, update: '' }));
  await show.run(s1, `job run -detach ${file}`);
  await eventually('three tasks run', soonMs, () => show.tasks().length === 3 || undefined);
  await show.run(s1, 'node status');
}

/** Starts a real Serf agent. It advertises its own region, so it is a gossip member but no server sends it RPCs. */
async function addSerf(show: Show, s1: Newcomer): Promise<void> {
  show.title('A real Serf agent among the members');
  const { machine, address } = await show.machine('serf', 21);
  const key = /^(\S{44}) /m.exec(await s1.ok(['operator', 'gossip', 'keyring', 'list']))?.[1] ?? '';
  const tags = { role: 'nomad', region: 'watch', dc: 'dc1', port: '4647', build: '1.6.5' };
  const [command = '', ...words] = machine.enter();
  const options = [
    '-node=serf.watch',
    `-bind=${address}:4648`,
    `-encrypt=${key}`,
    `-join=${s1.address}:4648`,
  ];
  const tagged = Object.entries(tags).map(([name, value]) => `-tag=${name}=${value}`);
  spawn(command, [...words, 'serf', 'agent', ...options, ...tagged], { stdio: 'ignore' });
  show.note('Servers find each other by gossip, in the format of Serf. Whoever has the key can listen.');
  show.note('serf$ serf agent -encrypt=<key> -join=10.77.0.1:4648 …');
  await eventually(
    'Serf is a member',
    soonMs,
    async () => /^serf\.watch .* alive /m.test(await s1.ok(['server', 'members'])) || undefined,
  );
  await show.run(s1, 'server members');
}

async function killLeader(show: Show, s1: Newcomer): Promise<void> {
  show.title('The leader is killed');
  const before = show.tasks();
  s1.killAgent();
  const sinceMs = performance.now();
  show.note('s1$ kill -9 <agent>');
  await show.run(s1, 'job status');
  await show.run(s1, 'namespace apply -description=written-without-s1 proof');
  show.note(`read and written ${((performance.now() - sinceMs) / 1000).toFixed(1)} s after the kill`);
  assert.deepEqual(show.tasks(), before);
  show.note(`the tasks are the same processes as before: ${before.join(', ')}`);
}

async function restore(show: Show, s1: Newcomer): Promise<void> {
  show.title('A snapshot, a mistake, and the state as it was');
  const file = join(show.directory, 'backup.snap');
  const before = show.tasks();
  await show.run(s1, `operator snapshot save ${file}`);
  await show.run(s1, 'namespace delete proof');
  await show.run(s1, `operator snapshot restore ${file}`);
  assert.match(await show.run(s1, 'namespace list'), /written-without-s1/);
  assert.deepEqual(show.tasks(), before);
}

async function rotateKeys(show: Show, s1: Newcomer): Promise<void> {
  show.title('The gossip key changes while s1 is away, and s1 finds its way back');
  await eventually(
    'the others know that it is gone',
    soonMs,
    async () => /^s1\.global .* failed /m.test(await s1.ok(['server', 'members'])) || undefined,
  );
  await show.run(s1, 'operator gossip keyring rotate');
  await show.run(s1, `up -data-dir=${s1.data}`, { shown: 1 });
  await eventually(
    'it is back',
    soonMs,
    async () =>
      /4 of 4 +4 of 4/.test((await s1.serai(['operator', 'gossip', 'keyring', 'list'])).stdout) || undefined,
  );
  await show.run(s1, 'operator gossip keyring list');
  await eventually('all servers are healthy', soonMs, async () => {
    const { stdout } = await s1.serai(['operator', 'autopilot', 'health']);
    return /FailureTolerance = 1/.test(stdout) || undefined;
  });
  await show.run(s1, 'server members');
}

const intro = [
  'Six machines are made of network namespaces, and removed at the end. What follows are the commands that a user types on',
  'them ("s1$" is the prompt of machine s1) with the beginning of their answers. It takes a minute or two.',
];

/** Runs the demo. Rejects if any step doesn't behave as described. */
export async function showHa(say: Say): Promise<void> {
  const show = new Show(say);
  try {
    for (const line of intro) say(line);
    const [s1] = await joinAll(show);
    await runJob(show, s1);
    const tasks = show.tasks();
    await addSerf(show, s1);
    await killLeader(show, s1);
    await restore(show, s1);
    await rotateKeys(show, s1);
    assert.deepEqual(show.tasks(), tasks, 'no task was touched');
    show.title('All of that happened, and no task was touched');
    show.note('How to do the same on machines of your own: docs/guides/high-availability.md');
  } finally {
    await show.close();
  }
}

if (import.meta.main) {
  const reason = whyNoMachines() ?? (hasSerf() ? undefined : 'needs the program serf (Debian: serf)');
  if (reason === undefined) await showHa((line) => console.log(line));
  else {
    console.error(`this scenario ${reason}`);
    process.exitCode = 1;
  }
}

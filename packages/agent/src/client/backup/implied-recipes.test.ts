// SPDX-License-Identifier: MPL-2.0
// What proves the recipe of an image, with stand-ins for a database and for its copy in a rehearsal.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { backupFaultOf, recipeScript, VolumeStore } from '#backup';
import { nullLogger, systemClock } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { describeDatabase } from './database.ts';
import { Rehearsals } from './rehearsals.ts';
import { impliedRecipe } from './volume-tasks.ts';

const linux = { skip: process.platform !== 'linux' };
const volume = { Kind: 'docker', Name: 'db', Repository: 'volumes/db', Password: 'password' };
const scripts = ['dump', 'restore', 'facts', 'settings'] as const;

/** A database whose dump holds its accounts, one in each line. */
class Database {
  settings: string[];
  facts = 'role postgres|1|\n';
  env: Record<string, string> = { POSTGRES_PASSWORD: 'word' };
  /** The options of the last restore. */
  options: readonly string[] = [];
  afterDump = (): void => {};

  constructor(...settings: string[]) {
    this.settings = settings;
  }

  dump(): string {
    return `-- Dump\n${this.settings.filter((line) => line.startsWith('account')).join('\n')}\n`;
  }

  readonly exec = async ({ command }: { readonly command: readonly string[] }) => {
    const script = scripts.find((each) => recipeScript({ Recipe: 'postgres' }, each)?.[2] === command[2]);
    const answers = { dump: this.dump(), restore: '', facts: this.facts, settings: this.settings.join('\n') };
    if (script === 'dump') this.afterDump();
    if (script === 'restore') this.options = command.slice(4);
    const stdin = new PassThrough().on('data', (dump) => {
      this.settings = [...new Set([...this.settings, ...(String(dump).match(/^account .*/gm) ?? [])])];
    });
    const ended = new Promise((resolve) => stdin.on('end', () => resolve({ exitCode: 0 })));
    const stdout = Readable.from([Buffer.from(script ? answers[script] : '')]);
    return { stdin, stdout, stderr: new PassThrough(), wait: () => ended, kill: () => {} };
  };
}

function taskOf(source: Database, copy = new Database()) {
  const Tasks = [mockTask({ Name: 'db', Driver: 'docker', Config: { mount: [{ source: 'db' }] } })];
  const alloc = {
    Name: 'db[0]',
    TaskGroup: 'db',
    Job: mockJob({ TaskGroups: [mockTaskGroup({ Name: 'db', Tasks })] }),
  };
  const task = {
    name: 'db',
    isRunning: true,
    env: source.env,
    exec: source.exec,
    inspectImage: async () => ({ id: 'image' }),
    saveOutput: async (_name: string, output: string) => output.trim(),
    startScratch: async () => ({ exec: copy.exec, status: async () => ({ isRunning: true }) }),
  };
  return { task, runner: { alloc }, ...impliedRecipe('postgres') };
}

/** Rehearses a stored dump, or without one tries the recipe. Returns the fault and message of a failure, or ''. */
async function rehearse(t: TestContext, source: Database, copy: Database, stored = ''): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), 'serai-rehearsal-'));
  t.after(() => rmSync(root, { recursive: true }));
  const deps = { clock: systemClock, log: nullLogger };
  const readDump = (_repository: unknown, _id: string, how: { onOutput: (chunk: Buffer) => Promise<void> }) =>
    how.onOutput(Buffer.from(stored));
  const parts = {
    ...deps,
    store: new VolumeStore(root, deps),
    drivers: { get: () => ({}) },
    restic: { readDump },
  };
  const order = { Mode: 'dump', Backup: stored && '0000aaaa' };
  const session = { order, volume, signal: t.signal, step: () => () => {}, send: async () => {} };
  return await new Rehearsals(join(root, 'marker'), parts as never)
    .run(session as never, { path: root, tasks: () => [taskOf(source, copy)] } as never)
    .then(
      () => '',
      (error: unknown) => `${backupFaultOf(error)}: ${String(error)}`,
    );
}

test('a proof ends with a setting, but not with a new account or password', async (t) => {
  const basisOf = async (change: Partial<Database>) => {
    const source = Object.assign(new Database('setting a'), change);
    const search = { volume, clock: systemClock, signal: t.signal, isDump: true };
    return (await describeDatabase(taskOf(source) as never, search as never)).Basis;
  };
  const proven = await basisOf({});
  assert.equal(
    await basisOf({ settings: ['setting a', 'account b', 'database c', 'extension c.d'] }),
    proven,
  );
  assert.equal(await basisOf({ env: { POSTGRES_PASSWORD: 'rotated', NOMAD_ALLOC_ID: 'next' } }), proven);
  assert.notEqual(await basisOf({ settings: ['setting b'] }), proven);
});

test('a proof ends when a variable is added or removed', async (t) => {
  const search = { volume, clock: systemClock, signal: t.signal, isDump: true };
  const bases = new Set<string | undefined>();
  for (const env of [
    {},
    { POSTGRES_PASSWORD: 'word' },
    { POSTGRES_HOST_AUTH_METHOD: 'md5' },
    { POSTGRES_HOST_AUTH_METHOD: 'trust' },
  ])
    bases.add(
      (await describeDatabase(taskOf(Object.assign(new Database(), { env })) as never, search as never))
        .Basis,
    );
  assert.equal(bases.size, 4);
});

test('a trial passes although accounts come and go, and fails if a setting differs', linux, async (t) => {
  const source = new Database('account old');
  source.afterDump = () => {
    source.settings = ['account new'];
  };
  assert.equal(await rehearse(t, source, new Database()), '');
  assert.match(
    await rehearse(t, new Database('setting a'), new Database('setting b')),
    /^not-restorable.*setting a\nonly restored: setting b/,
  );
});

test('each rehearsal finds a dropped account that an init script brings back', linux, async (t) => {
  const source = new Database(...Array.from({ length: 20 }, (_, at) => `account ${at}`));
  const stored = source.dump();
  source.settings = ['setting new'];
  assert.equal(await rehearse(t, source, new Database(), stored), '');
  assert.match(
    await rehearse(t, source, new Database('account demo'), stored),
    /^not-restorable.*only restored: account demo$/,
  );
});

test('a trial needs facts', linux, async (t) => {
  const source = Object.assign(new Database(), { facts: '' });
  assert.match(await rehearse(t, source, new Database()), /^not-restorable.*facts/);
});

test('the copy loads the dump as a restore does', linux, async (t) => {
  const copy = new Database();
  assert.equal(await rehearse(t, new Database(), copy), '');
  assert.deepEqual(copy.options, ['exact']);
});

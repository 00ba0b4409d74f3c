// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { backupError, backupFaultOf, VolumeStore } from '#backup';
import { AppError, nullLogger, systemClock } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { Rehearsals } from './rehearsals.ts';

/** Rehearses a dump in a copy that runs no command, and then has this status. */
async function failure(
  t: TestContext,
  status: object,
  { hasLessMemory = false, Bytes = 1, download = () => {} } = {},
) {
  const root = mkdtempSync(join(tmpdir(), 'serai-rehearsal-'));
  t.after(() => rmSync(root, { recursive: true }));
  const deps = { clock: systemClock, log: nullLogger };
  const readDump = t.mock.fn(
    async (_repository: unknown, _id: string, how: { onOutput: (chunk: Buffer) => Promise<void> }) => {
      download();
      await how.onOutput(Buffer.from('rows'));
    },
  );
  const parts = {
    ...deps,
    store: new VolumeStore(root, deps),
    drivers: { get: () => ({}) },
    restic: { readDump },
  };

  const events: unknown[] = [];
  const saved: string[] = [];
  const task = {
    name: 'db',
    isRunning: true,
    redact: String,
    saveOutput: async (name: string, output: string) => {
      saved.push(output);
      return `see ${name}.txt`;
    },
    addEvent: (event: unknown) => events.push(event),
    startScratch: async () => ({
      hasLessMemory,
      exec: () => Promise.reject(new AppError('unavailable', 'no connection to Docker')),
      status: async () => ({ output: 'a private row', ...status }),
    }),
  };
  const group = mockTaskGroup({
    Tasks: [mockTask({ Name: 'db', Driver: 'docker', Config: { mount: [{ source: 'db' }] } })],
  });
  const alloc = { Name: 'db[0]', TaskGroup: group.Name, Job: mockJob({ TaskGroups: [group] }) };
  const tasks = () => [{ task, block: { Mode: 'dump' }, runner: { id: '0000aaaa', alloc } }];
  const session = {
    order: { Mode: 'dump', Bytes },
    volume: { Repository: 'volumes/db', Password: 'password' },
    signal: t.signal,
    step: () => () => {},
    send: async () => {},
  };

  const error = await new Rehearsals(join(root, 'marker'), parts as never)
    .run(session as never, { path: root, tasks } as never)
    .catch((thrown: unknown) => thrown);
  return {
    fault: backupFaultOf(error),
    message: String(error),
    events,
    saved,
    downloads: readDump.mock.callCount(),
  };
}

const linux = { skip: process.platform !== 'linux' };

test('the output of a failed copy stays out of errors and events', linux, async (t) => {
  const { fault, message, events, saved } = await failure(t, { exitCode: 7 });
  assert.equal(fault, 'not-restorable', message);
  assert.doesNotMatch(message + JSON.stringify(events), /private/);
  assert.match(message, /code 7.*see rehearsal.txt/);
  assert.deepEqual(saved, ['a private row']);
});

test("Docker's faults and a lowered memory limit say nothing about the backup", linux, async (t) => {
  assert.equal((await failure(t, { isOutOfMemory: true })).fault, 'not-restorable');
  assert.equal((await failure(t, { isOutOfMemory: true }, { hasLessMemory: true })).fault, 'not-rehearsed');
  assert.equal((await failure(t, { isRunning: true })).fault, 'not-rehearsed');
  assert.equal((await failure(t, { exitCode: 143 })).fault, 'not-rehearsed');
});

test('a backup that cannot fit is not downloaded', linux, async (t) => {
  const { fault, downloads } = await failure(t, {}, { Bytes: 2 ** 50 });
  assert.deepEqual([fault, downloads], ['not-rehearsed', 0]);
});

test('a target that denies access says nothing about the backup', linux, async (t) => {
  const download = (): void => assert.fail(backupError('target-denied', 'the backup target denied access'));
  assert.equal((await failure(t, {}, { download })).fault, 'target-denied');
});

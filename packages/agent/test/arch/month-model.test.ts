// SPDX-License-Identifier: MPL-2.0
// The judgments of `npm run scenario month`, on histories whose faults are known.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AttentionItem, make } from '@serai/api';
import { seededRandom } from '#base';
import { generate } from '../e2e/machines/month/apps/generate.ts';
import { type Change, type Effect, noApp, possibleAfter } from '../e2e/machines/month/apps/model.ts';
import { longOutages, wasAlerted } from '../e2e/machines/month/apps/outages.ts';
import { wrongRows } from '../e2e/machines/month/apps/rows.ts';
import { isAction, kinds, parsePart, parseStep } from '../e2e/machines/month/apps/steps.ts';
import { wrongExit } from '../e2e/machines/month/apps/verdicts.ts';

const at = (from: number, effect: Effect, isCertain = true): Change => ({
  effect,
  span: { from, to: from + 4 },
  isCertain,
});
const release = (code: number, key = 'a'): Effect => ({
  kind: 'release',
  version: { code, key, keystore: '' },
});
const versions = (...changes: Change[]): string[] =>
  possibleAfter([noApp], changes)
    .map(({ releases }) => `${releases.at(-1)?.code}${releases.at(-1)?.key}`)
    .sort();

test('a seed decides the steps, and a few seeds cover every kind', () => {
  const months = Array.from({ length: 20 }, (_, seed) => generate(seededRandom(seed), 60));
  assert.deepEqual(generate(seededRandom(3), 60), months[3]);
  for (const steps of months) assert.ok(steps.flatMap(parseStep).filter(isAction).length >= 60);
  const seen = months
    .flat()
    .flatMap(parseStep)
    .map(({ kind }) => kind);
  assert.deepEqual(new Set(seen), new Set(Object.keys(kinds)));
  for (const part of ['release', 'red.gc', 'red.toString', 'red.up+x']) assert.throws(() => parsePart(part));
});

test('only concurrent or interrupted commands leave a choice', () => {
  assert.deepEqual(versions(at(0, release(1)), at(10, release(2))), ['2a']);
  assert.deepEqual(versions(at(0, release(1)), at(2, release(2))), ['1a', '2a']);
  assert.deepEqual(versions(at(0, release(1)), at(10, release(2), false)), ['1a', '2a']);
  assert.deepEqual(versions(at(0, release(1)), at(10, { kind: 'rollback' })), []);
});

test('a secret that was set in the cluster stays until the files change it', () => {
  const history = [at(0, release(1)), at(10, release(2)), at(20, { kind: 'secret', key: 'x' })];
  assert.deepEqual(versions(...history, at(30, release(3))), ['3x']);
  assert.deepEqual(versions(...history, at(30, { kind: 'rollback' })), ['1x']);
  assert.deepEqual(versions(...history, at(30, release(3, 'b'))), ['3b']);
});

test('a restore gives up exactly the rows since its backup, and a purge all earlier ones', () => {
  const writes = [5, 12, 17, 22, 27].map((row) => ({ row, from: row, to: row + 1 }));
  const judge = (changes: Change[], stored: number[]): number[][] => {
    const [app = assert.fail()] = possibleAfter([noApp], changes);
    const { lost, kept } = wrongRows(writes, new Set(stored), app.gaps);
    return [lost, kept].map((rows) => rows.map(({ row }) => row));
  };
  const restored = [at(10, { kind: 'backup', id: 'b' }), at(20, { kind: 'restore', id: 'b' })];
  assert.deepEqual(judge([], [5, 12, 22, 27]), [[17], []]);
  assert.deepEqual(judge(restored, [5, 27]), [[], []]);
  assert.deepEqual(judge(restored, [5, 12, 17, 22, 27]), [[], [17]]);
  assert.deepEqual(judge(restored, []), [[5, 27], []]);
  assert.deepEqual(judge([at(20, { kind: 'purge' })], [5]), [[27], [5]]);
});

test('an outage needs an alert for its own team that fires in time', () => {
  const down = [10, 50, 70, 100, 140];
  const visits = [0, 10, 50, 60, 70, 100, 140, 150].map((s) => ({
    from: s * 1_000,
    to: s * 1_000,
    isDown: down.includes(s),
  }));
  const outage = { from: 70_000, to: 140_000 };
  assert.deepEqual(longOutages(visits), [outage]);
  const item = make(AttentionItem, { Kind: 'route-down', Severity: 'high', Namespace: 'red' });
  const sent = (s: number, Status = 'firing') => ({
    timestamp: new Date(s * 1_000).toISOString(),
    data: { Alerts: [{ ...item, Status }] },
  });
  assert.equal(wasAlerted('red', outage, [sent(120)]), true);
  assert.equal(wasAlerted('red', outage, [sent(20)]), true);
  assert.equal(wasAlerted('blue', outage, [sent(120)]), false);
  assert.equal(wasAlerted('red', outage, [sent(200)]), false);
  assert.equal(wasAlerted('red', outage, [sent(20), sent(65, 'resolved')]), false);
});

test('a fault excuses only the errors that it causes', () => {
  const isExcused = (fault: string, output: string, code = 1) => {
    const span = { from: 0, to: 1 };
    const command = { ...span, part: parsePart('red.backup'), exit: { ...span, code, output } };
    const step = [command, { ...span, part: parsePart(fault), exit: undefined, upsets: () => true }];
    return wrongExit(command, step, []) === undefined;
  };
  assert.equal(isExcused('power=m3', '==> The backup failed:\n  node m3 is down'), true);
  assert.equal(isExcused('power=m3', 'node m3 is down\n==> The backup failed: Permission denied'), false);
  assert.equal(isExcused('target=full', 'the backup target is full'), true);
  assert.equal(isExcused('target=full', 'No cluster leader'), false);
  assert.equal(isExcused('red.kill-cli=KILL', '', 137), true);
  assert.equal(isExcused('red.kill-cli=KILL', 'node m3 is down'), false);
});

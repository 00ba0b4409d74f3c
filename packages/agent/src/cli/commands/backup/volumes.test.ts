// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeTerminal, FakeTransport, VirtualClock } from '#testing';
import { dispatch } from '../../run.ts';

const source = { ID: 'v', Kind: 'docker', Namespace: 'default', Name: 'db', NodeID: 'm1', NodeName: 'm1' };

/** Runs a command on `db`. Returns its exit code, its warnings and its last request. */
async function run(sources: readonly object[], ...words: readonly string[]) {
  const Sources = sources.map((each) => ({ ...source, Backups: [{ ID: 'b' }], ...each }));
  const ui = new FakeTerminal();
  const transport = new FakeTransport().on('GET /v1/backups', {
    body: { Sources, Configured: true, Settings: { KeepLast: 24 } },
  });
  for (const path of ['restore', 'clone'])
    transport.on(`PUT /v1/backup/${path}`, { body: { Kind: 'restore' } });
  const code = await dispatch(words.includes('setup') ? words : [...words, 'db'], {
    ui,
    env: {},
    cwd: '/',
    clock: new VirtualClock(),
    signal: new AbortController().signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
    transport: transport.send,
  });
  return { code, warnings: ui.err, path: transport.requests.at(-1)?.path.split('?')[0] };
}

const restore = (sources: readonly object[], ...flags: readonly string[]) =>
  run(sources, 'volume', 'restore', '-detach', ...flags);

test('a restore warns that the tasks of a node that is cut off may still serve', async () => {
  assert.match((await restore([{ CutOff: true }])).warnings, /m1, whose tasks may still serve/);
  assert.doesNotMatch((await restore([{}])).warnings, /still serve/);
});

test('-as never reaches the route that replaces data, even if it is empty', async () => {
  assert.deepEqual(await restore([{}], '-as='), { code: 0, warnings: '', path: '/v1/backup/clone' });
});

test('a restore does not take the empty successor of a lost volume for that volume', async () => {
  assert.match((await restore([{}, { ID: 'lost', NodeName: '' }])).warnings, /2 volumes match/);
});

test('commands that read backups by name point to those of a deleted volume with that name', async () => {
  const Backups = [{ ID: 'old', Bytes: 2 ** 20, Time: '2026-01-02T03:04:05Z' }];
  const deleted = { ID: '7b217dd0-1', NodeID: '', NodeName: '', Backups };
  const note =
    /deleted volume db has 1 backup, the last of 2026-01-0.* with 1.0 MiB: .*backup list 7b217dd0"/;
  for (const own of [{}, { Backups: [] }]) {
    assert.match((await restore([own, deleted])).warnings, note);
    assert.match((await run([own, deleted], 'backup', 'list')).warnings, note);
  }
  for (const other of [{ Namespace: 'dev' }, { Backups: [] }])
    assert.doesNotMatch((await restore([{}, { ...deleted, ...other }])).warnings, /deleted volume/);
  assert.doesNotMatch((await restore([deleted])).warnings, /deleted volume/);

  const both = await restore([{ ...deleted, ID: 'new', Backups: [] }, deleted]);
  assert.match(both.warnings, /new .* has no backup\n +7b217dd0-1 .* has 1 backup, the last of/);
});

test('a restore needs -backup if the newest one may be of an emptied volume', async () => {
  const shrunk = [{ Backups: [{ ID: 'b' }, { ID: 'a' }], BeforeShrink: 'a' }];
  const purged = [{}, { ID: 'old', NodeID: '', NodeName: '' }];
  assert.match((await restore(shrunk)).warnings, /shrank.*-backup=a\nNothing was changed.*-backup=b/);
  for (const sources of [shrunk, purged]) {
    const { code, path } = await restore(sources, '-yes');
    assert.deepEqual([code, path], [1, '/v1/backups']);
    assert.equal((await restore(sources, '-backup=b')).path, '/v1/backup/restore');
  }
});

test('a dismissal with two shrinks only asks to choose', async () => {
  const { warnings, path } = await run(
    [{ BeforeShrink: 'b', BeforeEarlierShrinks: ['a'] }],
    'backup',
    'dismiss',
  );
  assert.match(warnings, /^.*Nothing was dismissed.*\n.*-item=b.*\n.*-item=a/);
  assert.equal(path, '/v1/backups');
});

test('only -delete takes an ordinary kept copy, and announces the loss', async () => {
  const dismiss = (...flags: string[]) =>
    run([{ Copies: [{ ID: 'c0', NodeName: 'm1' }] }], 'backup', 'dismiss', ...flags);
  for (const flags of [['-item=c'], ['-item=all'], ['-delete'], ['-delete', '-item=d']])
    assert.equal((await dismiss(...flags)).path, '/v1/backups');
  const { path, warnings } = await dismiss('-delete', '-item=c');
  assert.deepEqual([path, /on node m1 is deleted now/.test(warnings)], ['/v1/backup/dismiss', true]);
});

test('a shorter retention is announced as a loss', async () => {
  assert.match((await run([], 'backup', 'setup', '-keep-last=1')).warnings, /lowers -keep-last from 24/);
  assert.doesNotMatch((await run([], 'backup', 'setup', '-keep-last=48')).warnings, /lowers/);
});

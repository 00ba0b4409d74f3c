// SPDX-License-Identifier: MPL-2.0
// The orders of a move between two nodes, with real tar.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type BackupFrame, make, TaskBackup } from '@serai/api';
import { systemClock } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { onVolume, runCommand } from '../../../src/backup/command.ts';
import { mapFile, settle, skip, testNode } from './node.ts';

const stage = { Action: 'stage', MustBeNew: true };
const commit = { Action: 'commit', MustBeNew: true, CopyID: '0000bbbb' };
const listing = "find . -printf '%p %y %m %U:%G %n %T@ %l\\n' -type f -exec cksum {} + | sort";

test('after a copy ahead, only the changes are sent, and the volumes are equal', { skip }, async (t) => {
  const from = testNode(t);
  const to = testNode(t);
  from.sh(String.raw`head -c 5M /dev/urandom >'large  file '; truncate -s 64M sparse; mkdir -p a b c/d gone/deep dir empty
    for f in a/x b/x c/d/x gone/deep/x dir/x file owned edited single -T 'back\n' "$(printf 'odd\n\377')"; do echo "$f" >"./$f"; done
    touch -r a/x b/x; ln c/d/x linked; ln -s /etc link; ln -s ../file a/up; ln -s /etc kept; mkfifo fifo`);
  const write = mapFile(t, join(from.path, 'mapped'));
  await write('a');
  await settle();
  const ahead = await from.run({ Action: 'copy', Pass: 'ahead' });
  // Before the destination syncs, since it shares the file system.
  await write('b');
  assert.deepEqual([ahead.error, (await to.run(stage, ahead.relayed)).outcome], ['', 'ahead']);
  assert.match((await to.run(commit)).error, /no complete stage/);
  from.sh(`mv a t; mv b a; mv t b; mv c renamed; rm -r gone dir file link; echo >dir; mkdir file link; echo >link/x
    chown 12:34 owned . empty; chmod 4750 owned; ln single second; echo end >>sparse
    touch -r edited time; echo EDITED >edited; touch -r time edited`);
  await to.restart();
  const { relayed, error } = await from.run({ Action: 'copy', Pass: 'changes' });
  assert.equal(error, '');
  assert.ok(relayed.reduce((sum, { Payload }) => sum + (Payload?.length ?? 0), 0) < 1e6);
  assert.equal((await testNode(t).run(stage, relayed)).outcome, 'stage-stale');
  assert.match((await to.run(stage, relayed.slice(0, -1))).error, /canceled/);
  assert.equal((await to.run({ Action: 'status' })).outcome, 'partial');
  assert.equal((await to.run(stage, relayed)).outcome, 'staged');
  assert.equal((await to.run(commit)).outcome, 'committed');
  assert.equal(to.sh(listing), from.sh(listing));
  assert.ok(statSync(join(to.path, 'sparse')).blocks < 1000);
});

test('files may come, go and change their kind while they are copied ahead', { skip }, async (t) => {
  const from = testNode(t);
  const to = testNode(t);
  from.sh('touch running; mkdir calm; seq 50 | split -l 1 - calm/');
  const churn = `while [ -e running ]; do
    mkdir d; seq 200 | split -l 1 - d/; ln d/aa linked; head -c 2M /dev/urandom >log; truncate -s 9M log
    mv d e; ln -s e d; : >log; rm -r d e linked; echo >d; rm d; echo more >>calm/aa
  done; mkdir d; echo last >d/aa`;
  const exited = once(spawn('sh', ['-c', churn], { cwd: from.path, stdio: 'ignore' }), 'exit');
  for (let round = 0; round < 5; round++) {
    const { relayed, error } = await from.run({ Action: 'copy', Pass: 'ahead' });
    assert.equal(error, '');
    assert.match((await to.run(stage, relayed)).outcome ?? '', /^(ahead|stage-stale)$/);
  }
  from.sh('rm running');
  await exited;
  await to.run(stage, (await from.run({ Action: 'copy', Pass: 'changes' })).relayed);
  await to.run(commit);
  assert.equal(to.sh(listing), from.sh(listing));
});

test('a commit can be queried and repeated, and abandoning it removes the volume that it created', {
  skip,
}, async (t) => {
  const from = testNode(t);
  const to = testNode(t);
  from.sh('true');
  assert.equal(
    (await to.run(stage, (await from.run({ Action: 'copy', Pass: 'ahead' })).relayed)).outcome,
    'ahead',
  );
  from.sh('echo old >rows');
  await from.restart();
  await to.run(stage, (await from.run({ Action: 'copy', Pass: 'changes' })).relayed);
  const [first, status] = await Promise.all([to.run(commit), to.run({ Action: 'status' })]);
  assert.equal(status.outcome, 'committed');
  to.sh('echo new >>rows');
  await to.restart();
  assert.equal((await to.run({ Action: 'unstage' })).outcome, 'committed');
  assert.deepEqual([(await to.run(commit)).result, to.sh('cat rows')], [first.result, 'old\nnew\n']);
  const { result } = await to.run({ ...commit, Action: 'abandon' });
  assert.deepEqual(
    [result?.Stage, existsSync(to.path), existsSync(`${result?.KeptPath}/rows`)],
    ['', false, true],
  );
});

test("another's volume is noticed before anything is copied, and is never removed", { skip }, async (t) => {
  const node = testNode(t);
  await node.run({ ...stage, Backup: 'empty' });
  node.sh('echo theirs >rows');
  for (const order of [commit, stage]) assert.equal((await node.run(order)).outcome, 'volume-exists');
  assert.equal((await node.run({ ...commit, Action: 'abandon' })).outcome, '');
  assert.match((await node.run({ ...commit, MustBeNew: false })).error, /no complete stage/);
  assert.match((await node.run({ Action: 'unstage', StageID: '../../db' })).error, /invalid ID/);
  assert.equal(node.sh('cat rows'), 'theirs\n');
});

test("a silent leader's transfer holds up neither other stages nor its successor", { skip }, async (t) => {
  const node = testNode(t);
  const waiting = Promise.withResolvers<void>();
  async function* silent(): AsyncGenerator<BackupFrame> {
    waiting.resolve();
    yield await new Promise<BackupFrame>(() => {});
  }
  const former = node.run(stage, silent());
  await waiting.promise;
  for (const StageID of ['0000cccc', '0000aaaa'])
    assert.equal((await node.run({ ...stage, StageID, Backup: 'empty' })).outcome, 'staged');
  assert.match((await former).error, /took over/);
});

test('a volume that someone creates after an interrupted commit is neither replaced nor removed', {
  skip,
}, async (t) => {
  const node = testNode(t);
  await node.run({ ...stage, Backup: 'empty' });
  const record = join(node.path, '../staging/stage-0000aaaa/stage.json');
  writeFileSync(record, JSON.stringify({ ...JSON.parse(readFileSync(record, 'utf8')), createsVolume: true }));
  node.sh('echo theirs >rows');
  assert.equal((await node.run(commit)).outcome, 'volume-exists');
  await node.run({ ...commit, Action: 'abandon' });
  assert.equal(node.sh('cat rows'), 'theirs\n');
});

test("a canceled script's commands end with it", { skip }, async (t) => {
  const node = testNode(t);
  node.sh('touch lock');
  const canceled = new AbortController();
  const run = { path: node.path, cwd: node.root, signal: canceled.signal, clock: systemClock };
  const command = onVolume(run, 'write', ['sh', '-c', "flock data/lock sh -c 'echo held; sleep 30'; :"]);
  await assert.rejects(
    runCommand({ ...command, isScript: true, onLine: () => canceled.abort() }, systemClock),
  );
  assert.equal(node.sh('flock -w 10 lock echo free'), 'free\n');
});

test('a kept copy is renamed back, and outlasts a stage that is given up', { skip }, async (t) => {
  const node = testNode(t);
  const before = node.sh('echo old >rows; ls -i');
  const back = { Action: 'stage-kept', StageID: '0000cccc', Backup: 'kept', CopyID: commit.CopyID };
  assert.match((await node.run(back)).error, /does not have the data/);
  await node.run({ Action: 'stage', Backup: 'empty' });
  await node.run({ ...commit, MustBeNew: false });
  node.sh('touch half');

  assert.equal((await node.run(back)).outcome, 'staged');
  assert.equal((await node.run({ ...back, Action: 'unstage' })).outcome, '');
  assert.equal((await node.run(back)).outcome, 'staged');
  for (let round = 0; round < 2; round++) {
    await node.restart();
    const { result } = await node.run({ Action: 'commit', StageID: back.StageID, CopyID: '0000dddd' });
    assert.deepEqual([result?.Stage, result?.KeptPath, result?.TookCopy], ['committed', '', true]);
  }
  await node.run({ ...back, Action: 'unstage' });
  assert.deepEqual([node.sh('ls -i'), node.sh('ls ../kept')], [before, '']);
});

/** Returns the input of a transfer that has begun, and then never continues. */
function stalledInput(onBegin: () => unknown): AsyncIterable<BackupFrame> {
  const next = async (): Promise<never> => {
    await onBegin();
    return await new Promise<never>(() => {});
  };
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

test('an agent that stops ends its orders only with its connection, as in a crash', { skip }, async (t) => {
  const node = testNode(t);
  const begun = Promise.withResolvers<void>();
  const connection = new AbortController();
  const running = node.run(stage, stalledInput(begun.resolve), connection.signal);
  await begun.promise;
  await node.stop();
  assert.equal(await Promise.race([running, systemClock.sleep(300)]), undefined);

  connection.abort();
  assert.ok((await running).frames.every(({ Reason }) => !Reason));
});

test('a rehearsal waits for the task that a restarted agent has yet to find', { skip }, async (t) => {
  const task = { name: 'db', isRunning: false, state: { State: 'running' } };
  const Tasks = [
    mockTask({
      Name: 'db',
      Driver: 'docker',
      Config: { mount: [{ type: 'volume', source: 'db', target: '/data' }] },
      Backup: make(TaskBackup, { Mode: 'dump' }),
    }),
  ];
  const Job = mockJob({ TaskGroups: [mockTaskGroup({ Name: 'db', Tasks })] });
  const alloc = { Name: 'db[0]', Namespace: '', TaskGroup: 'db', Job };
  t.mock.method(systemClock, 'sleep', async () => void Object.assign(task, { isRunning: true }));
  const node = testNode(t, { runners: () => [{ alloc, tasks: new Map([['db', task]]) } as never] });
  node.sh('true');

  const { error } = await node.run({ Action: 'rehearse', Mode: 'dump', Bytes: 2 ** 50 });
  assert.deepEqual([task.isRunning, /too little free space/.test(error)], [true, true]);
});

test('a transfer is announced if it may not fit, and stopped only before the disk is full', {
  skip,
}, async (t) => {
  const from = testNode(t);
  const to = testNode(t);
  const staging = join(to.root, 'staging');
  to.sh(`echo old >rows; mkdir ${staging}; mount -t tmpfs -o size=10m staging ${staging}`);
  using _mounted = { [Symbol.dispose]: () => void to.sh(`umount -l ${staging}`) };
  const problemOf = async (Bytes: number) =>
    (await to.run({ Action: 'status', Bytes })).result?.Problem ?? '';
  assert.equal(await problemOf(8 * 2 ** 20), '');
  assert.match(await problemOf(9.5 * 2 ** 20), /about 10 MiB.*10 MiB free/);

  const fill = (kib: number) => writeFileSync(join(staging, 'other'), Buffer.alloc(kib * 1024));
  const input = stalledInput(() => fill(10_150));
  const { outcome, error } = await to.run({ Action: 'stage' }, input, AbortSignal.timeout(20_000));
  assert.deepEqual([outcome, to.sh('cat rows')], ['disk-full', 'old\n'], error);

  // A disk that is almost full still takes what fits.
  from.sh('echo new >rows');
  const { relayed } = await from.run({ Action: 'copy', Pass: 'all' });
  const slowly = async function* (): AsyncGenerator<BackupFrame> {
    await systemClock.sleep(300);
    yield* relayed;
  };
  assert.equal((await to.run({ Action: 'stage' }, slowly())).outcome, 'staged');
});

test("files are not staged for a commit that would fill Docker's own disk", { skip }, async (t) => {
  const from = testNode(t);
  const to = testNode(t);
  const docker = join(to.root, 'docker');
  to.sh(`mkdir ${docker}; mount -t tmpfs -o size=4m docker ${docker}; rmdir ${to.path}`);
  using _mounted = { [Symbol.dispose]: () => void to.sh(`umount -l ${docker}`) };
  const outcomeOf = async (size: string) => {
    from.sh(`head -c ${size} /dev/urandom >rows`);
    return (await to.run(stage, (await from.run({ Action: 'copy', Pass: 'all' })).relayed)).outcome;
  };
  assert.deepEqual([await outcomeOf('5M'), await outcomeOf('1M')], ['disk-full', 'staged']);
});

test('nothing is staged for a volume whose present files could not be set aside', { skip }, async (t) => {
  const node = testNode(t);
  const staging = join(node.root, 'staging');
  node.sh(`mkdir ${staging}; mount -t tmpfs -o size=4m staging ${staging}`);
  using _mounted = { [Symbol.dispose]: () => void node.sh(`umount -l ${staging}`) };
  const outcomeOf = async (size: string) => {
    node.sh(`head -c ${size} /dev/urandom >rows`);
    return (await node.run({ Action: 'stage', Backup: 'empty' })).outcome;
  };
  assert.deepEqual([await outcomeOf('5M'), await outcomeOf('1M')], ['disk-full', 'staged']);
});

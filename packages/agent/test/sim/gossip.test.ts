// SPDX-License-Identifier: MPL-2.0
// Hundreds of gossip members on virtual time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GossipPool, type PoolMember } from './gossip-pool.ts';

const members = 120;

function poolOf(count: number, seed: number): GossipPool {
  const pool = new GossipPool({ seed });
  const first = pool.add();
  for (let i = 1; i < count; i++) {
    pool.join(pool.add(), first);
    pool.run(5);
  }
  pool.runUntil('all know all', () => knowAll(pool, pool.up()));
  return pool;
}

function knowAll(pool: GossipPool, among: readonly PoolMember[]): boolean {
  return among.every((member) => among.every(({ name }) => pool.view(member, name) === 'alive'));
}

const allSee = (pool: GossipPool, name: string, status: string): boolean =>
  pool.up().every((member) => member.name === name || pool.view(member, name) === status);

test('120 members discover each other and detect failures and departures without false positives', () => {
  const pool = poolOf(members, 1);
  const [, failing, leaving] = pool.members;
  assert.ok(failing && leaving);
  failing.up = false;
  const failureMs = pool.runUntil('all see the failure', () => allSee(pool, failing.name, 'failed'));
  assert.ok(failureMs < 60_000, `took ${failureMs} ms`);
  pool.act(leaving, (serf) => serf.announceLeave(() => {}));
  pool.run(3000);
  pool.act(leaving, (serf) => serf.swim.table.leave(() => {}));
  pool.runUntil('all see who left', () => allSee(pool, leaving.name, 'left'));
  leaving.up = false;
  pool.run(60_000);
  const blamed = new Set(
    pool
      .up()
      .flatMap(({ changes }) =>
        changes.flatMap(({ kind, member }) => (kind === 'failed' ? member.name : [])),
      ),
  );
  assert.deepEqual([...blamed], [failing.name]);
});

test('a failed member rejoins with its new tags', () => {
  const pool = poolOf(20, 2);
  const [first, second] = pool.members;
  assert.ok(first && second);
  second.up = false;
  pool.runUntil('all see the failure', () => allSee(pool, second.name, 'failed'));
  const again = pool.add(second.name, { role: 'nomad', build: '2.0.0' });
  pool.join(again, first);
  pool.runUntil('all see it again', () => allSee(pool, again.name, 'alive'));
  assert.ok(pool.up().every(({ serf }) => serf.member(again.name)?.tags['build'] === '2.0.0'));
  pool.act(again, (serf) => serf.setTags({ role: 'nomad', build: '2.0.1' }));
  pool.runUntil('all see the change', () =>
    pool.up().every(({ serf }) => serf.member(again.name)?.tags['build'] === '2.0.1'),
  );
});

test('two partitions see each other as failed and merge again automatically', () => {
  const pool = poolOf(30, 3);
  const half = (member: PoolMember): boolean => pool.members.indexOf(member) < 15;
  pool.reaches = (from, to) => half(from) === half(to);
  const other = (member: PoolMember): PoolMember[] =>
    pool.members.filter((each) => half(each) !== half(member));
  pool.runUntil('each half is alone', () =>
    pool.members.every((member) => other(member).every(({ name }) => pool.view(member, name) === 'failed')),
  );
  pool.run(120_000);
  pool.reaches = () => true;
  pool.runUntil('all know all again', () => knowAll(pool, pool.members), 3_600_000);
});

test('no member is declared dead with 10% packet loss and UDP blocked between two members', () => {
  const pool = poolOf(30, 4);
  const [a, b] = pool.members;
  assert.ok(a && b);
  pool.loss = 0.1;
  pool.datagrams = (from, to) => !([a, b].includes(from) && [a, b].includes(to));
  pool.run(600_000);
  const failed = pool.members.flatMap(({ changes }) => changes.filter(({ kind }) => kind === 'failed'));
  assert.deepEqual(failed, []);
});

test('members with another role are rejected and are not propagated by others', () => {
  const pool = poolOf(10, 5);
  const [first] = pool.members;
  assert.ok(first);
  const stranger = pool.add('stranger', { role: 'web' });
  pool.join(stranger, first);
  pool.run(60_000);
  for (const member of pool.members) {
    if (member !== stranger) assert.equal(pool.view(member, 'stranger'), undefined);
  }
});

test('clusters that merged before they had names split as soon as they get them', () => {
  const pool = poolOf(8, 8);
  const cluster = (member: PoolMember): string => (pool.members.indexOf(member) < 5 ? 'one' : 'two');
  for (const member of pool.members) {
    pool.act(member, (serf) => serf.setTags({ role: 'nomad', cluster: cluster(member) }));
    pool.run(1000);
  }
  const sees = (member: PoolMember, other: PoolMember): boolean =>
    pool.view(member, other.name) === (cluster(member) === cluster(other) ? 'alive' : 'left');
  const parted = (): boolean => pool.members.every((one) => pool.members.every((two) => sees(one, two)));
  pool.runUntil('each sees its own cluster', parted);
  pool.run(300_000);
  assert.ok(parted());
});

test('a cluster that is renamed server by server stays together', () => {
  const pool = poolOf(5, 9);
  const rename = (member: PoolMember, cluster: string): void => {
    pool.act(member, (serf) => serf.setTags({ role: 'nomad', cluster }));
  };
  for (const member of pool.members) rename(member, 'before');
  pool.run(60_000);
  for (const member of pool.members) {
    rename(member, 'restored');
    // The time between restarts in a rolling restart.
    pool.run(45_000);
  }
  const known = (): boolean =>
    pool.members.every(({ serf }) =>
      pool.members.every(({ name }) => serf.member(name)?.tags['cluster'] === 'restored'),
    );
  pool.runUntil('all know the new name', known);
  const gone = pool.members.flatMap(({ changes }) =>
    changes.filter(({ kind }) => kind === 'leave' || kind === 'failed'),
  );
  assert.deepEqual(gone, []);
});

/** Returns the names of the members that respond to a query. `meanwhile` runs before the query is sent. */
function whoAnswers(pool: GossipPool, asker: PoolMember, meanwhile = (): void => {}): Set<string> {
  const answers = new Set<string>();
  let done = false;
  pool.act(asker, (serf) =>
    serf.query({
      name: '_serf_list-keys',
      payload: Buffer.from([7, 0x80]),
      timeoutMs: 10_000,
      onAnswer: (from) => answers.add(from),
      onDone: () => {
        done = true;
      },
    }),
  );
  meanwhile();
  pool.runUntil('time is up', () => done);
  return answers;
}

test('every member responds to a query, and a live member refutes a leave intent', () => {
  const pool = poolOf(40, 6);
  const [first, second] = pool.members;
  assert.ok(first && second);
  assert.equal(whoAnswers(pool, first).size, 40);
  // Another member announces that the second one is leaving, and the second one refutes it.
  pool.act(first, (serf) => serf.forceLeave(second.name, { prune: false, onBroadcast: () => {} }));
  pool.run(30_000);
  assert.ok(allSee(pool, second.name, 'alive'));
});

test('members respond to a query from a recovered member that joins them again during the query', () => {
  const pool = poolOf(4, 7);
  const [first, second, third] = pool.members;
  assert.ok(first && second && third);
  first.up = false;
  pool.runUntil('all see the failure', () => allSee(pool, first.name, 'failed'));
  const again = pool.add(first.name);
  pool.join(again, second);
  pool.runUntil('all know all', () => knowAll(pool, pool.up()));
  const joinOnceMore = (): void => {
    for (const member of [second, third]) pool.join(again, member);
  };
  assert.equal(whoAnswers(pool, again, joinOnceMore).size, 4);
});

test('a member is followed to a new address without failing, but a clone does not displace it', () => {
  const pool = poolOf(2, 9);
  const [first] = pool.members;
  assert.ok(first);
  const tags = { role: 'nomad', id: 'one' };
  const others = [...pool.members];
  const isAt = (host: string): boolean => others.every(({ serf }) => serf.member('mover')?.address === host);
  pool.join(pool.add('mover', tags, '10.9.0.1'), first);
  pool.run(5_000);
  assert.ok(isAt('10.9.0.1'));

  const moved = pool.add('mover', tags, '10.9.0.2');
  pool.join(moved, first);
  pool.runUntil('all know the new address', () => isAt('10.9.0.2'));
  assert.ok(others.every(({ changes }) => changes.every(({ kind }) => kind !== 'failed')));
  pool.run(5_000);

  const clone = pool.add('mover', tags, '10.9.0.3');
  moved.up = true;
  pool.join(clone, first);
  pool.run(60_000);
  assert.ok(isAt('10.9.0.2'));
});

/** Restarts the third member of a pool at another address. */
function afterMove(seed: number) {
  const pool = poolOf(2, seed);
  const others = [...pool.members];
  const [first] = others;
  assert.ok(first);
  const tags = { role: 'nomad', id: 'one' };
  pool.join(pool.add('mover', tags, '10.9.0.1'), first);
  pool.run(5_000);

  const moved = pool.add('mover', tags, '10.9.0.2');
  for (const other of others) pool.join(moved, other);
  return { pool, moved, listed: () => others.map(({ serf }) => serf.member('mover')?.address) };
}

test('a member that has followed a move does not vouch for the old address', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { pool, moved, listed } = afterMove(seed);
    // As in 0.5.0, the moved member does nothing to correct the others.
    moved.serf.swim.table.takeMoveMessages = () => [];
    pool.run(10_000);
    assert.deepEqual(listed(), ['10.9.0.2', '10.9.0.2'], `seed ${seed}`);
  }
});

test('a restarted member is followed to a new address although it still responds at the old one', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { pool, moved, listed } = afterMove(seed);
    pool.alias('10.9.0.1', moved);
    pool.run(5_000);
    assert.deepEqual(listed(), ['10.9.0.2', '10.9.0.2'], `seed ${seed}`);
  }
});

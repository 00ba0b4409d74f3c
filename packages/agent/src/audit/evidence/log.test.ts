// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Conditions, dayMs, hourMs, nullLogger, nullMetrics, seededRandom } from '#base';
import { VirtualClock } from '#testing';
import type { AuditedCall } from '../call.ts';
import { HashChain, readLink } from '../chain.ts';
import { formatDecision } from '../event-text.ts';
import type { SearchCriteria } from '../reading/criteria.ts';
import { coverageOf } from './coverage.ts';
import { EvidenceLog, type EvidenceLogOptions, markUnrecorded } from './log.ts';
import { searchEvidence } from './search.ts';
import { divergedSegments, endOf, verifyStore } from './verify.ts';

const call: AuditedCall = {
  entry: 'http',
  weight: 'write',
  kind: 'change',
  operation: 'job.register',
  capability: 'namespace:submit-job',
  object: 'web',
  namespace: 'prod',
  verb: 'PUT',
  endpoint: '/v1/jobs',
  caller: { accessorId: 'a1', name: 'Zoë "Z" O\'Neil', address: '192.0.2.1' },
};

/** Servers that share a clock, each with its own directory. */
class Servers {
  readonly clock = new VirtualClock();
  readonly conditions = new Conditions(this.clock);
  readonly random = seededRandom(7);
  readonly #base: string;
  readonly #running = new Set<EvidenceLog>();

  constructor(t: TestContext) {
    this.#base = mkdtempSync(join(tmpdir(), 'serai-evidence-'));
    t.after(async () => {
      for (const log of this.#running) await log.stop();
      rmSync(this.#base, { recursive: true, force: true });
    });
  }

  async start(agent: string, options: Partial<EvidenceLogOptions> = {}): Promise<EvidenceLog> {
    const { clock, conditions, random } = this;
    const place = { directory: join(this.#base, agent, 'audit'), keyDirectory: join(this.#base, agent) };
    const settings = {
      retentionMs: 365 * dayMs,
      retentionBytes: 2 ** 30,
      enforced: true,
      hasRunBefore: false,
    };
    const log = new EvidenceLog(
      { ...place, ...settings, agent, serverId: `id-${agent}`, ...options },
      { clock, conditions, random, log: nullLogger, metrics: nullMetrics },
    );
    await log.start();
    this.#running.add(log);
    return log;
  }

  async restart(
    log: EvidenceLog,
    agent: string,
    options: Partial<EvidenceLogOptions> = {},
  ): Promise<EvidenceLog> {
    await log.stop();
    this.clock.set(1_000);
    return await this.start(agent, options);
  }

  add(log: EvidenceLog, fields: Partial<AuditedCall> = {}): void {
    const decision = { call: { ...call, ...fields }, outcome: { status: 200 } };
    void log.add(formatDecision(this.random.uuid(), this.clock.nowIso(), decision), false);
  }

  async write(log: EvidenceLog, object: string): Promise<void> {
    this.add(log, { object });
    await log.flush();
  }

  /** Returns the objects of all events that match, by reading pages of `size`. */
  async objects(log: EvidenceLog, criteria: SearchCriteria = {}, { size = 1_000, isForward = true } = {}) {
    const found: string[] = [];
    let token = '';
    do {
      const page = await searchEvidence(log.store, criteria, { size, isForward, token, clock: this.clock });
      found.push(...page.events.map((event) => event.Object));
      token = page.nextToken;
    } while (token !== '');
    return found;
  }

  /** The causes of the gaps that a search since a time reports. */
  causes(log: EvidenceLog, sinceMs?: number): string[] {
    const { Gaps } = coverageOf(log.store.segments, log.gaps, { sinceMs, untilMs: this.clock.nowMs() });
    return (Gaps ?? []).map(({ Cause }) => Cause);
  }
}

async function copy(from: EvidenceLog, to: EvidenceLog): Promise<void> {
  for (const { start, size } of from.store.segments.filter(({ endMs }) => endMs > to.expiredMs))
    for (let at = to.store.find(start.name)?.size ?? 0; at < size; at = to.store.find(start.name)?.size ?? 0)
      await to.store.append(start.name, at, await from.store.readSigned(start.name, at));
}

const pathOf = ({ store }: EvidenceLog, at = 0): string =>
  join(store.directory, store.segments.toSorted((a, b) => a.startMs - b.startMs)[at]?.start.name ?? '');
const faultsOf = async (log: EvidenceLog): Promise<string[]> =>
  (await verifyStore(log.store, new AbortController().signal)).faults;

test('a search returns each event of a period once and in order, whatever its pages, servers and restarts', async (t) => {
  const servers = new Servers(t);
  const { clock, random } = servers;
  const logs = [await servers.start('m0'), await servers.start('m1'), await servers.start('m2')];
  const written: { readonly object: string; readonly atMs: number }[] = [];
  for (let i = 0; i < 6_000; i++) {
    // Most events are on one server, so that its segments span several blocks. Many share a millisecond.
    const at = random.float() < 0.7 ? 0 : 1 + (i % 2);
    if (i % 2_500 === 2_499) logs[at] = await servers.restart(logs[at] as EvidenceLog, `m${at}`);
    if (random.float() < 0.3) clock.set(1 + Math.floor(random.float() * 50));
    written.push({ object: `é${i}`, atMs: clock.nowMs() });
    servers.add(logs[at] as EvidenceLog, { object: `é${i}` });
  }
  const [log, ...others] = logs as [EvidenceLog, ...EvidenceLog[]];
  for (const each of logs) await each.flush();
  for (const other of others) await copy(other, log);

  const timeOf = new Map(written.map(({ object, atMs }) => [object, atMs]));
  for (const [from, to, size] of [
    [0, 5_999, 700],
    [1_234, 1_300, 7],
    [2_400, 5_100, 1_000],
    [5_999, 5_999, 1],
  ] as const) {
    const period = { sinceMs: written[from]?.atMs ?? 0, untilMs: written[to]?.atMs ?? 0 };
    const expected = written.filter(({ atMs }) => atMs >= period.sinceMs && atMs <= period.untilMs);
    const forward = await servers.objects(log, period, { size });
    assert.deepEqual(forward.toSorted(), expected.map(({ object }) => object).sort());
    assert.deepEqual(
      forward.map((object) => timeOf.get(object)),
      expected.map(({ atMs }) => atMs),
    );
    assert.deepEqual(await servers.objects(log, period, { size, isForward: false }), forward.toReversed());
  }
  assert.deepEqual(await faultsOf(log), []);
});

test('events are found by person, object and text, whichever characters those have', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1');
  servers.add(log, { object: 'payments/key', namespace: 'team-a' });
  servers.add(log, {
    object: 'id-1 id-2',
    objectName: 'bob, carol',
    caller: { accessorId: 'b2', address: '' },
  });
  servers.add(log, { object: 'routine', kind: 'read' });
  await log.flush();
  const cases: readonly [SearchCriteria, readonly string[]][] = [
    [{ user: 'zoë "z" o\'neil' }, ['payments/key']],
    [{ user: 'zo' }, []],
    [{ object: 'team-a/payments/key' }, ['payments/key']],
    [{ object: 'payments/*' }, ['payments/key']],
    [{ object: 'payments' }, []],
    [{ object: 'carol' }, ['id-1 id-2']],
    [{ object: 'id-2' }, ['id-1 id-2']],
    [{ text: 'A/PAY' }, ['payments/key']],
    [{ accessor: 'b' }, ['id-1 id-2']],
    [{ kinds: ['read'] }, ['routine']],
    [{ outcome: 'denied' }, []],
  ];
  for (const [criteria, objects] of cases)
    assert.deepEqual(await servers.objects(log, criteria), objects, JSON.stringify(criteria));
});

test('a count is found by any time since its first repeat', async (t) => {
  const servers = new Servers(t);
  const { clock, random } = servers;
  const log = await servers.start('m1');
  const since = clock.nowIso();
  const period = { sinceMs: clock.nowMs() + 1_000, untilMs: clock.nowMs() + 2_000 };
  clock.set(hourMs - 1);
  const decision = { call, outcome: { status: 200 }, count: 3, since };
  await log.add(formatDecision(random.uuid(), clock.nowIso(), decision), true);
  await servers.write(log, 'later');
  for (const isForward of [true, false])
    assert.deepEqual(await servers.objects(log, period, { isForward }), ['web']);
});

test('events that a full disk keeps in memory are a gap, which stays if the server stops without them', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1', { enforced: false });
  const fill = () => t.mock.method(log.store, 'append', () => Promise.reject(new Error('ENOSPC')));
  servers.clock.set(1_000);
  const full = fill();
  await servers.write(log, 'late');
  assert.deepEqual(servers.causes(log), ['unrecorded']);
  full.mock.restore();
  await log.flush();
  assert.deepEqual([await servers.objects(log), servers.causes(log)], [['late'], []]);

  fill();
  await servers.write(log, 'lost');
  const restarted = await servers.restart(log, 'm1');
  assert.deepEqual([await servers.objects(restarted), servers.causes(restarted)], [['late'], ['unrecorded']]);
});

test('expired events are deleted even if the disk is too full to note that', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1');
  await servers.write(log, 'old');
  const full = t.mock.method(log.store, 'append', () => Promise.reject(new Error('ENOSPC')));
  servers.clock.set(400 * dayMs);
  await log.checkRetention();
  assert.deepEqual(log.store.segments, []);
  full.mock.restore();
  await log.flush();
  assert.deepEqual(servers.causes(log, 0), ['retention']);
});

test('events from before the clock went backward are still found by their time', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1');
  servers.clock.set(dayMs);
  const sinceMs = servers.clock.nowMs();
  servers.add(log, { object: 'later' });
  servers.clock.set(-dayMs);
  await servers.write(log, 'earlier');
  assert.deepEqual(await servers.objects(log, { sinceMs }, { isForward: false }), ['later']);
  assert.deepEqual(await servers.objects(log), ['earlier', 'later']);
});

test('after a power cut, a server gets the lines back that only its peer has', async (t) => {
  const servers = new Servers(t);
  const peer = await servers.start('m2');
  let log = await servers.start('m1');
  await servers.write(log, 'kept');
  await servers.write(log, 'unsynced');
  await copy(log, peer);
  await log.stop();
  truncateSync(pathOf(log), readFileSync(pathOf(log)).length - 400);
  appendFileSync(pathOf(log), Buffer.alloc(100));

  log = await servers.restart(log, 'm1');
  await servers.write(log, 'after');
  assert.deepEqual(await servers.objects(log), ['kept', 'after']);
  await copy(peer, log);
  await copy(log, peer);
  for (const each of [log, peer]) {
    assert.deepEqual(await servers.objects(each), ['kept', 'unsynced', 'after']);
    assert.deepEqual([await faultsOf(each), servers.causes(each)], [[], []]);
  }
});

test("a server rejects lines that were changed, or that another server's key has signed", async (t) => {
  const servers = new Servers(t);
  const [log, peer] = await Promise.all([servers.start('m1'), servers.start('m2')]);
  await copy(log, peer);
  const [{ start, size }] = log.store.segments as [(typeof log.store.segments)[number]];
  await servers.write(log, 'web');
  const lines = await log.store.readSigned(start.name, size);
  await assert.rejects(
    peer.store.append(start.name, size, lines.replace('web', 'api')),
    /line 4 was changed/,
  );
  const unsigned = lines.slice(0, lines.indexOf('\n') + 1);
  await assert.rejects(peer.store.append(start.name, size, unsigned), /lack their server's signature/);

  // The chain is intact, but the signature is that of an earlier line.
  const oldSeal =
    readFileSync(pathOf(log), 'utf8')
      .split('\n')[2]
      ?.replace(/,"seq":.*/, '') ?? '';
  const forged = unsigned + new HashChain(readLink(unsigned.trim())?.link ?? assert.fail()).link(oldSeal);
  await assert.rejects(peer.store.append(start.name, size, forged), /lack their server's signature/);
  assert.equal(await peer.store.append('../escape.log', 0, await log.store.readSigned(start.name, 0)), false);
  assert.equal(await peer.store.append(start.name, size, lines), true);
});

test('verification finds a changed line, a removed line, and a copy that differs', async (t) => {
  const servers = new Servers(t);
  const [log, peer] = await Promise.all([servers.start('m1'), servers.start('m2')]);
  for (const object of ['one', 'two', 'six']) await servers.write(log, object);
  await copy(log, peer);
  const ends = peer.store.segments.map(endOf);
  const text = readFileSync(pathOf(log), 'utf8');
  assert.deepEqual([await faultsOf(log), await divergedSegments(log.store, ends)], [[], []]);

  writeFileSync(pathOf(log), text.replace('"two"', '"ten"'));
  assert.match((await faultsOf(log)).join(), /\.log: line 6 was changed/);
  writeFileSync(pathOf(log), text.replace(/.*"two".*\n/, ''));
  await log.store.scan();
  assert.match((await faultsOf(log)).join(), /line 6 is not the one that was written after line 5/);
  writeFileSync(pathOf(log), text.replace(/"hash":".{43}"}\n$/, `"hash":"${'A'.repeat(43)}"}\n`));
  await log.store.scan();
  assert.equal((await divergedSegments(log.store, ends)).length, 1);
});

test('a deleted or shortened file is a gap without an explanation', async (t) => {
  const servers = new Servers(t);
  let log = await servers.start('m1');
  for (const object of ['one', 'two']) {
    await servers.write(log, object);
    log = await servers.restart(log, 'm1');
  }
  assert.deepEqual(servers.causes(log, 0), []);
  const second = readFileSync(pathOf(log, 1), 'utf8');
  writeFileSync(pathOf(log, 1), second.replace(/.*"two".*\n.*\n/, ''));
  await log.store.scan();
  assert.deepEqual(servers.causes(log), ['missing']);
  rmSync(pathOf(log, 0));
  await log.store.scan();
  assert.deepEqual(servers.causes(log), ['missing', 'missing']);
  assert.deepEqual(servers.causes(log, servers.clock.nowMs()), []);
});

test("the loss of a server's last file is a gap, whether that server runs or is gone", async (t) => {
  for (const isGone of [true, false]) {
    const servers = new Servers(t);
    const other = await servers.start('m1');
    await servers.write(other, 'shell');
    servers.clock.set(1_000);
    let log = await servers.start('m2');
    await copy(other, log);
    if (isGone) {
      await log.noteStopped('id-m1');
      await log.stop();
    }
    rmSync(pathOf(log, 0));
    if (!isGone) await log.rescan();
    log = await servers.restart(log, 'm2');
    assert.deepEqual(servers.causes(log), ['missing']);

    await copy(other, log);
    assert.deepEqual(servers.causes(log), []);
  }
});

test('the arguments of a command that was quoted by mistake are not recorded', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1');
  for (const program of ['PGPASSWORD=canary psql', 'mysql -pcanary']) servers.add(log, { program });
  await log.flush();
  assert.deepEqual(readFileSync(pathOf(log), 'utf8').match(/(?<="program":")[^"]*/g), [
    'PGPASSWORD',
    'mysql',
  ]);
});

test('a server keeps recording when its directory is deleted, and reports the gap', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1');
  await servers.write(log, 'erased');
  rmSync(log.store.directory, { recursive: true });
  servers.clock.set(1_000);
  await servers.write(log, 'after');
  assert.deepEqual([await servers.objects(log), servers.causes(log)], [['after'], ['missing']]);
});

test('events are kept for the whole retention, and their deletion is no fault, also on a new server', async (t) => {
  const servers = new Servers(t);
  const { clock } = servers;
  const log = await servers.start('m1');
  const beganMs = clock.nowMs();
  for (let day = 0; day < 400; day += 4) {
    await servers.write(log, `day-${day}`);
    clock.set(4 * dayMs);
    await log.checkRetention();
  }
  const [oldest = ''] = await servers.objects(log);
  const ageDays = 400 - Number(oldest.slice('day-'.length));
  assert.ok(ageDays >= 364 && ageDays <= 380, oldest);
  assert.ok(log.store.segments.length < 65, 'deletions begin few segments');

  const joined = await servers.start('m2');
  await copy(log, joined);
  for (const each of [log, joined]) {
    assert.deepEqual(servers.causes(each, beganMs), ['retention']);
    assert.deepEqual([servers.causes(each), servers.causes(each, clock.nowMs() - 365 * dayMs)], [[], []]);
  }
  assert.deepEqual(servers.conditions.list, []);
});

test('a log that will outgrow its limit gets attention before any event is deleted', async (t) => {
  const servers = new Servers(t);
  const log = await servers.start('m1', { retentionBytes: 100_000 });
  let warnedOn: number | undefined;
  let day = 0;
  for (; (await servers.objects(log)).length === day; day++) {
    await servers.write(log, `day-${day}`);
    servers.clock.set(dayMs);
    await log.checkRetention();
    if (servers.conditions.list.length > 0) warnedOn ??= day;
  }
  assert.ok(
    warnedOn !== undefined && warnedOn < 7 && day > 60,
    `warned on day ${warnedOn}, deleted on ${day}`,
  );
  assert.match(servers.conditions.list[0]?.what ?? '', /may not hold 365 days of the audit log/);
  assert.deepEqual(servers.causes(log), ['space']);
});

test('the time before an upgrade, and a time without the audit log, are gaps', async (t) => {
  const servers = new Servers(t);
  const { clock } = servers;
  let log = await servers.start('m1', { hasRunBefore: true });
  clock.set(1_000);
  assert.deepEqual([servers.causes(log, clock.nowMs() - dayMs), servers.causes(log)], [['unrecorded'], []]);

  log = await servers.restart(log, 'm1', { hasRunBefore: true });
  assert.deepEqual(servers.causes(log), []);
  markUnrecorded(log.store.directory, clock.nowMs());
  log = await servers.restart(log, 'm1', { hasRunBefore: true });
  assert.deepEqual(servers.causes(log), ['unrecorded']);
});

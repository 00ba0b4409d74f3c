// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { nullLogger, systemRandom } from '#base';
import { ProtoWriter, protoFields } from '#grpc';
import type { CallOptions } from './client/etcd-client.ts';
import { batchLimits, managedRequestLimits } from './request-limits.ts';
import { formatHead, parseHead, StateKeys } from './state-keys.ts';
import { restoreRows } from './state-restore.ts';
import { rangeMethod } from './state-view.ts';

const keys = new StateKeys('test/');
const oldRow = keys.row('0', 'old');

const fieldsOf = (message: Buffer, wanted: number): Buffer[] =>
  [...protoFields(message)].filter(({ number }) => number === wanted).map(({ bytes }) => bytes);
const textOf = (message: Buffer, number: number): string => fieldsOf(message, number)[0]?.toString() ?? '';

/** The ranges and transactions of etcd that a restore uses. */
class FakeEtcd {
  readonly rows = new Map([
    [keys.head, '7/0/mark'],
    [oldRow, 'value'],
  ]);
  readonly calls: { readonly bytes: number; readonly timeoutMs: number }[] = [];
  /** Runs before each transaction, with the keys that it puts and a function that applies it. */
  before = (_puts: readonly string[], _apply: () => void): void => {};

  async call(method: string, message: Buffer, { timeoutMs = 0 }: CallOptions = {}): Promise<Buffer> {
    this.calls.push({ bytes: message.length, timeoutMs });
    const writer = new ProtoWriter();
    if (method === rangeMethod) {
      this.#writeRows(writer, this.#within(message));
      return writer.finish();
    }
    const puts = fieldsOf(message, 2).flatMap((operation) => fieldsOf(operation, 2));
    this.before(
      puts.map((put) => textOf(put, 1)),
      () => this.#apply(message),
    );
    if (this.#apply(message)) writer.flag(2, true);
    else writer.message(3, () => writer.message(1, () => this.#writeRows(writer, [keys.head])));
    return writer.finish();
  }

  /** Commits as another server would. */
  commit(): void {
    const { index, generation } = parseHead(Buffer.from(this.rows.get(keys.head) ?? ''));
    this.rows.set(keys.head, formatHead({ index: index + 1, generation }, 'other'));
  }

  #apply(transaction: Buffer): boolean {
    const [guard] = fieldsOf(transaction, 1);
    if (guard && !this.rows.get(keys.head)?.startsWith(textOf(guard, 7))) return false;
    for (const operation of fieldsOf(transaction, 2)) {
      for (const put of fieldsOf(operation, 2)) this.rows.set(textOf(put, 1), textOf(put, 2));
      for (const range of fieldsOf(operation, 3))
        for (const key of this.#within(range)) this.rows.delete(key);
    }
    return true;
  }

  #within(range: Buffer): string[] {
    const from = textOf(range, 1);
    const end = textOf(range, 2);
    return [...this.rows.keys()].filter((key) => key === from || (key > from && key < end)).sort();
  }

  #writeRows(writer: ProtoWriter, found: readonly string[]): void {
    for (const key of found)
      writer.message(2, () => {
        writer.bytes(5, this.rows.get(key) ?? '');
        writer.bytes(1, key);
      });
  }
}

function restore(client: FakeEtcd, count: number, bytes = 10) {
  const value = Buffer.alloc(bytes, 'x');
  const rows = Readable.from(Array.from({ length: count }, (_, at) => ({ key: `row/${at}`, value })));
  const limits = batchLimits(managedRequestLimits, 'test/');
  return restoreRows({ index: 3, rows }, { client, keys, limits, random: systemRandom, log: nullLogger });
}

test('a restore uses small transactions, each with a long timeout of its own', async () => {
  const etcd = new FakeEtcd();
  const { index } = await restore(etcd, 600, 4096);
  assert.deepEqual([index, etcd.rows.size, etcd.rows.has(oldRow)], [8, 601, false]);
  assert.ok(etcd.calls.every(({ bytes, timeoutMs }) => bytes < 600 * 1024 && timeoutMs === 30_000));
});

for (const [when, isDue] of [
  ['while the rows are written', (puts: readonly string[]) => puts.some((key) => key.endsWith('row/500'))],
  ['just before the switch', (puts: readonly string[]) => puts.includes(keys.head)],
] as const) {
  test(`a commit by another server ${when} leaves only the old state`, async () => {
    const etcd = new FakeEtcd();
    etcd.before = (puts) => {
      if (isDue(puts)) etcd.commit();
    };
    await assert.rejects(restore(etcd, 501), { code: 'conflict' });
    assert.deepEqual([...etcd.rows.keys()], [keys.head, oldRow]);
  });
}

test('a retried write that arrives after the switch does not overwrite a newer row', async () => {
  const etcd = new FakeEtcd();
  const late: (() => void)[] = [];
  etcd.before = (puts, apply) => {
    if (puts.length > 0) late.push(apply);
  };
  const row = keys.row((await restore(etcd, 1)).generation, 'row/0');
  etcd.rows.set(row, 'newer');
  for (const apply of late) apply();
  assert.equal(etcd.rows.get(row), 'newer');
});

test('a switch whose response was lost succeeds, and spares what a new leader has written since', async () => {
  const etcd = new FakeEtcd();
  const ofNextRestore = keys.row('ff', 'row');
  etcd.before = (puts, apply) => {
    if (!puts.includes(keys.head)) return;
    apply();
    etcd.commit();
    etcd.rows.set(ofNextRestore, 'value');
  };
  const { generation } = await restore(etcd, 1);
  assert.ok(etcd.rows.has(keys.row(generation, 'row/0')));
  assert.ok(etcd.rows.has(ofNextRestore));
});

test('a switch with an unknown outcome deletes neither state', async () => {
  const etcd = new FakeEtcd();
  etcd.before = (puts) => {
    if (puts.includes(keys.head)) throw new Error('no response');
  };
  await assert.rejects(restore(etcd, 1), /did not confirm the restore/);
  assert.equal(etcd.rows.size, 3);
});

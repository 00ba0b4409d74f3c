// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import test from 'node:test';
import { Conditions, Notifier, nullLogger } from '#base';
import { VirtualClock } from '#testing';
import { HostHealthMonitor, type HostSample, hostHealthConditions } from './host-health.ts';

const mebibyte = 1024 * 1024;
const well: HostSample = {
  directory: '/data/server',
  diskBytes: 10_000 * mebibyte,
  holdsEtcd: true,
  memoryBytes: 1_000 * mebibyte,
  heapPart: 0.5,
  audit: undefined,
};
const told = (over: Partial<HostSample>): string[] =>
  hostHealthConditions({ ...well, ...over }).map(({ kind, what }) => `${kind}: ${what}`);

test('conditions that stop a server are distinguished from early warnings', () => {
  assert.deepEqual(told({}), []);
  assert.deepEqual(told({ diskBytes: undefined }), [], 'a disk that does not say how full it is');
  assert.deepEqual(told({ diskBytes: 0 }), ['failure: the disk of /data/server is full']);
  assert.deepEqual(told({ diskBytes: 40 * mebibyte }), [
    'pressure: the disk of /data/server has only 40 MiB left',
  ]);
  assert.deepEqual(told({ diskBytes: 40 * mebibyte, holdsEtcd: false }), []);
  assert.deepEqual(told({ memoryBytes: 20 * mebibyte }), [
    'pressure: the machine has only 20 MiB of memory left',
  ]);
  assert.match(told({ heapPart: 0.97 }).join(), /^pressure: the agent has reached its heap limit/);
  assert.deepEqual(told({ audit: 'the log is gone' }), ['failure: the log is gone']);
});

test('a failure of the audit log is reported without waiting for the next check', async (t) => {
  const clock = new VirtualClock();
  const conditions = new Conditions(clock);
  const checked = new Notifier();
  let failure: string | undefined;
  let notifyFailure = (): void => {};
  const auditError = (): string | undefined => {
    checked.notify();
    return failure;
  };
  const onAuditFailure = (listener: () => void): void => {
    notifyFailure = listener;
  };
  const monitor = new HostHealthMonitor(
    { directory: tmpdir(), holdsEtcd: false },
    { clock, log: nullLogger, conditions, auditError, onAuditFailure },
  );
  t.after(() => monitor.stop());
  await Promise.all([checked.next(), monitor.start()]);
  failure = 'the audit log is broken';
  notifyFailure();
  await checked.next();
  assert.ok(conditions.list.some(({ id }) => id === 'audit-log'));
});

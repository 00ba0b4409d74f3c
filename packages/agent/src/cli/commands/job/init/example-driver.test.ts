// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DriverInfo, make, NodeListStub } from '@serai/api';
import { pickExampleDriver } from './example-driver.ts';

const node = (...drivers: string[]) =>
  make(NodeListStub, {
    Status: 'ready',
    Drivers: Object.fromEntries(
      drivers.map((name) => [name, make(DriverInfo, { Detected: true, Healthy: true })]),
    ),
  });

test('an example uses what isolates its tasks on most clients', () => {
  assert.equal(pickExampleDriver([node('raw_exec', 'exec'), node('raw_exec')]).driver, 'exec');
  assert.equal(pickExampleDriver([node('docker', 'exec'), node('docker')]).driver, 'docker');
  assert.equal(pickExampleDriver([node('docker', 'exec')]).driver, 'exec');
  assert.equal(
    pickExampleDriver([node('raw_exec'), { ...node('docker'), Status: 'down' }]).driver,
    'raw_exec',
  );
});

test('without any driver it says what a client needs; without clients there is nothing to say', () => {
  assert.match(pickExampleDriver([node('qemu')]).advice ?? '', /install runc or crun/);
  assert.deepEqual(pickExampleDriver([]), { driver: 'exec' });
});

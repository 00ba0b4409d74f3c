// SPDX-License-Identifier: MPL-2.0
// Tests the raw_exec driver, with a fake supervisor.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featureAttribute } from '@serai/api';
import { missingEgressSupport } from '#model';
import { mockNode, mockTask, mockTaskGroup, VirtualClock } from '#testing';
import type { TaskStart } from '../contract.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { RawExecDriver } from './raw-exec-driver.ts';

test("a recovered task's first sample omits the CPU time from before the recovery", async () => {
  const clock = new VirtualClock();
  const record = { pid: 5, startTicks: 7 };
  let userMs = 3_600_000;
  const supervised = {
    identity: { record },
    isLost: async () => false,
    isRunning: () => true,
    usage: async () => ({ processes: [], rssBytes: 0, userMs, systemMs: 0 }),
  };
  const supervisor = { attach: async () => supervised };
  const deps = { clock, supervisor, coreMhz: 2_000 } as unknown as DriverDependencies;
  const driver = new RawExecDriver({ enabled: true, noCgroups: true }, deps);
  const paths = { stateDir: '/state' } as TaskStart['paths'];
  await driver.recover({ id: 'web', paths }, { version: 1, stateDir: paths.stateDir, ...record });
  await clock.advance(1_000);
  userMs += 250;
  assert.equal((await driver.stats('web')).ResourceUsage?.CpuStats?.Percent, 25);
});

test('with no_cgroups, the node reports that outbound rules miss its tasks', async () => {
  const group = mockTaskGroup({ Networks: null, Tasks: [mockTask({ Driver: 'raw_exec' })] });
  const gap = async (noCgroups: boolean): Promise<string | undefined> => {
    const driver = new RawExecDriver({ enabled: true, noCgroups }, {} as DriverDependencies);
    const { attributes } = await Object.assign(driver, { prepare: async () => {} }).fingerprint();
    const Attributes = {
      ...attributes,
      ...featureAttribute('egressRules'),
      ...featureAttribute('hostEgressRules'),
    };
    return missingEgressSupport(mockNode({ Attributes }), group);
  };
  assert.deepEqual([await gap(false), await gap(true)], [undefined, 'raw_exec without no_cgroups']);
});

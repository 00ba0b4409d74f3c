// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NodeDevice, NodeDeviceResource, RequestedDevice, Resources } from '@serai/api';
import { mockJob, mockNode, mockNodeResources, mockTask, mockTaskGroup, SchedulerHarness } from '#testing';
import { allocsFit } from '../node-plan.ts';
import { assignDevices, deviceAsks } from './devices.ts';

const kind = (Vendor: string, Name: string, ids: readonly string[], memory: number): NodeDeviceResource =>
  make(NodeDeviceResource, {
    Vendor,
    Type: 'gpu',
    Name,
    Attributes: { memory: { Int: memory, Unit: 'MiB' } },
    Instances: ids.map((ID) => make(NodeDevice, { ID, Healthy: !ID.startsWith('broken') })),
  });
const node = mockNode({
  NodeResources: mockNodeResources({
    Devices: [kind('amd', 'small', ['a1', 'broken'], 4096), kind('nvidia', 'T4', ['n1', 'n2'], 15_360)],
  }),
});

type Asked = Partial<RequestedDevice>;
const group = (...asked: readonly Asked[]) =>
  mockTaskGroup({
    Tasks: [
      mockTask({
        Name: 'web',
        Resources: make(Resources, {
          CPU: 100,
          MemoryMB: 64,
          Devices: asked.map((device) => make(RequestedDevice, { Name: 'gpu', Count: 1, ...device })),
        }),
      }),
    ],
  });
const given = (asked: Asked | readonly Asked[], held: readonly string[] = []): string | undefined => {
  const devices = assignDevices(node, deviceAsks(group(...[asked].flat())), new Set(held));
  return (
    devices &&
    [...devices.values()]
      .flat()
      .flatMap(({ DeviceIDs }) => DeviceIDs ?? [])
      .join()
  );
};

test('devices are requested by type, vendor and model, and each is assigned to one task', () => {
  assert.equal(given({}), 'a1');
  assert.equal(given({ Name: 'nvidia/gpu' }), 'n1');
  assert.equal(given({ Name: 'nvidia/gpu/T4', Count: 2 }), 'n1,n2');
  assert.equal(given({ Name: 'nvidia/gpu/T5' }), undefined);
  assert.equal(given({ Name: 'fpga' }), undefined);
  // Both devices must be of the same kind, and the second device of the first kind is unhealthy.
  assert.equal(given({ Count: 2 }), 'n1,n2');
  assert.equal(given([{}, {}, {}]), 'a1,n1,n2');
  assert.equal(given([{}, {}, {}, {}]), undefined);
  assert.equal(given({}, ['amd/gpu/small[a1]', 'nvidia/gpu/T4[n1]']), 'n2');
});

test('constraints compare quantities across units, and affinities choose among feasible devices', () => {
  const rule = (LTarget: string, Operand: string, RTarget: string) => ({ LTarget, Operand, RTarget });
  const memory = '${device.attr.memory}';
  assert.equal(given({ Constraints: [rule(memory, '>=', '8 GiB')] }), 'n1');
  assert.equal(given({ Constraints: [rule(memory, '>', '16 GiB')] }), undefined);
  assert.equal(given({ Constraints: [rule('${device.vendor}', '=', 'nvidia')] }), 'n1');
  assert.equal(given({ Constraints: [rule('${device.ids}', 'set_contains', 'n2')] }), 'n1');
  assert.equal(given({ Affinities: [{ ...rule(memory, '>=', '8 GiB'), Weight: 50 }] }), 'n1');
});

test('a job gets at most the available devices, each once, and other jobs cannot get them afterward', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(node);
  const jobOf = (ID: string) =>
    mockJob({
      ID,
      Constraints: null,
      TaskGroups: [{ ...group({ Name: 'nvidia/gpu' }), Count: 3, Networks: null, Update: null }],
    });
  harness.evaluate(harness.putJob(jobOf('first')));
  harness.evaluate(harness.putJob(jobOf('second')));
  const ids = harness.allocs.map(
    (alloc) => alloc.AllocatedResources?.Tasks?.['web']?.Devices?.[0]?.DeviceIDs,
  );
  assert.deepEqual(ids.flat().sort(), ['n1', 'n2']);
  const [one] = harness.allocs;
  assert.ok(one);
  const twin = { ...one, ID: 'twin' };
  assert.deepEqual(allocsFit(node, [one], [twin]), {
    fits: false,
    reason: `device nvidia/gpu/T4[${ids[0]}]`,
  });
});

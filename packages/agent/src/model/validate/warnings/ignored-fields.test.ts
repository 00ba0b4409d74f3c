// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkResource, Service, TaskGroup } from '@serai/api';
import { mockTask, mockTaskGroup } from '#testing';
import { ignoredFieldWarnings } from './ignored-fields.ts';

test('ignored fields are reported once each, at any depth, and their defaults are not', () => {
  const Schedule = { Cron: { Start: '0 9 * * *', End: '0 17', Timezone: '' } };
  const Services = [make(Service, { Kind: 'api-gateway', Cluster: 'default' })];
  const Tasks = [mockTask({ Schedule, Services }), mockTask({ Schedule })];
  const group = mockTaskGroup({ Tasks, Consul: { Namespace: '', Cluster: 'default', Partition: 'eu' } });
  const names = ignoredFieldWarnings(TaskGroup, group).map((warning) => warning.split(' ')[0]);
  assert.deepEqual(names, ['service.kind', 'schedule', 'consul.partition']);
  assert.deepEqual(ignoredFieldWarnings(TaskGroup, mockTaskGroup()), []);
});

test("a network's ip, cidr and device are reported", () => {
  const Networks = [make(NetworkResource, { IP: '127.0.0.1', CIDR: '127.0.0.0/8', Device: 'lo' })];
  const names = ignoredFieldWarnings(TaskGroup, mockTaskGroup({ Networks })).map(
    (text) => text.split(' ')[0],
  );
  assert.deepEqual(names.sort(), ['network.cidr', 'network.device', 'network.ip']);
});

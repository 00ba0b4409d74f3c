// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocatedResources, AllocatedTaskResources, make, Template } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask } from '#testing';

test('a template can read the variable that selects a task’s GPU, but not change it', async (t) => {
  const bench = await ClientHarness.create(t);
  const gpu = { vendor: 'nvidia', type: 'gpu', name: 'T4', busId: '', attributes: {}, nodes: [] };
  bench.devices.push({ ...gpu, id: 'GPU-1', env: { NVIDIA_VISIBLE_DEVICES: 'GPU-1' } });
  const template = make(Template, {
    EmbeddedTmpl: 'SEEN={{ env "NVIDIA_VISIBLE_DEVICES" }}\nNVIDIA_VISIBLE_DEVICES=all',
    DestPath: 'local/env',
    ChangeMode: 'noop',
    Perms: '0644',
    Envvars: true,
  });
  const Devices = [{ Vendor: 'nvidia', Type: 'gpu', Name: 'T4', DeviceIDs: ['GPU-1'] }];
  const resources = make(AllocatedResources, { Tasks: { web: make(AllocatedTaskResources, { Devices }) } });
  bench.server.put(
    fakeAlloc([fakeTask('web', { Templates: [template] })], { alloc: { AllocatedResources: resources } }),
  );
  await bench.until(() => bench.tasks.has('web'));
  const { env } = bench.tasks.of('web').request;
  assert.deepEqual([env['SEEN'], env['NVIDIA_VISIBLE_DEVICES']], ['GPU-1', 'GPU-1']);
});

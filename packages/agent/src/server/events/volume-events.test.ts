// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CSIInfo, CSIPlugin, CSIVolume, decode, HostVolume, make, TaskCSIPluginConfig } from '@serai/api';
import {
  type CommittedOperation,
  deleteCsiClaim,
  deleteCsiVolume,
  deleteHostVolume,
  publishCsiClaim,
  putCsiVolume,
  putHostVolume,
  type Tx,
} from '#state';
import { mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup, TestState } from '#testing';
import type { Event } from './event.ts';
import { eventsOf } from './events-of.ts';

function events(state: TestState, name: string, operation: (tx: Tx) => unknown): Event[] {
  let seen: readonly CommittedOperation[] = [];
  const remove = state.store.onCommit(({ operations }) => {
    seen = operations;
  });
  state.write(operation, name);
  remove();
  return eventsOf(seen, state.snapshot);
}

const shown = (list: readonly Event[]): string[] =>
  list.map(({ topic, type, key }) => `${topic} ${type} ${key}`);

test('a host volume event is published once the node has created the volume', () => {
  const state = new TestState();
  const volume = make(HostVolume, {
    ID: 'v',
    Name: 'data',
    Namespace: 'prod',
    NodeID: 'n',
    PluginID: 'mkdir',
  });
  const put = (fields: Partial<HostVolume>): Event[] =>
    events(state, 'register host volume', (tx) => putHostVolume(tx, { ...volume, ...fields }));
  assert.deepEqual(shown(put({})), []);
  const [made, ...more] = put({ HostPath: '/v' });
  assert.ok(made);
  assert.deepEqual(
    [shown([made, ...more]), made.namespace, made.filterKeys],
    [['HostVolume HostVolumeRegistered v'], 'prod', ['data', 'mkdir', 'n']],
  );
  assert.equal((made.payload() as { Volume: HostVolume }).Volume.State, 'unavailable', 'its node is unknown');
  assert.deepEqual(shown(put({ HostPath: '/v' })), [], 'the same again');
  const gone = events(state, 'delete host volume', (tx) => deleteHostVolume(tx, 'v'));
  assert.deepEqual(shown(gone), ['HostVolume HostVolumeDeleted v']);
});

test('a CSI volume event includes its claims and omits secrets', () => {
  const state = new TestState();
  const row = {
    ID: 'db',
    Namespace: 'default',
    SealedSecrets: 'canary-sealed',
    Volume: decode(CSIVolume, {
      ID: 'db',
      Name: 'database',
      Namespace: 'default',
      PluginID: 'storage',
      MountOptions: { FSType: 'ext4', MountFlags: ['password=canary-flag'] },
      RequestedCapabilities: [{ AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }],
    }),
  };
  const claim = {
    Namespace: 'default',
    VolumeID: 'db',
    AllocID: 'a',
    NodeID: 'n',
    ExternalNodeID: '',
    State: 'published',
    ReadOnly: false,
    AccessMode: 'single-node-writer',
    AttachmentMode: 'file-system',
  } as const;
  state.write((tx) => tx.put('allocs', mockAlloc({ ID: 'a', Job: null })));
  const told = [
    events(state, 'register CSI volume', (tx) => putCsiVolume(tx, row)),
    events(state, 'claim CSI volume', (tx) => publishCsiClaim(tx, claim)),
    events(state, 'release CSI volume', (tx) => {
      for (const each of tx.csiClaims('default', 'db')) deleteCsiClaim(tx, each);
    }),
    events(state, 'deregister CSI volume', (tx) =>
      deleteCsiVolume(tx, { namespace: 'default', id: 'db', force: true }),
    ),
  ].flat();
  assert.deepEqual(shown(told), [
    'CSIVolume CSIVolumeRegistered db',
    'CSIVolume CSIVolumeClaim db',
    'CSIVolume CSIVolumeClaim db',
    'CSIVolume CSIVolumeDeregistered db',
  ]);
  const writers = told.map((event) => (event.payload() as { Volume: CSIVolume }).Volume.WriteAllocs);
  assert.deepEqual(writers, [{}, { a: null }, {}, {}]);
  assert.deepEqual(told[0]?.filterKeys, ['database', 'storage']);
  assert.deepEqual(told[1]?.filterKeys, ['database', 'storage', 'a', 'n']);
  assert.doesNotMatch(JSON.stringify(told.map((event) => event.payload())), /canary/);
});

test('adding, changing or removing a plugin publishes an event with the type of the causing write', () => {
  const state = new TestState();
  const node = (Healthy: boolean, Status = 'ready') =>
    mockNode({
      ID: 'n',
      Status,
      CSINodePlugins: { storage: make(CSIInfo, { PluginID: 'storage', Healthy }) },
    });
  const put = (of: ReturnType<typeof node>): string[] =>
    shown(events(state, 'register node', (tx) => tx.put('nodes', of)));
  assert.deepEqual(put(node(true)), ['Node NodeRegistration n', 'CSIPlugin NodeRegistration storage']);
  assert.deepEqual(put(node(true)), ['Node NodeRegistration n']);
  assert.deepEqual(put(node(false)), ['Node NodeRegistration n', 'CSIPlugin NodeRegistration storage']);
  state.write((tx) => tx.put('nodes', node(true)));
  const lost = events(state, 'mark node silent', (tx) => tx.put('nodes', node(true, 'down')));
  assert.deepEqual(shown(lost), ['Node NodeStreamEvent n', 'CSIPlugin NodeStreamEvent storage']);
  const [, plugin] = lost;
  assert.ok(plugin);
  const { Plugin: unhealthy } = plugin.payload() as { Plugin: CSIPlugin };
  assert.deepEqual([unhealthy.ID, unhealthy.NodesHealthy], ['storage', 0]);
  const gone = events(state, 'deregister nodes', (tx) => tx.delete('nodes', 'n'));
  assert.deepEqual(shown(gone), ['Node NodeDeregistration n', 'CSIPlugin NodeDeregistration storage']);
  assert.deepEqual(gone[1]?.payload(), { Plugin: make(CSIPlugin, { ID: 'storage' }) });
  const CSIPluginConfig = make(TaskCSIPluginConfig, { ID: 'storage', Type: 'node' });
  const job = mockJob({ ID: 'p', TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ CSIPluginConfig })] })] });
  const wanted = events(state, 'register job', (tx) => tx.put('jobs', job));
  assert.deepEqual(shown(wanted), ['Job JobRegistered p', 'CSIPlugin JobRegistered storage']);
});

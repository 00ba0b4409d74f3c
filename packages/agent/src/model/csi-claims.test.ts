// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CSIInfo, type CSINodeInfo, CSINodeInfo as CSINodeInfoSchema, make, Node } from '@serai/api';
import { type CsiClaimMode, csiClaimError, csiNodeError } from './csi-claims.ts';

const modes = [
  'single-node-reader-only',
  'single-node-writer',
  'multi-node-reader-only',
  'multi-node-single-writer',
  'multi-node-multi-writer',
];
const volume = {
  ID: 'db',
  PluginID: 'p',
  Topologies: null,
  RequestedCapabilities: modes.map((AccessMode) => ({ AccessMode, AttachmentMode: 'file-system' })),
};
const use = (AccessMode: string, ReadOnly = false): CsiClaimMode => ({
  AccessMode,
  AttachmentMode: 'file-system',
  ReadOnly,
});

test('the access mode determines which claims can coexist', () => {
  const allowed = (mode: string, wish: boolean, ...others: readonly boolean[]): boolean =>
    csiClaimError(
      volume,
      use(mode, wish),
      others.map((reads) => use(mode, reads)),
    ) === undefined;
  for (const mode of modes) assert.ok(allowed(mode, mode.endsWith('reader-only')), mode);
  assert.ok(!allowed('single-node-writer', false, false));
  assert.ok(!allowed('single-node-writer', true, false));
  assert.ok(!allowed('single-node-reader-only', true, true));
  assert.ok(allowed('multi-node-reader-only', true, true, true));
  assert.ok(allowed('multi-node-single-writer', false, true, true));
  assert.ok(allowed('multi-node-single-writer', true, false, true));
  assert.ok(!allowed('multi-node-single-writer', false, false, true));
  assert.ok(allowed('multi-node-multi-writer', false, false, false));
});

test('an access mode that the volume lacks or that conflicts with existing claims is rejected', () => {
  const one = { ...volume, RequestedCapabilities: volume.RequestedCapabilities.slice(1, 2) };
  assert.match(csiClaimError(one, use('multi-node-multi-writer'), []) ?? '', /has no capability/);
  const other = [use('multi-node-reader-only', true)];
  assert.match(
    csiClaimError(volume, use('multi-node-multi-writer'), other) ?? '',
    /in use as multi-node-reader/,
  );
});

test('a node needs a healthy plugin and a topology that matches the volume', () => {
  const nodeWith = (Healthy: boolean, NodeInfo: Partial<CSINodeInfo> = {}): Node =>
    make(Node, {
      CSINodePlugins: {
        p: make(CSIInfo, { Healthy, RequiresTopologies: true, NodeInfo: make(CSINodeInfoSchema, NodeInfo) }),
      },
    });
  assert.equal(csiNodeError(volume, make(Node, {})), 'CSI plugin p is missing');
  assert.equal(csiNodeError(volume, nodeWith(false)), 'CSI plugin p is unhealthy');
  assert.equal(csiNodeError(volume, nodeWith(true)), undefined);
  const inRack = { ...volume, Topologies: [{ Segments: { rack: 'R1' } }, { Segments: { rack: 'R2' } }] };
  const at = (rack: string): Node =>
    nodeWith(true, { AccessibleTopology: { Segments: { rack, zone: 'z' } } });
  assert.equal(csiNodeError(inRack, at('R2')), undefined);
  assert.match(csiNodeError(inRack, at('R3')) ?? '', /topology/);
  assert.equal(
    csiNodeError({ ...volume, PluginID: 'constructor' }, at('R1')),
    'CSI plugin constructor is missing',
  );
});

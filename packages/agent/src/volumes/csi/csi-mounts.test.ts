// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate as oneTurn } from 'node:timers/promises';
import {
  CSIVolume,
  CSIVolume_Claim,
  CSIVolume_Unpublish,
  CSIVolumeClaim,
  make,
  VolumeRequest,
} from '@serai/api';
import { AppError, nullLogger } from '#base';
import { FakeRpc, until, VirtualClock } from '#testing';
import { CsiMounts } from './csi-mounts.ts';
import type { CsiPlugins } from './csi-plugins.ts';
import type { CsiMethod } from './messages.ts';
import { CsiMountStore } from './mount-store.ts';

const mib = 1024 * 1024;

async function scene(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'serai-csi-'));
  const clock = new VirtualClock();
  const rpc = new FakeRpc();
  const calls: string[] = [];
  const alive = new Set(['a1']);
  const work = async ({ name }: CsiMethod, { capacity }: { capacity?: { requiredBytes: number } }) => {
    calls.push(capacity ? `${name} ${capacity.requiredBytes}` : name);
    return { capacityBytes: capacity?.requiredBytes ?? 0 };
  };
  const node = { RequiresNodeStageVolume: false, SupportsExpand: true };
  const plugin = { pluginId: 'storage', mountBase: root, caller: { work }, info: { node } };
  const plugins = { mounter: () => plugin, waitForNodePlugin: async () => plugin, mountDir: () => root };
  const mounts = new CsiMounts({
    plugins: plugins as unknown as CsiPlugins,
    store: new CsiMountStore(join(root, 'book.json')),
    rpc,
    clock,
    log: nullLogger,
    node: () => ({ region: 'global', nodeId: 'n1', secretId: 's1' }),
    bootId: 'boot',
    isAlive: (id) => alive.has(id),
    onEvent: () => {},
  });
  await mounts.start();
  t.after(async () => {
    await mounts.stop();
    rmSync(root, { recursive: true, force: true });
  });
  const request = make(VolumeRequest, {
    Type: 'csi',
    Source: 'db',
    AccessMode: 'single-node-writer',
    AttachmentMode: 'file-system',
  });
  const mount = (): Promise<void> =>
    mounts.mount({
      allocId: 'a1',
      namespace: 'default',
      name: 'data',
      volumeId: 'db',
      request,
      signal: new AbortController().signal,
      report: () => {},
    });
  const claimed = (NodeExpandBytes: number) =>
    make(CSIVolume_Claim.reply, {
      Volume: make(CSIVolume, { ID: 'db', ExternalID: 'vol-1', PluginID: 'storage' }),
      NodeExpandBytes,
    });
  return { clock, rpc, calls, alive, mounts, mount, claimed };
}

test("an expanded volume's file system is grown, either at mount time or while mounted", async (t) => {
  const { rpc, calls, mounts, mount, claimed } = await scene(t);
  rpc.on(CSIVolume_Claim, () => claimed(2 * mib));
  const request = {
    bytes: 3 * mib,
    use: make(CSIVolumeClaim, { AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }),
    secrets: {},
  };
  await assert.rejects(mounts.enlarge('a1', 'db', request), /does not have volume db mounted yet/);
  await mount();
  assert.equal(await mounts.enlarge('a1', 'db', request), 3 * mib);
  assert.deepEqual(calls, [
    'NodePublishVolume',
    `NodeExpandVolume ${2 * mib}`,
    `NodeExpandVolume ${3 * mib}`,
  ]);
});

test('a failed unpublish is retried after a short delay', async (t) => {
  const { clock, rpc, alive, mounts, mount, claimed } = await scene(t);
  rpc.on(CSIVolume_Claim, () => claimed(0));
  let tries = 0;
  rpc.on(CSIVolume_Unpublish, () => {
    tries += 1;
    if (tries < 3) throw new AppError('unavailable', 'CSI plugin "storage" has no healthy controller');
    return make(CSIVolume_Unpublish.reply, {});
  });
  await mount();
  alive.delete('a1');
  await mounts.release('a1');
  for (const [count, ms] of [
    [2, 500],
    [3, 1_000],
  ] as const) {
    await oneTurn();
    await clock.advance(ms);
    await until(() => tries === count);
  }
});

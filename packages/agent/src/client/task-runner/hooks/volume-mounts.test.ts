// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, make, Node, TaskGroup, VolumeMount } from '@serai/api';
import { emptyTaskSetup, type Mount } from '#drivers';
import { FakeDriver, FakeHost, fakeAlloc, mockTask } from '#testing';
import type { TaskContext } from '../../task/task-hook.ts';
import { volumeMountsHook } from './volume-mounts.ts';

interface Scene {
  readonly mount?: object;
  readonly volume?: object;
  readonly readOnlyNode?: boolean;
  readonly missing?: string;
  readonly mounts?: boolean;
  readonly driver?: string;
  /** A mount point of the node. */
  readonly mountPoint?: string;
  /** Receives the messages of task events. */
  readonly events?: string[];
  /** Checks a task that is running with these mounts, instead of starting one. */
  readonly running?: readonly Mount[];
}

/** Returns the mounts of a task that mounts its group's volume `v`, which is the host volume `data` at /srv/data. */
async function mounted(scene: Scene): Promise<readonly Mount[] | undefined> {
  const driver = new FakeDriver();
  driver.capabilities = { ...driver.capabilities, mounts: scene.mounts ?? true };
  const host = new FakeHost();
  if (scene.missing) host.missing.add(scene.missing);
  if (scene.mountPoint)
    host.files.set('/proc/self/mountinfo', `28 27 0:1 / ${scene.mountPoint} rw - tmpfs tmpfs rw\n`);
  const volume = (Name: string, Path: string) => ({ Name, Path, ReadOnly: scene.readOnlyNode ?? false });
  const context = {
    alloc: fakeAlloc([], { alloc: { Name: 'job.group[2]' } }),
    group: decode(TaskGroup, { Volumes: { v: { Type: 'host', Source: 'data', ...scene.volume } } }),
    task: mockTask({
      VolumeMounts: [
        decode(VolumeMount, {
          Volume: 'v',
          Destination: '/data',
          PropagationMode: 'private',
          ...scene.mount,
        }),
      ],
    }),
    node: make(Node, {
      Meta: { where: 'deep/er' },
      HostVolumes: { data: volume('data', '/srv/data'), 'data[2]': volume('data[2]', '/srv/data2') },
    }),
    region: 'global',
    driver: { name: scene.driver ?? 'fake', capabilities: driver.capabilities },
    emit: (event: { fields: { DisplayMessage: string } }) => scene.events?.push(event.fields.DisplayMessage),
  };
  const csi = {
    mounts: { mounted: (_: string, name: string) => ({ path: `/csi/${name}`, readOnly: false }) },
  };
  // The hook uses no other context fields.
  const partial = context as unknown as TaskContext;
  const hook = volumeMountsHook({ host, csi });
  if (scene.running) {
    hook.checkAllowed?.(partial, { ...emptyTaskSetup, mounts: scene.running });
    return scene.running;
  }
  return (await hook.prestart?.(partial, emptyTaskSetup))?.mounts;
}

test("a host volume is mounted at the task's destination", async () => {
  assert.deepEqual(await mounted({}), [
    { source: '/srv/data', target: '/data', readOnly: false, propagation: 'private' },
  ]);
  const target = async (Destination: string): Promise<string | undefined> =>
    (await mounted({ mount: { Destination } }))?.[0]?.target;
  assert.equal(await target('/data/$' + '{meta.where}/'), '/data/deep/er');
  assert.equal(await target('data'), '/data');
  assert.equal((await mounted({ volume: { PerAlloc: true } }))?.[0]?.source, '/srv/data2');
});

test("a plugin's volume is mounted from the path where the plugin published it", async () => {
  const mount = { source: '/csi/v', isOfAllocation: true, target: '/data', propagation: 'private' };
  assert.deepEqual(await mounted({ volume: { Type: 'csi' } }), [{ ...mount, readOnly: false }]);
  assert.deepEqual(await mounted({ volume: { Type: 'csi' }, mount: { ReadOnly: true } }), [
    { ...mount, readOnly: true },
  ]);
});

test('the mount propagation mode is passed to the driver', async () => {
  for (const mode of ['private', 'host-to-task', 'bidirectional'] as const)
    assert.equal((await mounted({ mount: { PropagationMode: mode } }))?.[0]?.propagation, mode);
});

test('the node, the group or the mount can each make a volume read-only', async () => {
  for (const side of [{ readOnlyNode: true }, { volume: { ReadOnly: true } }, { mount: { ReadOnly: true } }])
    assert.equal((await mounted(side))?.[0]?.readOnly, true, JSON.stringify(side));
});

test('a volume that cannot be mounted fails the start with the reason', async () => {
  await assert.rejects(mounted({ mounts: false }), /"fake" does not support volume_mount.*Use a driver/);
  await assert.rejects(mounted({ missing: '/srv/data' }), /\/srv\/data does not exist/);
  await assert.rejects(mounted({ volume: { Source: 'constructor' } }), /no host volume named "constructor"/);
  await assert.rejects(mounted({ mount: { Volume: 'w' } }), /no volume "w"/);
  await assert.rejects(mounted({ mount: { Volume: '$' + '{meta.where}' } }), /no volume "\$\{meta.where\}"/);
  await assert.rejects(mounted({ mount: { PropagationMode: 'shared' } }), /"shared" must be private/);
  for (const Destination of ['/', 'a/..', '/x\0'])
    await assert.rejects(mounted({ mount: { Destination } }), /is not a valid destination/);
});

test('a running task is denied if its host volume was removed, moved or made read-only', async () => {
  const running = (await mounted({})) ?? [];
  await mounted({ running });
  await assert.rejects(mounted({ running, volume: { Source: 'gone' } }), /offers no host volume/);
  await assert.rejects(mounted({ running, volume: { Source: 'data[2]' } }), /is no longer \/srv\/data/);
  await assert.rejects(mounted({ running, readOnlyNode: true }), /is now read-only/);
});

test('a task event reports a file system below a volume that is hidden or stays writable', async () => {
  const reported = async (scene: Scene): Promise<string> => {
    const events: string[] = [];
    await mounted({ mountPoint: '/srv/data/disk', events, ...scene });
    return events.join('\n');
  };
  assert.match(await reported({}), /^\/data\/disk .* can't see its files.*"host-to-task"/);
  assert.match(await reported({ driver: 'docker', readOnlyNode: true }), /^\/data\/disk .* may be writable/);
  assert.equal(await reported({ driver: 'docker' }), '');
  assert.equal(await reported({ mount: { PropagationMode: 'host-to-task' }, readOnlyNode: true }), '');
  for (const mountPoint of ['/srv/data', '/srv/data2/disk']) assert.equal(await reported({ mountPoint }), '');
});

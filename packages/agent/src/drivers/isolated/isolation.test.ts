// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocatedTaskResources, make } from '@serai/api';
import { boundingSet, defaultCapabilities, sandboxCapabilities } from './capabilities.ts';
import { parentsFirst } from './mount-points.ts';
import { maskedPaths, resolverTargetMount, stillMasked, withMountsBelow } from './root-mounts.ts';
import { containerLimitsOf } from './task-resources.ts';

const usual = { allowed: defaultCapabilities, add: [], drop: [], isRoot: false, mayBeRoot: true };

test("a non-root task gets net_bind_service plus the job's additions, and root gets the allowed capabilities", () => {
  assert.deepEqual(sandboxCapabilities(usual, 'exec'), ['net_bind_service']);
  assert.deepEqual(sandboxCapabilities({ ...usual, drop: ['ALL'], add: ['CAP_Chown'] }, 'exec'), ['chown']);
  assert.deepEqual(sandboxCapabilities({ ...usual, allowed: [] }, 'exec'), []);
  const root = sandboxCapabilities({ ...usual, isRoot: true, drop: ['mknod'] }, 'exec');
  assert.deepEqual(
    root.toSorted(),
    defaultCapabilities.filter((name) => name !== 'mknod'),
  );
  assert.throws(
    () => sandboxCapabilities({ ...usual, add: ['sys_admin'] }, 'exec'),
    /does not allow .* sys_admin/,
  );
  assert.deepEqual(sandboxCapabilities({ ...usual, allowed: ['chown', 'kill'], add: ['all'] }, 'exec'), [
    'chown',
    'kill',
  ]);
});

test('root-equivalent capabilities need a client that allows root, whatever allow_caps says', () => {
  const request = { ...usual, allowed: ['all'], mayBeRoot: false };
  assert.throws(
    () => sandboxCapabilities({ ...request, add: ['setuid'] }, 'exec'),
    /root-equivalent .* setuid/,
  );
  assert.deepEqual(sandboxCapabilities({ ...request, add: ['net_raw'] }, 'exec'), [
    'net_bind_service',
    'net_raw',
  ]);
});

test("the agent's files are masked wherever a host directory would show them", () => {
  const mounts = withMountsBelow(
    [
      ['/no/usr', '/host/usr'],
      ['/no/listed', '/listed'],
    ],
    [],
  );
  assert.deepEqual(maskedPaths(['/no/usr/var/serai', '/no/usr2', '/no/listed'], mounts), [
    '/host/usr/var/serai',
  ]);
});

test('the capability bounding set is parsed from its bit mask', () => {
  const set = boundingSet('Name:\tx\nCapBnd:\t000001fffeffffff\n');
  assert.equal(set.has('sys_resource'), false);
  assert.equal(set.has('checkpoint_restore'), true);
  assert.equal(set.size, 40);
  assert.equal(boundingSet('').size, 0);
});

test('mounts below a directory are mounted again in the task', () => {
  const points = ['/', '/usr', '/usr/local', '/usr/local', '/etc/hosts', '/usrlocal'];
  const mounts = withMountsBelow(
    [
      ['/usr', '/usr'],
      ['/etc', '/host/etc'],
    ],
    points,
  );
  assert.deepEqual(
    mounts.map(({ source, target, readOnly }) => [source, target, readOnly]),
    [
      ['/usr', '/usr', true],
      ['/usr/local', '/usr/local', true],
      ['/etc', '/host/etc', true],
      ['/etc/hosts', '/host/etc/hosts', true],
    ],
  );
});

test('names resolve even if /etc/resolv.conf is a symlink to another directory', () => {
  const directories = [
    ['/etc', '/etc'],
    ['/run/systemd/resolve', '/run/systemd/resolve'],
  ] as const;
  const sources = (resolver: string): string[] =>
    resolverTargetMount(resolver, directories).map(({ source }) => source);
  assert.deepEqual(sources('/etc/resolv.conf'), []);
  assert.deepEqual(sources('/run/systemd/resolve/stub-resolv.conf'), []);
  assert.deepEqual(sources('/run/NetworkManager/resolv.conf'), ['/run/NetworkManager/resolv.conf']);
  // A task without the host's /etc has no such symbolic link.
  assert.deepEqual(resolverTargetMount('/run/NetworkManager/resolv.conf', [['/usr', '/usr']]), []);
});

test("the memory limit is a task's hard maximum, and its requested memory is the soft limit", () => {
  const of = (CpuShares: number, MemoryMB: number, MemoryMaxMB: number) =>
    containerLimitsOf(
      make(AllocatedTaskResources, {
        Cpu: { CpuShares, ReservedCores: [1, 3] },
        Memory: { MemoryMB, MemoryMaxMB },
      }),
      { processes: 7, noSwap: true },
    );
  const megabyte = 2 ** 20;
  const same = { cores: [1, 3], processes: 7, noSwap: true };
  const plain = { cpuShares: 500, memoryBytes: 64 * megabyte, memoryReservationBytes: 0 };
  assert.deepEqual(of(500, 64, 0), { ...same, ...plain });
  assert.deepEqual(of(1, 64, 128), {
    ...same,
    cpuShares: 2,
    memoryBytes: 128 * megabyte,
    memoryReservationBytes: 64 * megabyte,
  });
  assert.equal(of(1_000_000, 64, 0).cpuShares, 262_144);
});

test('a mount is made after those that contain it, whatever their order in the job', () => {
  const targets = ['/data/wal', 'data//', '/alloc'].map((target) => ({ target }));
  assert.deepEqual(
    parentsFirst(targets).map(({ target }) => target),
    ['data//', '/alloc', '/data/wal'],
  );
});

test('a volume at a hidden path is not hidden, and one below it is rejected', () => {
  const volume = (target: string) => [
    { source: '/srv/keys', target, readOnly: true, propagation: 'private' } as const,
  ];
  const masked = ['/etc/shadow', '/etc/ssl/private'];
  assert.deepEqual(stillMasked(masked, volume('/etc/ssl/private')), ['/etc/shadow']);
  assert.deepEqual(stillMasked(masked, volume('/etc/ssl')), ['/etc/shadow']);
  assert.deepEqual(stillMasked(masked, volume('/etc/ssl/priv')), masked);
  assert.throws(
    () => stillMasked(masked, volume('/etc/ssl/private/app')),
    /the sandbox hides \/etc\/ssl\/private/,
  );
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { resolveAllocPath } from './alloc-path.ts';
import { visiblePaths } from './visible-paths.ts';

const inRoot = { allocDir: '/alloc', taskDir: '/local', secretsDir: '/secrets' };
const onNode = { allocDir: '/a/id/alloc', taskDir: '/a/id/web/local', secretsDir: '/a/id/web/secrets' };
const place = (path: string, visible = inRoot): string =>
  resolveAllocPath(path, { taskName: 'web', visible });

test("paths are resolved from the task's view of its directories", () => {
  const cases: readonly [string, string][] = [
    ['local/', 'web/local/'],
    ['x/./y', 'web/x/y'],
    ['/local/x', 'web/local/x'],
    ['/secrets/key', 'web/secrets/key'],
    ['/alloc/data/x', 'alloc/data/x'],
    ['../alloc/data', 'alloc/data'],
    ['/etc/app', 'web/etc/app'],
  ];
  for (const [path, expected] of cases) assert.equal(place(path), expected, path);
  assert.equal(place('/a/id/alloc/data', onNode), 'alloc/data');
  assert.equal(place('/a/id/web/local/x', onNode), 'web/local/x');
});

test('alloc/ is the shared directory only for a task in a chroot, as in Nomad', () => {
  const chroot = visiblePaths({} as never, 'chroot');
  for (const [path, expected] of [
    ['alloc', 'alloc'],
    ['./alloc/', 'alloc/'],
    ['alloc/data/x', 'alloc/data/x'],
    ['allocs/x', 'web/allocs/x'],
    ['local/alloc/x', 'web/local/alloc/x'],
  ] as const)
    assert.equal(place(path, chroot), expected, path);
  assert.equal(place('alloc/x', visiblePaths({} as never, 'image')), 'web/alloc/x');
  assert.equal(place('alloc/x', onNode), 'web/alloc/x');
});

test('no path leads to another task or out of the allocation', () => {
  for (const path of ['..', '../other/local', '/local/../../other', '../../x', 'x/../../..', 'a\0b'])
    assert.throws(() => place(path), /is outside the task directory/, path);
  const part = fc.constantFrom('..', '.', '', 'web', 'alloc', 'local', '/alloc', '/local', 'x', '\0');
  fc.assert(
    fc.property(fc.array(part), (parts) => {
      let found: string;
      try {
        found = place(parts.join('/'));
      } catch {
        return;
      }
      assert.match(found, /^(web|alloc)(\/|$)/);
      assert.doesNotMatch(found, /(^|\/)\.\.(\/|$)/);
    }),
  );
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskHostsFile } from './hosts-file.ts';

const lines = (...all: string[]): string => `${all.join('\n')}\n`;

test("a task's own extra hosts replace those of other tasks for the same name", () => {
  const local = '172.26.64.2 db # alloc-address';
  const remote = '10.0.0.7 db';
  const node = '10.0.0.1 node # host-gateway';
  const shared = lines('127.0.0.1 localhost', local, remote, node);
  assert.equal(taskHostsFile(shared, ['db:10.0.0.7']), lines('127.0.0.1 localhost', node, remote));
  assert.equal(
    taskHostsFile(shared, ['db:alloc-address', 'node:host-gateway']),
    lines('127.0.0.1 localhost', local, node),
  );
});

test('a keyword keeps the lines of a group file from an earlier version, and localhost is never removed', () => {
  const shared = lines('127.0.0.1 localhost', '10.0.0.1 node');
  assert.equal(
    taskHostsFile(shared, ['node:host-gateway', 'localhost:10.0.0.2']),
    `${shared}10.0.0.2 localhost\n`,
  );
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskConfigProblems } from './task-config-problems.ts';

const problems = (Driver: string, Config: Record<string, unknown>): string =>
  taskConfigProblems({ Driver, Config }, {})
    .map(({ message, isWarning }) => `${isWarning ? 'warning' : 'error'} ${message}`)
    .join();

test('a shell operator among the arguments causes a warning', () => {
  for (const driver of ['exec', 'raw_exec']) {
    assert.match(problems(driver, { command: 'make', args: ['&&', 'id'] }), /^warning .*"make" gets "&&"/);
    assert.equal(problems(driver, { command: '/bin/sh', args: ['-c', 'make && id'] }), '');
  }
});

test('a Docker volume with a third colon is accepted with a warning', () => {
  assert.match(problems('docker', { image: 'a', volumes: ['local/a:/a:rw:rprivate'] }), /^warning .*commas/);
});

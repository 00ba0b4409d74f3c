// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, ServiceCheck } from '@serai/api';
import { mockJob, mockService, mockTask } from '#testing';
import { ErrorList } from './error-list.ts';
import { validateTaskOrder } from './task-order.ts';

function problems(order: Record<string, string[]>, Hook = 'prestart'): string {
  const tasks = Object.entries(order).map(([Name, After]) =>
    mockTask({ Name, Lifecycle: { Hook, Sidecar: false, After } }),
  );
  const errors = new ErrorList();
  validateTaskOrder(errors, [...tasks, mockTask({ Name: 'main' })], mockJob());
  return errors.messages.join('\n');
}

test('a task can wait only for tasks with the same hook, and not in a cycle', () => {
  assert.equal(problems({ c: ['a', 'b'], b: ['a'], a: [] }), '');
  assert.match(problems({ a: ['main'] }), /"main", which is not a prestart task/);
  assert.match(problems({ a: ['typo'] }, 'poststart'), /"typo", which is not a poststart task/);
  assert.match(problems({ a: [], b: ['a'] }, 'poststop'), /needs the hook prestart or poststart/);
  assert.match(problems({ a: ['a'] }), /never start: a$/);
  assert.match(problems({ a: [], b: ['a', 'c'], c: ['b'] }), /never start: b, c$/);
});

test('wait_for_healthy needs a task with a check that can start earlier', () => {
  const Services = [mockService({ Checks: [make(ServiceCheck, {})] })];
  const check = (...tasks: [name: string, hook: string, awaited?: string][]): string => {
    const errors = new ErrorList();
    const all = tasks.map(([Name, Hook, awaited]) =>
      mockTask({
        Name,
        Services: Name === 'plain' ? [] : Services,
        Lifecycle: Hook === '' ? null : { Hook, Sidecar: true },
        WaitForHealthy: awaited === undefined ? [] : [awaited],
      }),
    );
    validateTaskOrder(errors, all, mockJob());
    return errors.messages.join('\n');
  };
  assert.equal(
    check(['db', 'prestart'], ['api', '', 'db'], ['web', '', 'api'], ['ping', 'poststart', 'web']),
    '',
  );
  assert.match(check(['api', '', 'typo']), /"typo", which is not a task of its group/);
  assert.match(check(['plain', ''], ['api', '', 'plain']), /"plain", which has no check/);
  assert.match(check(['db', ''], ['init', 'prestart', 'db']), /"db", whose lifecycle starts it later/);
  assert.match(check(['db', ''], ['clean', 'poststop', 'db']), /cannot be used with the hook poststop/);
  assert.match(check(['a', '', 'b'], ['b', '', 'a']), /never start: a, b$/);
});

test('only a poststart task that runs once can ignore its failure', () => {
  const isValid = (Hook: string, Sidecar: boolean): boolean => {
    const errors = new ErrorList();
    validateTaskOrder(errors, [mockTask({ Lifecycle: { Hook, Sidecar, IgnoreFailure: true } })], mockJob());
    return errors.messages.length === 0;
  };
  assert.deepEqual(
    [isValid('poststart', false), isValid('poststart', true), isValid('prestart', false)],
    [true, false, false],
  );
});

test("a Compose service can wait for another one's image check", () => {
  const tasks = [
    mockTask({ Name: 'vpn', Driver: 'docker', Services: [] }),
    mockTask({ WaitForHealthy: ['vpn'] }),
  ];
  const errors = new ErrorList();
  validateTaskOrder(errors, tasks, mockJob({ Meta: { compose_project: 'shop' } }));
  assert.deepEqual(errors.messages, []);
});

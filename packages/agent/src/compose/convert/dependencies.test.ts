// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findServiceTask, findTaskGroup } from '#model';
import { composeJobOf } from '../release/converted-job.ts';
import { convertCompose } from './convert.ts';

function converted(given: Record<string, object>) {
  const services = Object.fromEntries(
    Object.entries(given).map(([name, each]) => [name, { image: 'app:1', ...each }]),
  );
  const stack = convertCompose({ text: JSON.stringify({ name: 'shop', services }), volumes: 'host' });
  const errors = stack.findings.flatMap(({ kind, text }) => (kind === 'error' ? text : [])).join('\n');
  return { job: composeJobOf(stack, '.', 'default').job, errors };
}

const condition = 'service_healthy';
const guest = (depends_on: object) => ({ network_mode: 'service:vpn', depends_on });

test("a service in another one's network waits for its dependencies, and restarts with them", () => {
  const { job, errors } = converted({
    db: {},
    vpn: { depends_on: ['db'] },
    app: guest({ db: { condition, restart: true }, vpn: { condition } }),
  });
  assert.equal(errors, '');
  assert.deepEqual(findTaskGroup(job, 'vpn')?.DependsOn, [
    { Name: 'db', Condition: 'healthy', Restart: true },
  ]);
  assert.deepEqual(findServiceTask(job, 'app')?.WaitForHealthy, ['vpn']);
});

test('a wait that a shared network makes impossible is rejected', () => {
  const between = { db: { depends_on: ['vpn'] }, vpn: {} };
  assert.match(converted({ ...between, app: guest({ db: { condition } }) }).errors, /can't wait for db/);
  const { job, errors } = converted({ ...between, app: guest(['db']) });
  assert.deepEqual([errors, findTaskGroup(job, 'vpn')?.DependsOn], ['', undefined]);

  const web = { depends_on: { app: { condition: 'service_completed_successfully' } } };
  assert.match(converted({ vpn: {}, app: guest({}), web }).errors, /can't wait for app to complete/);
});

test('"required: false" is rejected only where Docker Compose would go on after a failure', () => {
  const errorsOf = (how: string, db = {}, web = {}): string =>
    converted({ db, web: { ...web, depends_on: { db: { condition: how, required: false } } } }).errors;
  for (const how of [condition, 'service_completed_successfully'])
    assert.match(errorsOf(how), /"required: false" would let it start although db fails/);
  assert.equal(errorsOf('service_started'), '');
  assert.equal(errorsOf(condition, { profiles: ['local'] }), '');
  assert.equal(errorsOf(condition, {}, { 'x-serai-ignore': ['required'] }), '');
});

// SPDX-License-Identifier: MPL-2.0
// Every task option of every driver has a verdict on what a tenant can do with it, and the driver behaves as it says.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { DriverRegistry } from '#drivers';
import { blockField, stringField } from '#model';
import { Supervisor } from '#supervisor';
import { VirtualClock } from '#testing';
import {
  checkCoverage,
  checkVerdict,
  confined,
  denied,
  guarded,
  harmless,
  type OptionTable,
  type Verdict,
} from './verdicts.ts';

const deps = { clock: new VirtualClock(), log: nullLogger };
const registry = new DriverRegistry(
  {
    plugins: {
      docker: { endpoint: 'unix:///nonexistent/docker.sock' },
      podman: { socket_path: '/nonexistent/podman.sock' },
    },
  },
  { ...deps, supervisor: new Supervisor({ cacheDir: '/nonexistent' }, deps), coreMhz: 1000 },
);

for (const name of registry.names) {
  const file = join(import.meta.dirname, `${name.replaceAll('_', '-')}.table.ts`);
  test(`${name}: every task option has a verdict that matches the driver's behavior`, async (t) => {
    assert.ok(existsSync(file), `driver ${name} needs a table of verdicts in ${file}`);
    const { table } = (await import(file)) as { readonly table: OptionTable<unknown> };
    // The driver lists its options when it rejects an unknown one, which shows that the table has the real schema.
    assert.throws(() => registry.get(name).parseConfig({ '?': true }), {
      message: new RegExp(`; valid keys are ${Object.keys(table.schema).join(', ')}$`),
    });
    checkCoverage(table);
    for (const option of Object.keys(table.verdicts)) await t.test(option, () => checkVerdict(table, option));
  });
}

test('an option without a verdict fails, and so does a verdict without an option', () => {
  const schema = { a: stringField(), block: blockField('block', { b: stringField() }) };
  const fine = harmless('an example');
  checkCoverage({ schema, verdicts: { a: fine, 'block.b': fine } });
  assert.throws(() => checkCoverage({ schema, verdicts: { a: fine } }), /without a verdict: block\.b/);
  assert.throws(
    () => checkCoverage({ schema, verdicts: { a: fine, 'block.b': fine, c: fine } }),
    /without an option: c/,
  );
});

test("a verdict fails when the driver's behavior does not match it", async () => {
  const check = (verdict: Verdict<unknown>, run: () => unknown): Promise<void> =>
    checkVerdict({ schema: { a: stringField() }, run, verdicts: { a: verdict } }, 'a');
  const accepts = (): string => 'escaped';
  const closed = guarded(denied({ a: 'x' }, /closed/, { open: true }));
  await assert.rejects(check(closed, accepts), /must fail with/);
  await assert.rejects(
    check(closed, () => assert.fail('closed')),
    /closed/,
  );
  await assert.rejects(check(guarded(confined({}, () => {})), accepts), /does not set a/);
  const inside = guarded(confined({ a: 'x' }, (outcome) => assert.equal(outcome, 'inside')));
  await assert.rejects(check(inside, accepts), /escaped/);
});

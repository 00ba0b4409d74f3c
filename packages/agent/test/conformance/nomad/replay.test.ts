// SPDX-License-Identifier: MPL-2.0
// Serai against the recorded results of Nomad 1.11.3. After a change to the cases, record them again:
// `npm run conformance nomad -- --record --only PART`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { dockerTaskSchema, execTaskSchema, rawExecTaskSchema } from '#model';
import { taskTemplateFunctionNames } from '#template';
import { optionsOf } from '../tenant-options/verdicts.ts';
import { configOf, optionsWithoutCase, taskCases } from './cases/tasks.ts';
import { functionsWithoutCase, templateCases } from './cases/templates.ts';
import { recorded } from './compare.ts';
import { assertExplained } from './explained.ts';
import { downloadArtifacts, renderTemplates } from './in-process.ts';
import { knownDifferences } from './known-differences.ts';
import { hasCgroupsV1, runMachine, seraiProgram, skipWithoutMachine } from './run-machine.ts';

/**
 * Facts that depend on the machine of the recording: the size of its /dev/shm, and whether its kernel applies the soft
 * limit that Docker was asked for. The request itself, `container.MemoryReservation`, is compared.
 */
const ofHost = /docker host: shm blocks$|docker \w+: limit memory\.soft_limit_in_bytes$/;
const ofCgroupsV1 = /: (limit |container\.(Cgroupns|MemorySwappiness))/;

test('templates render as in Nomad', () =>
  assertExplained('templates', recorded('templates'), renderTemplates()));

test('artifacts are downloaded as in Nomad', async () =>
  assertExplained('artifacts', recorded('artifacts'), await downloadArtifacts()));

test('jobs run as in Nomad', { skip: skipWithoutMachine(), timeout: 600_000 }, async (t) => {
  const seen = await runMachine('serai', seraiProgram, ['validation', 'events', 'tasks', 'commands']);
  for (const [part, serai] of seen)
    await t.test(part, () =>
      assertExplained(
        part,
        recorded(part),
        serai,
        hasCgroupsV1 ? ofHost : new RegExp(`${ofHost.source}|${ofCgroupsV1.source}`),
      ),
    );
});

function sets(value: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return value !== undefined;
  return [value ?? []].flat().some((item) => sets((item as Record<string, unknown>)[key], rest));
}

test('every option of docker, exec and raw_exec has a case or a reason', () => {
  const schemas = { docker: dockerTaskSchema, exec: execTaskSchema, raw_exec: rawExecTaskSchema };
  const uncovered = Object.entries(schemas).flatMap(([driver, { fields: schema }]) => {
    const configs = taskCases.filter((each) => each.driver === driver).map(configOf);
    return optionsOf(schema).flatMap((option) =>
      sets(configs, option.split('.')) ? [] : [`${driver} ${option}`],
    );
  });
  assert.deepEqual(uncovered.sort(), Object.keys(optionsWithoutCase).sort());
});

test('every template function has a case or a reason', () => {
  const words = new Set(
    templateCases
      .join(' ')
      .replace(/"(\\.|[^"\\])*"/g, '')
      .split(/\.\w+|\W/),
  );
  const uncovered = [...taskTemplateFunctionNames].filter((name) => !words.has(name));
  assert.deepEqual(uncovered.sort(), Object.keys(functionsWithoutCase).sort());
});

test('docs/compatibility.md has a row for every explained difference', () => {
  const page = readFileSync(new URL('../../../../../docs/compatibility.md', import.meta.url), 'utf8');
  assert.deepEqual(
    Object.values(knownDifferences)
      .flat()
      .map(({ row }) => row)
      .filter((row) => !page.includes(`\n| ${row}`)),
    [],
  );
});

test('a difference without an explanation fails the comparison, and so does a case that was not recorded', () => {
  const nomad = recorded('templates');
  const serai = recorded('templates');
  const compare = (changed: typeof serai) => () =>
    assertExplained('templates', nomad, { ...serai, ...changed });
  assert.throws(compare({ '{{ sprig_hello }}': { result: '=Hi' } }), /sprig_hello/);
  assert.throws(compare({ '{{ 1 }}': { result: '=1' } }), /not recorded/);
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { jobKeyProblems } from './json-keys.ts';

test('misspelled keys are reported with their line and path', () => {
  const text =
    '{\n "Job": {\n  "ID": "web",\n  "TaskGroups": [\n   {"Name": "a"},\n   {"Cuont": 2, "Tasks": [{"Drivr": "x"}]}\n  ]\n }\n}';
  assert.deepEqual(jobKeyProblems(text), [
    'line 6: Job.TaskGroups[1].Cuont is not a field of a job and is ignored. Did you mean "Count"?',
    'line 6: Job.TaskGroups[1].Tasks[0].Drivr is not a field of a job and is ignored. Did you mean "Driver"?',
  ]);
  assert.deepEqual(jobKeyProblems('{"ID": "web", "Typ": "batch"}'), [
    'line 1: Job.Typ is not a field of a job and is ignored. Did you mean "Type"?',
  ]);
});

test('duplicate keys are reported, even if they differ in case', () => {
  assert.deepEqual(
    jobKeyProblems('{"Job": {"ID": "a", "Meta": {"x": "1", "X": "2", "x": "3"}, "id": "b"}}'),
    [
      'line 1: Job.Meta.x is written twice; only the last one counts',
      'line 1: Job.ID is written twice; only the last one counts',
    ],
  );
});

test('keys that other API clients send and keys with empty values are not reported', () => {
  const quiet = [
    '{"Job": {"ID": "a", "NewThing": null, "Other": {}, "More": [ ], "Zero": 0}, "Submission": {"Source": "x"}}',
    '{"Job": {"TaskGroups": [{"Services": [{"Id": "x", "CheckRestart": {"Limit": 1}}]}]}}',
    '{"Job": {"TaskGroups": [{"Tasks": [{"Config": {"any": {"thing": 1}}, "Env": {"A": "{\\"b\\":1}"}}]}]}}',
    readFileSync(new URL('../../test/golden/jobspec/everything.api.json', import.meta.url), 'utf8'),
  ];
  for (const text of quiet) assert.deepEqual(jobKeyProblems(text), []);
});

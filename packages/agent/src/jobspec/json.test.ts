// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, seededRandom } from '#base';
import { parseJob } from './parse.ts';

const random = seededRandom(1);

function parse(value: unknown) {
  const source = typeof value === 'string' ? value : JSON.stringify(value);
  return parseJob({ source, filename: 'web.json' }, { random });
}

function refused(value: unknown): string {
  try {
    parse(value);
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    return error.message;
  }
  return assert.fail('the job was accepted');
}

test('API JSON is accepted with or without the Job wrapper', () => {
  const job = { ID: 'web', TaskGroups: [{ Name: 'g', Tasks: [{ Name: 't', KillTimeout: '30s' }] }] };
  const expected = {
    ID: 'web',
    TaskGroups: [{ Name: 'g', Tasks: [{ Name: 't', KillTimeout: 30_000_000_000 }] }],
  };
  assert.deepEqual(parse({ Job: job }), { job: expected, format: 'json', warnings: [] });
  assert.deepEqual(parse(job).job, expected);
  assert.deepEqual(parse(`\u{feff}  ${JSON.stringify(job)}`).job, expected);
});

test('null means unset, unknown keys are skipped, and keys are case-insensitive', () => {
  assert.deepEqual(parse({ job: undefined, id: 'web', Priority: null, Future: 1 }).job, { ID: 'web' });
});

test('a type error names the field', () => {
  assert.match(
    refused({ Job: { ID: 'web', Priority: 'high' } }),
    /Job\.Priority: cannot use string "high" as int/,
  );
  assert.match(
    refused({ Job: { ID: 'web', TaskGroups: [{ Name: 'g', Count: 1.5 }] } }),
    /Job\.TaskGroups\[0\]\.Count/,
  );
  assert.match(refused({ Job: 5 }), /"Job" must be a JSON object/);
});

test("a service's check_restart in API JSON is applied to its checks", () => {
  const service = {
    Name: 's',
    CheckRestart: { Limit: 3, Grace: 1000, IgnoreWarnings: false },
    Checks: [{ Name: 'a' }, { Name: 'b', CheckRestart: { Limit: 5, Grace: null } }],
  };
  const { job } = parse({ Job: { ID: 'web', TaskGroups: [{ Services: [service] }] } });
  assert.deepEqual(
    job.TaskGroups?.[0]?.Services?.[0]?.Checks?.map((check) => check?.CheckRestart),
    [
      { Limit: 3, Grace: 1000, IgnoreWarnings: false },
      { Limit: 5, Grace: 1000, IgnoreWarnings: false },
    ],
  );
});

test('HCL in JSON syntax is distinguished from API JSON', () => {
  const { job, format } = parse({
    job: {
      web: {
        datacenters: ['dc1'],
        group: { g: { count: 2, task: { t: { driver: 'raw_exec', config: { command: 'x' } } } } },
      },
    },
  });
  assert.equal(format, 'hcl2');
  assert.equal(job.ID, 'web');
  assert.equal(job.TaskGroups?.[0]?.Count, 2);
  assert.equal(job.TaskGroups?.[0]?.Tasks?.[0]?.Driver, 'raw_exec');
});

test('malformed JSON is reported with its position', () => {
  assert.match(refused('{\n  "ID": "web",\n  oops\n}'), /web\.json:3,/);
  assert.match(refused('{"ID": "web"'), /web\.json:1,/);
  assert.match(refused('[]'), /web\.json|object/);
});

test('excessively nested JSON is an error', () => {
  const deep = `{"ID":"a","TaskGroups":[{"Tasks":[{"Config":${'{"a":'.repeat(500)}1${'}'.repeat(500)}}]}]}`;
  assert.match(refused(deep), /nested deeper/);
});

test('large numbers in a driver config keep their digits, and unknown keys are reported', () => {
  const source =
    '{"ID": "web", "Typ": "x", "TaskGroups": [{"Tasks": [{"Config": {"chat": 175928847299117063}}]}]}';
  const { job, leftOut } = parseJob({ source, filename: 'web.json' }, { random: seededRandom(1) });
  assert.deepEqual(job.TaskGroups?.[0]?.Tasks?.[0]?.Config, { chat: '175928847299117063' });
  assert.match(leftOut?.[0] ?? '', /^web\.json: line 1: Job\.Typ is not a field/);
});

// SPDX-License-Identifier: MPL-2.0
// Compares template output with that of Go's text/template (1.26), which is recorded in `go.jsonl`. Error messages are
// our own.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { any, bool, duration, float, int, list, map, ptr, str, struct } from '@serai/api';
import { GoTemplate, TemplateError, toTemplateValue, type Value } from '../../../src/template/index.ts';

const Task = struct('Task', { Name: str, Config: map(any) });
const Group = struct('Group', { Name: str, Count: int, Tasks: list(ptr(Task)), Meta: map(str) });
const Job = struct('Job', {
  ID: str,
  Name: str,
  Priority: int,
  Stop: bool,
  Weight: float,
  Note: str,
  Stagger: duration,
  Datacenters: list(str),
  Groups: list(ptr(Group)),
  Empty: list(str),
  Nil: list(str),
  Meta: map(str),
  Parent: ptr(Group),
});

const job: Value = toTemplateValue(
  {
    ID: 'web',
    Name: 'web app',
    Priority: 50,
    Stop: false,
    Weight: 1.5,
    Note: '',
    Stagger: 90e9,
    Datacenters: ['dc1', 'dc2', 'dc3'],
    Groups: [
      { Name: 'front', Count: 2, Tasks: [{ Name: 'nginx', Config: { image: 'nginx:1' } }], Meta: { k: 'v' } },
      { Name: 'back', Count: 1, Tasks: null, Meta: null },
    ],
    Empty: [],
    Nil: null,
    Meta: { owner: 'team a', a: '1' },
    Parent: null,
  },
  Job,
);

interface Row {
  readonly template: string;
  readonly output?: string;
  readonly error?: string;
}

const rows = readFileSync(new URL('./go.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Row);

test('the corpus is not empty', () => {
  assert.ok(rows.length > 150);
});

for (const row of rows) {
  test(`template ${JSON.stringify(row.template)}`, () => {
    const run = (): string => GoTemplate.parse('format', row.template).run(job);
    if (row.error === undefined) assert.equal(run(), row.output ?? '');
    else
      assert.throws(
        run,
        (error) => error instanceof TemplateError && /^template: format:\d+:\d+: /.test(error.message),
      );
  });
}

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { int, list, map, ptr, routes, str, struct } from '@serai/api';
import { FakeTerminal } from '#testing';
import { parseFlags } from '../flags.ts';
import { checkDataFlags, dataFlags, printData, schemaOf } from './data.ts';

const Job = struct('Job', { ID: str, Priority: int, Meta: map(str) });
const job = { ID: 'web', Priority: 50, Meta: null };

async function shown(
  argv: readonly string[],
  value: unknown = job,
  schema: Parameters<typeof printData>[2]['schema'] = Job,
) {
  const ui = new FakeTerminal();
  const { flags } = parseFlags(dataFlags, argv);
  const done = await printData({ ui }, flags, { value, schema });
  return { done, out: ui.out };
}

const check = (...argv: string[]): Promise<void> => checkDataFlags(parseFlags(dataFlags, argv).flags);

test('without a flag nothing is printed', async () => {
  assert.deepEqual(await shown([]), { done: false, out: '' });
});

test('-json prints the object, and -t prints the rendered template', async () => {
  assert.deepEqual(await shown(['-json']), { done: true, out: `${JSON.stringify(job, null, 4)}\n` });
  assert.deepEqual(await shown(['-t', '{{.ID}} {{.Priority}} {{len .Meta}}']), {
    done: true,
    out: 'web 50 0\n',
  });
  const rows = await shown(['-t={{range .}}{{.ID}} {{end}}'], [job, job], list(ptr(Job)));
  assert.equal(rows.out, 'web web \n');
});

test('an unknown field in a template is an error with its position', async () => {
  await assert.rejects(
    shown(['-t', '{{.Nope}}']),
    /template: format:1:3: .*can't evaluate field Nope in type \*api\.Job/,
  );
});

test('conflicting or invalid output flags are reported before any request', async () => {
  await assert.rejects(check('-json', '-t', '{{.}}'), /Both json and template formatting are not allowed/);
  await assert.rejects(check('-t', ''), /template needs to be specified in golang's text\/template format/);
  await assert.rejects(check('-t', '{{.ID'), /template: format:1:6: unclosed action/);
  await assert.doesNotReject(check('-t', '{{.ID}}'));
  await assert.doesNotReject(check('-json'));
});

test("a route's response schema can be looked up", () => {
  assert.equal(schemaOf(routes.jobs.get)?.name, 'Job');
  assert.equal(schemaOf(routes.fs.cat), undefined);
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readRepository } from './repository.ts';

test("a repository's files can read each other, but no other file and no environment variable", (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const checkout = join(directory, 'checkout');
  mkdirSync(join(checkout, 'jobs'), { recursive: true });
  writeFileSync(join(directory, 'outside.txt'), 'outside');
  writeFileSync(join(checkout, 'inside.txt'), 'inside');
  symlinkSync(directory, join(checkout, 'up'));
  const evaluate = (expression: string): unknown => {
    const text = `variable "v" { default = "unset" }\njob "a" {\n meta { x = ${expression} }\n}`;
    writeFileSync(join(checkout, 'jobs/a.nomad.hcl'), text);
    const [job] = readRepository({ checkout, path: 'jobs' }).objects;
    return (job as { Spec: { Meta: { x: string } } }).Spec.Meta.x;
  };
  assert.equal(evaluate('file("../inside.txt")'), 'inside');
  assert.equal(evaluate('abspath(".")'), '/jobs');
  for (const path of ['../../outside.txt', '../up/outside.txt', join(directory, 'outside.txt')]) {
    assert.throws(() => evaluate(`file("${path}")`), /the repository has no file/);
    assert.equal(evaluate(`fileexists("${path}")`), 'false');
  }
  assert.equal(evaluate('join(",", fileset("../..", "**/*.txt"))'), 'inside.txt');
  assert.equal(evaluate('join(",", fileset("../up", "*"))'), '');
  process.env['NOMAD_VAR_v'] = 'set';
  t.after(() => delete process.env['NOMAD_VAR_v']);
  assert.equal(evaluate('var.v'), 'unset');
  assert.throws(() => readRepository({ checkout, path: 'up' }), /has no directory "up"/);
  symlinkSync(join(directory, 'outside.txt'), join(checkout, 'jobs/leak.policy.hcl'));
  assert.throws(() => evaluate('1'), /leak\.policy\.hcl/);
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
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
    const [job] = readRepository({ checkout, path: 'jobs', seed: 'a' }).objects;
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
  assert.throws(() => readRepository({ checkout, path: 'up', seed: 'a' }), /has no directory "up"/);
  symlinkSync(join(directory, 'outside.txt'), join(checkout, 'jobs/leak.policy.hcl'));
  assert.throws(() => evaluate('1'), /leak\.policy\.hcl/);
});

test('a link to a directory causes a warning whatever its name, and a link to a file does not', (t) => {
  const checkout = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(checkout, { recursive: true }));
  for (const name of ['jobs', 'shared']) mkdirSync(join(checkout, name));
  writeFileSync(join(checkout, 'jobs/a.nomad.hcl'), 'job "a" {}');
  writeFileSync(join(checkout, 'LICENSE'), '');
  symlinkSync('../LICENSE', join(checkout, 'jobs/LICENSE'));
  for (const name of ['more', 'more.d']) symlinkSync('../shared', join(checkout, 'jobs', name));
  assert.deepEqual(readRepository({ checkout, path: 'jobs', seed: 'a' }).warnings.toSorted(), [
    'more is ignored: only links to files are followed',
    'more.d is ignored: only links to files are followed',
  ]);
});

test('random functions depend only on the seed', (t) => {
  const checkout = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(checkout, { recursive: true }));
  const text = 'job "a" {\n meta {\n x = uuidv4()\n y = uuidv4()\n z = bcrypt("z", 4)\n }\n}';
  writeFileSync(join(checkout, 'a.nomad.hcl'), text);
  const values = (seed: string): unknown[] => {
    const [job] = readRepository({ checkout, path: '', seed }).objects;
    return Object.values((job as { Spec: { Meta: object } }).Spec.Meta);
  };
  assert.deepEqual(values('a'), values('a'));
  assert.equal(new Set([...values('a'), ...values('b')]).size, 6);
});

test('the error about an unused variable file names the missing job file', (t) => {
  const checkout = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(checkout, { recursive: true }));
  writeFileSync(join(checkout, 'a.nomad.hcl'), 'job "a" {}');
  writeFileSync(join(checkout, 'b.vars.hcl'), '');
  assert.throws(
    () => readRepository({ checkout, path: '', seed: 'a' }),
    /b.vars.hcl: there is no job file b.nomad.hcl/,
  );
});

// maxApplyEntries
test('a directory with more than 20,000 entries is rejected', (t) => {
  const checkout = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(checkout, { recursive: true }));
  const job = join(checkout, 'a.nomad.hcl');
  writeFileSync(job, 'job "a" {}');
  const read = () => readRepository({ checkout, path: '', seed: 'a' });
  // Hard links are faster to create than files. The job and the directory itself count too.
  for (let i = 0; i < 19_999; i++) linkSync(job, join(checkout, `${i}.txt`));
  assert.equal(read().objects.length, 1);
  linkSync(job, join(checkout, 'more.txt'));
  assert.throws(read, /more than 20000 files/);
});

test('misnamed job and variable files are rejected', (t) => {
  const checkout = mkdtempSync(join(tmpdir(), 'serai-repository-'));
  t.after(() => rmSync(checkout, { recursive: true }));
  const files = {
    'web.nomad.hcl': 'job "web" {}',
    'db.hcl': '# job "old" {}\njob "db" {}',
    'notes.hcl': '# job "old" {}\njob = "web"',
    'web.vars': '',
    'web.vars.json': '{}',
    'other.vars.json': '{}',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(checkout, name), text);
  symlinkSync('missing', join(checkout, 'link.hcl'));
  assert.throws(() => readRepository({ checkout, path: '', seed: 'a' }), {
    message: [
      'db.hcl declares a job: name it *.nomad.hcl to apply it, or move it to a hidden directory',
      'web.vars: variables are read only from web.vars.hcl',
      'web.vars.json: variables are read only from web.vars.hcl',
    ].join('\n'),
  });
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobSubmission, make } from '@serai/api';
import { seededRandom } from '#base';
import { parseJob } from './parse.ts';
import { submittedVariables, withoutSensitiveValues } from './submitted-variables.ts';

const random = seededRandom(1);

const source = `
variable "release" { default = "dev" }
variable "zones" {
  type    = list(string)
  default = ["*"]
}
variables {
  extra = {}
}
job "web" {
  datacenters = var.zones
  meta {
    release = var.release
    extra   = jsonencode(var.extra)
  }
}
`;

/** Returns the stored variables, after checking that they produce the same job as the submitted values. */
function stored(given: {
  readonly env?: Record<string, string>;
  readonly files?: readonly string[];
  readonly variables?: readonly string[];
}): ReturnType<typeof submittedVariables> {
  const varFiles = (given.files ?? []).map((text) => ({ name: 'values', text }));
  const input = { ...given, source, filename: 'web.nomad.hcl', varFiles };
  const result = submittedVariables(input);
  const again = {
    source,
    filename: input.filename,
    varFiles: [{ name: 'stored', text: result.Variables }],
    variables: Object.entries(result.VariableFlags).map(([name, value]) => `${name}=${value}`),
  };
  assert.deepEqual(parseJob(again, { random }).job, parseJob(input, { random }).job);
  return result;
}

test('values from the environment are stored as flags, as in Nomad', () => {
  const env = { NOMAD_VAR_release: '1.4.2', NOMAD_VAR_zones: '["a", "b"]' };
  assert.deepEqual(stored({ env }).VariableFlags, { release: '1.4.2', zones: '["a", "b"]' });
});

test('undeclared and overridden values from the environment are not stored', () => {
  const env = { NOMAD_VAR_password: 'secret', NOMAD_VAR_release: 'env', NOMAD_VAR_zones: '["env"]' };
  const result = stored({ env, files: ['zones = ["file"]'], variables: ['release=a=b'] });
  assert.deepEqual(result.VariableFlags, { release: 'a=b' });
  assert.deepEqual(submittedVariables({ source: '{"Job": {"ID": "web"}}', env }).VariableFlags, {});
});

test('the value of a sensitive variable is not stored from the environment', () => {
  const input = { source: 'variable "key" { sensitive = true }', env: { NOMAD_VAR_key: 'secret' } };
  assert.deepEqual(submittedVariables(input).VariableFlags, {});
});

test('variable files that can be joined keep their text', () => {
  const files = ['# Production\nrelease = "1"', 'zones = ["a"]\n'];
  assert.equal(stored({ files }).Variables, files.join('\n'));
  assert.equal(stored({ files: ['{"release": "1"}'] }).Variables, '{"release": "1"}');
});

test('the last variable file that sets a name wins', () => {
  const files = ['release = "1"\nzones = ["a"]', 'release = <<-EOT\n  two\n  lines\n  EOT\n'];
  assert.doesNotMatch(stored({ files }).Variables, /"1"/);
});

test('JSON variable files are merged with other files, and their strings stay literal', () => {
  const json = String.raw`{"release": "$${'{'}a} $$${'{'}b} %{c} \/ \b\f \\b \"  \ud83d\ude00",
    "extra": {"n":
      12345678901234567890, "list": [true, null, -1.5e3]}}`;
  stored({ files: [json, 'zones = ["a"]'] });
  stored({ files: ['{"zones": ["a"]}', json] });
});

test('a redacted submission has no sensitive value, and no value at all if it can not be examined', () => {
  const VariableFlags = { key: 'hush', size: '2' };
  const seen = (Source: string, Variables: string): unknown[] => {
    const redacted = withoutSensitiveValues(
      make(JobSubmission, { Source, Format: 'hcl2', Variables, VariableFlags }),
    );
    return [redacted.Format, redacted.VariableFlags, redacted.Variables];
  };
  const source = 'variable "key" { sensitive = true }\nvariable "size" { sensitive = false }\njob "web" {}\n';
  const kept = ['hcl2-redacted', { size: '2' }, 'size = 1\n'];
  assert.deepEqual(seen(source, '# was hush\nkey = <<E\nhush\nE\nsize = 1 # hush'), kept);
  assert.deepEqual(seen(source, '{"key": {"a": "hush"}, "size": 1}'), kept);
  assert.deepEqual(seen(source.replace('true', 'tobool("true")'), 'size = 1'), kept);
  assert.deepEqual(seen('{"variable": {"key": {"sensitive": true}}}', 'size = 1'), kept);
  assert.deepEqual(seen(source, 'size = [1\nkey = "hush"'), ['hcl2-redacted', { size: '2' }, '']);
  for (const unreadable of [`${source}{`, `${source}#${'x'.repeat(100_000)}`])
    assert.deepEqual(seen(unreadable, 'size = 1'), ['hcl2-redacted', null, '']);
  assert.deepEqual(seen(source.replace('true', 'false'), '# kept'), ['hcl2', VariableFlags, '# kept']);
});

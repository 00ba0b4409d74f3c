// SPDX-License-Identifier: MPL-2.0
// Every configuration key and every field of a job has an effect, or produces a warning or an error.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobSpec, type Schema } from '@serai/api';
import { configurationRows } from '../../../../scripts/docs/configuration.ts';
import { withoutEffect } from '../../src/config/compile/without-effect.ts';
import { checkConfig, loadConfig } from '../../src/config/index.ts';
import { ignoredJobFields } from '../../src/model/validate/warnings/ignored-fields.ts';
import { sources } from './sources.ts';

/**
 * Keys without effect, and why they need no warning. The reference lists them as such, so a key that works but whose
 * read is not recorded belongs in scripts/docs/used-keys.ts instead.
 */
const harmlessKeys: readonly (readonly [RegExp, string])[] = [
  [
    /^(disable_update_check|disable_anonymous_signature|reporting\.disable_product_usage_reporting)$/,
    'nothing is ever sent',
  ],
  [/^keyring\.<name>\.name$/, 'only a label'],
  [/^audit\.(sink\.<name>\.format|filter\.<name>\.type)$/, 'has one valid value'],
  [/^server\.auto_encrypt\.allow_tls$/, 'its block produces a warning'],
];

const samples: Readonly<Record<string, readonly unknown[]>> = {
  bool: [true],
  number: [3],
  duration: ['7m'],
  'list of strings': [['a']],
  'map of strings': [{ a: 'b' }],
};

function diagnosticsOf(key: string, value: unknown): string {
  const json = JSON.stringify(
    key
      .replace('<name>', 'x')
      .split('.')
      .reduceRight((inner, name) => ({ [name]: inner }), value),
  );
  const raw = loadConfig(
    { paths: ['a.json'] },
    { kind: () => 'file', list: () => [], read: () => Buffer.from(json) },
  );
  const { warnings, errors } = checkConfig(raw, {
    network: { hostName: 'host', addresses: [], defaultInterface: '' },
  });
  const rejections = errors.filter(({ detail }) => detail.startsWith(`${key} would restrict nothing`));
  return [...warnings, ...rejections].map(({ detail }) => detail).join('\n');
}

test('a configuration key that the agent does not read produces a warning that names it', () => {
  const unread = configurationRows().filter(({ use }) => use === 'no');
  const silent = unread.filter(({ key, type }) => {
    if (!(key in withoutEffect) && harmlessKeys.some(([pattern]) => pattern.test(key))) return false;
    const name = key.split('.').at(-1) ?? '';
    return !(samples[type] ?? ['allow']).some((value) => diagnosticsOf(key, value).includes(name));
  });
  assert.deepEqual(
    silent.map(({ key }) => key),
    [],
    'implement these, or add them to config/compile/without-effect.ts',
  );
});

/** Job fields that are only checked, by the file that rejects them or warns. Their subfields are covered too. */
const reportedFields: Readonly<Record<string, string>> = {
  'ConsulConnect.Gateway': 'mesh/job/',
  'Job.Multiregion': 'model/validate/warnings/',
  'NetworkResource.MBits': 'model/validate/warnings/',
  'Resources.IOPS': 'model/validate/warnings/',
  'Template.VaultGrace': 'model/validate/warnings/',
  'PeriodicConfig.SpecType': 'model/validate/periodic.ts',
  'Job.ConsulNamespace': 'model/canonicalize/job.ts',
};
/** Job fields that the agent does not read, and why they need no warning. */
const harmlessFields = new Map([
  ['Job.UI', 'the web UI shows it'],
  ['ConsulSidecarService.DisableDefaultTCPCheck', 'the mesh adds no such check'],
  ['ConsulUpstream.LocalBindSocketMode', 'belongs to local_bind_socket_path, which is reported'],
]);

/** Code that parses, stores, compares or prints a field without acting on it. */
const passive = /^(jobspec|cli|migrate|sentinel|model\/(validate|canonicalize|diff|tasks-updated))\b/;

function fieldsOf(schema: Schema, found = new Set<string>()): Set<string> {
  if (schema.of) return fieldsOf(schema.of(), found);
  for (const [name, field] of Object.entries(schema.fields ?? {})) {
    const key = `${schema.name}.${name}`;
    if (found.has(key) || key in reportedFields || ignoredJobFields.has(key) || harmlessFields.has(key))
      continue;
    fieldsOf(field, found.add(key));
  }
  return found;
}

// This test matches by name, so it misses an unused field that shares its name with another object's field, such as
// `Kind`.
test('a job field is read by code that acts on it, or is reported', () => {
  const own = sources().filter(({ isTest }) => !isTest);
  const read = new Set(
    own.flatMap(({ path, code }) => (passive.test(path) ? [] : (code.match(/\b[A-Z]\w*/g) ?? []))),
  );
  const nameOf = (key: string): string => key.split('.')[1] ?? '';
  assert.deepEqual(
    [...fieldsOf(JobSpec)].filter((key) => !read.has(nameOf(key))),
    [],
    'implement these, or add them to model/validate/warnings/ignored-fields.ts',
  );
  for (const [key, where] of Object.entries(reportedFields))
    assert.ok(
      own.some(({ path, code }) => path.startsWith(where) && code.includes(nameOf(key))),
      `${key} in ${where}`,
    );
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskArtifact, Template } from '@serai/api';
import { mockTask } from '#testing';
import { templateFunctionWarnings, unsupportedArtifacts } from './start-failures.ts';

test('a template that calls a refused sprig function is reported', () => {
  const warnings = (EmbeddedTmpl: string) =>
    templateFunctionWarnings(
      mockTask({ Templates: [make(Template, { EmbeddedTmpl, DestPath: 'local/a' })] }),
    );
  assert.match(
    warnings('{{ $key := sprig_genPrivateKey "rsa" }}').join(),
    /"local\/a" calls sprig_genPrivateKey/,
  );
  assert.match(warnings('{{ "HOME" | sprig_env }}').join(), /calls sprig_env,/);
  assert.deepEqual(warnings('sprig_genCA is refused. {{ env "HOME" | sprig_upper }}'), []);
});

test('an artifact from Mercurial or Google Cloud Storage is reported', () => {
  const count = (GetterSource: string) =>
    unsupportedArtifacts(mockTask({ Artifacts: [make(TaskArtifact, { GetterSource })] })).length;
  const sources = [
    'hg::https://example.com/r',
    'gcs::https://example.com/b',
    'gs://b/k',
    'git::https://example.com/r',
  ];
  assert.deepEqual(sources.map(count), [1, 1, 1, 0]);
});

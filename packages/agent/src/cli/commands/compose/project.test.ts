// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { composeNames } from '#migrate';
import { checkComposeOwner } from './project.ts';

test('a project does not take over the job of another project with the same job name', () => {
  const dotted = composeNames({ text: 'services: {}', directoryName: 'example.com' });
  const dashed = composeNames({ text: 'services: {}', directoryName: 'example-com' });
  assert.equal(dotted.job, dashed.job);
  const job = { ID: dotted.job, Meta: { compose_project: dotted.project } };
  checkComposeOwner(job, dotted.project);
  checkComposeOwner(undefined, dashed.project);
  assert.throws(() => checkComposeOwner(job, dashed.project), /belongs to the Compose project "examplecom"/);
});

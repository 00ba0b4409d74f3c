// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { withoutPluginVariables } from './plugin-variables.ts';

test("an adopted secret block keeps only its job's variables", () => {
  const added = { NOMAD_NAMESPACE: 'prod', NOMAD_JOB_ID: 'web' };
  const Secrets = [added, { ...added, REGION: 'x' }].map((Env) => ({
    Name: 's',
    Provider: 'files',
    Path: 'db',
    Config: null,
    Env,
  }));
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Secrets })] })] });
  const task = withoutPluginVariables(job).TaskGroups?.[0]?.Tasks?.[0];
  assert.deepEqual(
    task?.Secrets?.map(({ Env }) => Env),
    [null, { REGION: 'x' }],
  );
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Project, ProjectEnvName } from '@serai/api';
import { itemUses } from '#model';
import { convertCompose } from '../convert/convert.ts';
import { composeJobOf } from './converted-job.ts';
import { changedItems } from './preview.ts';

test("a dry run doesn't count the files' old value of a name that was set in the cluster", () => {
  const text = 'name: shop\nservices: { web: { image: web, environment: { URL: "db://${KEY}@${HOST}" } } }';
  const stack = convertCompose({ text, variables: { KEY: 'old', HOST: 'one' } });
  const { job } = composeJobOf(stack, '.');
  const Key = itemUses(job)[0]?.name ?? '';
  const changed = (live: string, IsEdited: boolean): number => {
    const EnvNames = [make(ProjectEnvName, { Name: 'KEY', IsEdited, Places: [{ Key, Start: 5, End: 10 }] })];
    const cluster = { record: make(Project, { EnvNames }), variable: { Items: { [Key]: live } } };
    return changedItems({ job, items: new Map([[Key, 'db://old@one']]), stack }, cluster).length;
  };
  assert.deepEqual(
    [changed('db://newer@one', true), changed('db://newer@two', true), changed('db://newer@one', false)],
    [0, 1, 1],
  );
});

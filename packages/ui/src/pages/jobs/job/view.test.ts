// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AttentionItem, Job, make } from '@serai/api';
import { shownIssues } from './view.ts';

const duo = { ID: 'duo', Namespace: 'dev' };
const items = [
  { Kind: 'task-crashing' },
  { Kind: 'requests-failing' },
  { Kind: 'job-unplaced' },
  { Kind: 'task-crashing', Namespace: 'prod' },
  { Kind: 'git-source-failing', Object: 'git-source' },
].map((fields) => make(AttentionItem, { ...duo, Object: 'job', ...fields }));
const kindsOn = (job: Job): string[] => shownIssues(job, items).map(({ Kind }) => Kind);

test("a job's page lists a crash next to other issues", () => {
  assert.deepEqual(kindsOn(make(Job, duo)), ['task-crashing', 'requests-failing']);
});

test("the page of a project's job lists every issue of its app", () => {
  const job = make(Job, { ...duo, Meta: { compose_project: 'duo' } });
  assert.deepEqual(kindsOn(job), ['task-crashing', 'requests-failing', 'job-unplaced']);
});

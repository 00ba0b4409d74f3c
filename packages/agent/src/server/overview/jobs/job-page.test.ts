// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobOverview, make } from '@serai/api';
import { type JobPageRequest, pageOfJobs } from './job-page.ts';

const all: JobPageRequest = {
  Sort: '',
  Search: '',
  States: null,
  Filter: '',
  Reverse: false,
  PerPage: 0,
  NextToken: '',
};
const job = (ID: string, of: Partial<JobOverview> = {}): JobOverview =>
  make(JobOverview, { ID, Name: ID, Namespace: 'default', State: 'healthy', Type: 'service', ...of });

/** Many of these jobs have equal sort keys. */
const many = Array.from({ length: 57 }, (_, i) =>
  job(`job-${(i * 7) % 57}`, {
    Namespace: i % 5 === 0 ? 'prod' : 'default',
    State: ['healthy', 'failing', 'stopped'][i % 3] ?? '',
    SubmitTime: Math.floor(i / 10),
    Priority: 50,
  }),
);

const ids = (found: ReturnType<typeof pageOfJobs>): string[] =>
  (found.Page.Jobs ?? []).map(({ Namespace, ID }) => `${Namespace}/${ID}`);

test('each job appears exactly once across pages, in any sort order', () => {
  for (const Sort of ['name', 'namespace', 'type', 'state', 'changed', 'priority', 'allocations']) {
    for (const Reverse of [false, true]) {
      const whole = ids(pageOfJobs(many, { ...all, Sort, Reverse }));
      const paged: string[] = [];
      for (let NextToken = ''; ; ) {
        const found = pageOfJobs(many, { ...all, Sort, Reverse, PerPage: 10, NextToken });
        paged.push(...ids(found));
        NextToken = found.NextToken;
        assert.equal(found.Page.Total, 57);
        if (NextToken === '') break;
      }
      assert.deepEqual(paged, whole, `${Sort} ${Reverse}`);
      assert.equal(new Set(paged).size, 57);
    }
  }
});

test('the next page starts at the right position if the job in the page token was deleted', () => {
  const first = pageOfJobs(many, { ...all, Sort: 'name', PerPage: 10 });
  const rest = many.filter(({ ID }) => !first.NextToken.includes(`"${ID}"`));
  const second = pageOfJobs(rest, { ...all, Sort: 'name', PerPage: 100, NextToken: first.NextToken });
  assert.equal(ids(second).length, 46);
});

test('sorting by state lists the least healthy jobs first, and each filter narrows the list', () => {
  const jobs = [job('a'), job('b', { State: 'failing' }), job('Web', { State: 'waiting', Type: 'batch' })];
  const found = (of: Partial<JobPageRequest>): string[] =>
    (pageOfJobs(jobs, { ...all, ...of }).Page.Jobs ?? []).map(({ ID }) => ID);
  assert.deepEqual(found({ Sort: 'state' }), ['b', 'Web', 'a']);
  assert.deepEqual(found({ Search: 'we' }), ['Web']);
  assert.deepEqual(found({ States: ['waiting', 'failing'], Sort: 'name' }), ['b', 'Web']);
  assert.deepEqual(found({ Filter: 'Type == "batch"' }), ['Web']);
  assert.deepEqual(pageOfJobs(jobs, { ...all, States: ['failing'] }).Page.States, {
    healthy: 1,
    failing: 1,
    waiting: 1,
  });
});

test('invalid parameters are rejected with an error that lists the valid values', () => {
  const ask = (of: Partial<JobPageRequest>) => () => pageOfJobs([job('a')], { ...all, ...of });
  assert.throws(ask({ Sort: 'size' }), /unknown sort "size": use one of name, namespace/);
  assert.throws(ask({ Sort: 'constructor' }), /unknown sort/);
  assert.throws(ask({ States: ['ill'] }), /unknown state "ill": use one of failing/);
  assert.throws(ask({ NextToken: 'x' }), /next_token is not valid/);
  assert.throws(ask({ Filter: 'Nothing == 1' }), /Nothing/);
});

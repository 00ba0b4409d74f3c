// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { AppError, UsageError } from '#base';
import { CommandFailure, describeFailure } from './failure.ts';
import { asQueryFailure } from './query-failure.ts';

const refused = new AppError('unavailable', 'cannot reach the agent', { context: { code: 'ECONNREFUSED' } });
const message = (usage: string, hasArgument: boolean, error: unknown = refused): string =>
  describeFailure(asQueryFailure(error, { usage, hasArgument })).message;

test('the queried object precedes the cause in the error', () => {
  assert.equal(message('job status [options] [job]', false), 'Error querying jobs: cannot reach the agent');
  assert.equal(message('job status [options] [job]', true), 'Error querying job: cannot reach the agent');
  assert.equal(
    message('node pool list [options]', false),
    'Error querying node pools: cannot reach the agent',
  );
  assert.equal(
    message('node status [options] [node]', true),
    'Error querying node info: cannot reach the agent',
  );
  assert.equal(message('server members [options]', false), 'Error querying servers: cannot reach the agent');
  assert.equal(message('agent-info [options]', false), 'Error querying agent info: cannot reach the agent');
  assert.equal(message('ui [options] [id]', true), 'cannot reach the agent');
});

test('the hint of the cause is preserved', () => {
  const { hint } = describeFailure(asQueryFailure(refused, { usage: 'job status', hasArgument: false }));
  assert.match(hint, /Is an agent running there/);
});

test('API errors are wrapped as query failures, and usage errors are not', () => {
  const denied = new ApiError(403, 'Permission denied');
  assert.equal(
    message('job status', false, denied),
    'Error querying jobs: Unexpected response code: 403 (Permission denied)',
  );
  const usage = new UsageError('this command takes one argument');
  assert.equal(asQueryFailure(usage, { usage: 'job status', hasArgument: false }), usage);
  const named = new CommandFailure('Error submitting job', refused);
  assert.equal(asQueryFailure(named, { usage: 'job run', hasArgument: true }), named);
});

test('without a context, the hint leads with joining an existing cluster', () => {
  assert.match(describeFailure(refused, 'none').hint, /serai context join.*serai up/);
});

test('a refused promotion says whether to wait', () => {
  const hint = (status: number, text: string): string => describeFailure(new ApiError(status, text)).hint;
  assert.match(hint(500, "rpc error: can't promote terminal deployment"), /nothing to promote/);
  assert.match(
    hint(500, '1 error occurred:\n\t* Task group "web" has 0/1 healthy allocations'),
    /Wait until/,
  );
});

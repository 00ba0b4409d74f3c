// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { AppError } from '#base';
import { apiErrorText, attempting, CommandFailure, describeFailure, isCanceled } from './failure.ts';

test('a one-line error response keeps the phrase that scripts match', () => {
  assert.equal(
    describeFailure(new ApiError(404, 'job not found\n')).message,
    'Unexpected response code: 404 (job not found)',
  );
});

test('multiple errors are printed as a list', () => {
  const text = '2 errors occurred:\n\t* Missing job ID\n\t* group "a": 1 error occurred:\n\t\t* too many\n\n';
  assert.equal(
    apiErrorText(new ApiError(500, text)),
    [
      'Unexpected response code: 500 (2 errors occurred)',
      '  * Missing job ID',
      '  * group "a": 1 error occurred:',
      '    * too many',
    ].join('\n'),
  );
});

test('unindented lines are indented', () => {
  assert.equal(apiErrorText(new ApiError(400, 'bad:\nhere')), 'Unexpected response code: 400 (bad)\n  here');
});

test('the attempted action precedes the cause, and the hint comes from the cause', async () => {
  const failed = attempting('Error submitting job', Promise.reject(new ApiError(403, 'Permission denied')));
  await assert.rejects(failed, CommandFailure);
  const { message, hint } = describeFailure(await failed.catch((error: unknown) => error));
  assert.equal(message, 'Error submitting job: Unexpected response code: 403 (Permission denied)');
  assert.match(hint, /-token or NOMAD_TOKEN/);
  assert.equal(await attempting('x', Promise.resolve(1)), 1);
});

test('a cancellation is not reported as a failure of the attempted action', async () => {
  const gaveUp = new AppError('canceled', 'request canceled');
  await assert.rejects(attempting('x', Promise.reject(gaveUp)), gaveUp);
  assert.ok(isCanceled(gaveUp));
  assert.ok(isCanceled(new DOMException('aborted', 'AbortError')));
  assert.ok(!isCanceled(new Error('x')));
  assert.ok(!isCanceled('x'));
});

test('the hint says what to do next', () => {
  const hint = (error: unknown): string => describeFailure(error).hint;
  assert.match(hint(new ApiError(500, 'No cluster leader')), /serai attention/);
  assert.match(hint(new ApiError(403, 'ACL token not found')), /does not know the token/);
  assert.equal(hint(new ApiError(403, 'Reading secret file prohibited: t/secrets')), '');
  assert.match(hint(new ApiError(404, 'ACL refusal not found')), /audit search/);
  assert.match(hint(new ApiError(500, 'No path to region')), /through gossip/);
  assert.match(hint(new ApiError(500, 'x: removing the primary key is not allowed')), /use <key>/);
  assert.match(hint(new ApiError(413, '')), /size/);
  assert.match(hint(new ApiError(429, '')), /try again/);
  assert.equal(hint(new ApiError(404, 'x')), '');
  assert.equal(hint(new AppError('unavailable', 'x', { context: { code: 'ETIMEDOUT' } })), '');
  assert.equal(hint('text'), '');
});

test('a connection error gives only the hints that apply to the address and the machine', () => {
  const plainHttp = new ApiError(400, 'Client sent an HTTP request to an HTTPS server.');
  const refused = new AppError('unavailable', 'x', { context: { code: 'ECONNREFUSED' } });
  const remedies = ['sudo', 'https://', 'context invite', '"serai up" starts', '"serai up" saves', '-dev'];
  for (const [error, target, ...expected] of [
    [plainHttp, 'given', 'https://'],
    [plainHttp, 'none', 'https://'],
    [plainHttp, 'root', 'sudo'],
    [plainHttp, 'server', '"serai up" saves'],
    [plainHttp, 'client', 'context invite'],
    [refused, 'given', '"serai up" starts'],
    [refused, 'none', 'context invite', '"serai up" starts'],
    [refused, 'root', 'sudo'],
    [refused, 'server', '"serai up" starts'],
  ] as const) {
    const { hint } = describeFailure(new CommandFailure('Error querying jobs', error), target);
    assert.deepEqual(
      remedies.filter((each) => hint.includes(each)),
      expected,
      hint,
    );
  }
});

test('a missing file is reported without the name of the system call', () => {
  const error = new Error("ENOENT: no such file or directory, stat '/a/b.snap'");
  assert.equal(describeFailure(error).message, '/a/b.snap: no such file or directory');
});

test('"serai up" is advised only for a saved address on this machine', () => {
  const hintFor = (isRemote: boolean): string => {
    const context = { code: 'ECONNREFUSED', source: 'context.json', isRemote };
    return describeFailure(new AppError('unavailable', 'refused', { context })).hint;
  };
  assert.match(hintFor(false), /"serai up" starts that agent again/);
  assert.doesNotMatch(hintFor(true), /serai up/);
});

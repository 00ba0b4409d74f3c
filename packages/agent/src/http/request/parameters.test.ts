// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { AppError } from '#base';
import { readToken } from '../dialects/nomad.ts';
import { maxQueryParameters } from '../limits.ts';
import { readOptions, writeOptions } from './options.ts';
import { decodeParameters } from './parameters.ts';
import { parseSearch, parseTarget, quoted } from './target.ts';

const defaults = { region: 'eu', token: 't' };
const search = (text: string): URLSearchParams => parseSearch(text);

test('a request target is split and decoded', () => {
  assert.deepEqual(parseTarget('/v1/jobs?a=%20b'), { path: '/v1/jobs', search: 'a=%20b' });
  assert.deepEqual(parseTarget('/v1/job/a%2Fb%20c'), { path: '/v1/job/a/b c', search: '' });
  for (const bad of ['', '*', 'http://x/v1', '/%', '/%80'])
    assert.throws(() => parseTarget(bad), AppError, bad);
  // The path is accepted, so that the error is about an unknown object rather than an unknown path.
  assert.equal(parseTarget('/v1/job/a%00%0A').path, '/v1/job/a\0\n');
});

test('user input is truncated before it is displayed', () => {
  assert.equal(quoted('a"b'), '"a\\"b"');
  assert.equal(quoted('x'.repeat(500)).length, 103);
});

test('the number of query parameters is limited', () => {
  assert.equal(search(Array(maxQueryParameters).fill('a=1').join('&')).size, maxQueryParameters);
  assert.throws(
    () =>
      search(
        Array(maxQueryParameters + 1)
          .fill('a=1')
          .join('&'),
      ),
    /more than 256/,
  );
});

test('parameters are decoded to their declared types, with defaults', () => {
  assert.deepEqual(decodeParameters(routes.fs.logs.query, search('task=web&follow=T&offset=-3&type=')), {
    task: 'web',
    type: undefined,
    follow: true,
    plain: false,
    offset: -3,
    origin: 'start',
  });
  assert.deepEqual(decodeParameters(routes.fs.stream.query, search('follow=0')), {
    path: undefined,
    follow: false,
    offset: undefined,
    origin: 'start',
  });
  assert.deepEqual(decodeParameters(routes.agent.setServers.query, search('address=a&address=&address=b')), {
    address: ['a', 'b'],
  });
});

test('the first value of a repeated parameter is used', () => {
  assert.equal(decodeParameters(routes.jobs.list.query, search('meta=true&meta=false'))['meta'], true);
});

test('invalid numbers are rejected', () => {
  for (const bad of ['1.5', '0x1', '1e3', ' 1', '99999999999999999999', 'NaN', '-'])
    assert.throws(
      () => decodeParameters(routes.fs.readAt.query, search(`offset=${encodeURIComponent(bad)}`)),
      { code: 'invalid', message: /^Failed to parse value of "offset" \(.*\) as an int$/ },
      bad,
    );
  assert.throws(() => decodeParameters(routes.jobs.submission.query, search('version=-1')), /as a uint$/);
});

test('a timestamp parameter may exceed the safe integer range', () => {
  const { query } = routes.keyring.rotate;
  assert.equal(
    decodeParameters(query, search('publish_time=1797955685116567000'))['publish_time'],
    1797955685116567000,
  );
  assert.throws(() => decodeParameters(query, search('publish_time=9999999999999999999')), /as a uint$/);
  assert.throws(() => decodeParameters(routes.jobs.submission.query, search('version=9007199254740993')));
});

test('read options are parsed from the query string', () => {
  const text =
    'region=us&namespace=*&index=12&wait=1m30s&stale=true&prefix=p&filter=f&per_page=4&next_token=n&reverse=true';
  assert.deepEqual(readOptions(search(text), defaults), {
    Region: 'us',
    Namespace: '*',
    MinQueryIndex: 12,
    MaxQueryTime: 90_000_000_000,
    AllowStale: true,
    Prefix: 'p',
    Filter: 'f',
    AuthToken: 't',
    PerPage: 4,
    NextToken: 'n',
    Reverse: true,
    Forwarded: false,
  });
});

test('missing or empty options get their defaults', () => {
  for (const text of ['', 'region=&namespace=&index=&wait=&prefix=&filter=&per_page=&next_token=&reverse=']) {
    const options = readOptions(search(text), defaults);
    assert.deepEqual([options.Region, options.Namespace, options.MinQueryIndex], ['eu', 'default', 0]);
    assert.deepEqual([options.AllowStale, options.PerPage, options.Reverse], [false, 0, false]);
  }
});

test('stale is enabled without a value, but reverse is not', () => {
  assert.equal(readOptions(search('stale'), defaults).AllowStale, true);
  assert.equal(readOptions(search('stale=false'), defaults).AllowStale, false);
  for (const text of ['reverse', 'reverse=1', 'reverse=TRUE'])
    assert.equal(readOptions(search(text), defaults).Reverse, false);
});

test('a negative wait becomes zero, and an oversized index is clamped to the maximum', () => {
  assert.equal(readOptions(search('wait=-5s'), defaults).MaxQueryTime, 0);
  assert.equal(
    readOptions(search('index=18446744073709551615'), defaults).MinQueryIndex,
    Number.MAX_SAFE_INTEGER,
  );
  for (const bad of ['index=-1', 'index=1.5', 'index=x', 'index=999999999999999999999'])
    assert.throws(() => readOptions(search(bad), defaults), /^AppError: Invalid index$/);
  for (const bad of ['wait=x', 'wait=5', 'wait=5parsecs'])
    assert.throws(() => readOptions(search(bad), defaults), /^AppError: Invalid wait time$/);
  for (const bad of ['per_page=-1', 'per_page=2147483648', 'per_page=x'])
    assert.throws(() => readOptions(search(bad), defaults), /as an int32$/);
});

test('write options are parsed from the query string', () => {
  assert.deepEqual(writeOptions(search('idempotency_token=i&namespace=n'), defaults), {
    Region: 'eu',
    Namespace: 'n',
    AuthToken: 't',
    IdempotencyToken: 'i',
    Forwarded: false,
  });
});

test('a token is trimmed, and an empty token counts as absent', () => {
  assert.equal(readToken({ 'x-nomad-token': ' a ' }), 'a');
  assert.equal(readToken({ 'x-nomad-token': '  ', authorization: 'BEARER b' }), 'b');
  assert.equal(readToken({ authorization: 'Bearer' }), '');
  assert.equal(readToken({ authorization: `Bearer ${'x'.repeat(60_000)}` }).length, 60_000);
});

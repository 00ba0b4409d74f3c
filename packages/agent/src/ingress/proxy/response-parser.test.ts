// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { requestHead } from './http1-connection.ts';
import { ResponseParser } from './response-parser.ts';

/** Parses a response that arrives in parts of a size, or of several sizes in turn. */
function parse(text: string, size: number | readonly number[] = text.length, isHead = false) {
  const result = { status: 0, headers: {}, body: '', trailers: {}, isComplete: false, isReusable: false };
  const parser = new ResponseParser(
    {
      onHead: (status, headers) => Object.assign(result, { status, headers }),
      onBody: (chunk) => Object.assign(result, { body: result.body + chunk.toString('latin1') }),
      onEnd: (last, trailers = {}) =>
        Object.assign(result, {
          body: result.body + (last?.toString('latin1') ?? ''),
          trailers,
          isComplete: true,
        }),
      onSwitch: (headers, rest) =>
        Object.assign(result, { status: 101, headers, body: `${rest}`, isComplete: true }),
    },
    isHead,
  );
  const sizes = [size].flat();
  for (let at = 0, part = 0; at < text.length && !result.isComplete; part++) {
    const end = at + (sizes[part % sizes.length] ?? 1);
    parser.push(Buffer.from(text.slice(at, end), 'latin1'));
    at = end;
  }
  if (!result.isComplete) parser.close();
  return { ...result, isReusable: parser.isReusable };
}

const ok = 'HTTP/1.1 200 OK\r\n';
const chunked = `${ok}Transfer-Encoding: chunked\r\n\r\n`;

test('a response has the same result however its bytes are split', () => {
  for (const [text, body, isReusable] of [
    [`${ok}Content-Length: 5\r\n\r\nhello`, 'hello', true],
    ['HTTP/1.1 200\nContent-Length: 5\nContent-Length: 5\n\nhello', 'hello', false],
    [`${ok}Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello`, 'hello', true],
    [`${chunked}2\r\na\r\n0\r\n\r\n`, 'a\r', false],
    [`HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n${ok}Content-Length: 0\r\n\r\n`, '', true],
    [`${chunked}2;x=y\r\nhe\r\nA\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n`, 'he0123456789', true],
    [`${ok}\r\nuntil\r\n\r\nthe end`, 'until\r\n\r\nthe end', false],
    [`${ok}Connection: close\r\nContent-Length: 1\r\n\r\na`, 'a', false],
    [`${ok}Keep-Alive: timeout=1\r\nContent-Length: 1\r\n\r\na`, 'a', false],
    ['HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\na', 'a', false],
    ['HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n', '', true],
    ['HTTP/1.1 204 No Content\r\nContent-Length: 0\r\n\r\n', '', true],
    ['HTTP/1.1 204 No Content\r\nContent-Length: 9\r\n\r\n', '', false],
    ['HTTP/1.1 204 No Content\r\nTransfer-Encoding: chunked\r\n\r\n', '', false],
    ['HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 1\r\n\r\na', 'a', true],
    ['HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n', '', false],
    [`${ok}Keep-Alive: max=5, timeout=1\r\nContent-Length: 1\r\n\r\na`, 'a', false],
  ] as const) {
    const whole = parse(text);
    assert.deepEqual([whole.body, whole.isComplete, whole.isReusable], [body, true, isReusable], text);
    for (let size = 1; size < text.length; size++)
      assert.deepEqual(parse(text, size), whole, `${size}: ${text}`);
  }
});

test('headers are lowercased and joined, except for cookies, and keep bytes that look like spaces', () => {
  const lines =
    'A: 1\r\na:\t2 \r\nSet-Cookie: x\r\nSet-Cookie: y\r\nETag: 1\r\nETag: 2\r\nConstructor: \xc3\xa0\r\n';
  assert.deepEqual(parse(`${ok}${lines}\r\n`).headers, {
    a: '1, 2',
    'set-cookie': ['x', 'y'],
    etag: '1',
    constructor: '\xc3\xa0',
  });
  assert.deepEqual(parse(`${chunked}0\r\nSum: 1\r\nContent-Length: 1\r\n\r\n`).trailers, { sum: '1' });
  assert.deepEqual(parse('HTTP/1.1 204 No Content\r\nContent-Length: 9\r\n\r\n').headers, {});
});

test('a response that is cut off is not complete, and one with surplus bytes ends its connection', () => {
  for (const text of [ok, `${ok}Content-Length: 5\r\n\r\nhell`, `${chunked}1\r\na\r\n`])
    assert.equal(parse(text).isComplete, false, text);
  assert.equal(parse(`${ok}Content-Length: 1\r\n\r\nab`).isReusable, false);
  assert.equal(parse(`${ok}Content-Length: 9\r\n\r\n`, 99, true).isComplete, true);
  assert.equal(parse('HTTP/1.1 101 Switching\r\nUpgrade: derp\r\n\r\nfirst').body, 'first');
});

test('a response whose end is in doubt is rejected', () => {
  for (const text of [
    'nonsense\r\n\r\n',
    `${ok}Content-Length: 1\r\nContent-Length: 2\r\n\r\n`,
    `${ok}Content-Length: -1\r\n\r\n`,
    `${ok}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n`,
    `${ok}Transfer-Encoding: gzip\r\n\r\n`,
    `${ok}Content-Length : 1\r\n\r\n`,
    `${ok}A: 1\r\n folded\r\n\r\n`,
    `${ok}A: 1\rB: 2\r\n\r\n`,
    `${chunked}x\r\n`,
    `${chunked}1\r\nab\r\n`,
  ])
    assert.throws(() => parse(text), /the response has/, text);
});

test('limit: a response has at most 64 KiB of headers, after at most 16 informational ones', () => {
  const withHeader = (bytes: number): string => `${ok}A: ${'a'.repeat(bytes)}\r\n\r\n`;
  assert.equal(parse(withHeader(65_000), 4_096).status, 200);
  for (const size of [4_096, 70_000]) assert.throws(() => parse(withHeader(66_000), size), /too large/);
  const after = (count: number): string => `${'HTTP/1.1 100 Continue\r\n\r\n'.repeat(count)}${ok}\r\n`;
  assert.equal(parse(after(16)).status, 200);
  assert.throws(() => parse(after(17)), /too many informational/);
});

/** Pieces that look like the framing of a response. */
const noise = fc.constantFrom(
  ...['\r', '\n', '\r\n', '0\r\n\r\n', ok, ':', ' ', ';', '1', 'f', '\0', '\xff'],
  ...['Content-Length: 1\r\n', 'Transfer-Encoding: chunked\r\n'],
);
const partSizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });
const validResponse = fc
  .record({
    interim: fc.array(fc.constantFrom(100, 102, 103), { maxLength: 2 }),
    status: fc.constantFrom(200, 204, 304, 404),
    isHead: fc.boolean(),
    isChunked: fc.boolean(),
    eol: fc.constantFrom('\r\n', '\n'),
    chunks: fc.array(fc.string({ unit: noise, minLength: 1 }), { maxLength: 4 }),
  })
  .map(({ interim, status, isHead, isChunked, eol, chunks }) => {
    const content = chunks.join('');
    const framing = isChunked ? 'Transfer-Encoding: chunked' : `Content-Length: ${content.length}`;
    const head = [
      ...interim.flatMap((each) => [`HTTP/1.1 ${each} Wait`, '']),
      ...[`HTTP/1.1 ${status} Text`, status === 204 ? 'A: 1' : framing, '', ''],
    ].join(eol);
    if (isHead || status === 204 || status === 304) return { text: head, status, isHead, eol, body: '' };
    const framed = [...chunks, ''].map((chunk) => `${chunk.length.toString(16)}${eol}${chunk}${eol}`);
    return { text: head + (isChunked ? framed.join('') : content), status, isHead, eol, body: content };
  });

test('any valid response ends exactly at its last byte, whatever its body looks like', () => {
  fc.assert(
    fc.property(validResponse, partSizes, fc.nat(), ({ text, status, isHead, eol, body }, sizes, cut) => {
      const got = parse(text, sizes, isHead);
      assert.deepEqual(
        [got.status, got.body, got.isComplete, got.isReusable],
        [status, body, true, eol === '\r\n'],
      );
      assert.equal(parse(text.slice(0, cut % text.length), sizes, isHead).isComplete, false);
      const followed = parse(text + text, 2 * text.length, isHead);
      assert.deepEqual([followed.body, followed.isReusable], [body, false]);
    }),
    { numRuns: 500 },
  );
});

test('a damaged response is rejected or read in one way, however it is split, and keeps to its length', () => {
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), noise), { minLength: 1, maxLength: 3 });
  fc.assert(
    fc.property(validResponse, edits, partSizes, ({ text, isHead }, changes, sizes) => {
      let damaged = text;
      for (const [at, removed, added] of changes)
        damaged = damaged.slice(0, at % text.length) + added + damaged.slice((at % text.length) + removed);
      const outcome = (size: number | readonly number[]) => {
        try {
          // Whether surplus bytes are seen depends on the split, also after a switch of protocols.
          const parsed = parse(damaged, size, isHead);
          return { ...parsed, body: parsed.status === 101 ? '' : parsed.body, isReusable: undefined };
        } catch (error) {
          assert.match(String(error), /the response has/);
          return undefined;
        }
      };
      const whole = outcome(damaged.length);
      assert.deepEqual(outcome(sizes), whole);
      const headers = new Map(Object.entries({ ...whole?.headers, ...whole?.trailers }));
      assert.doesNotMatch([...headers].join(), /[\r\n\0]/);
      if (whole?.isComplete && whole.body !== '' && headers.has('content-length'))
        assert.equal(whole.body.length, Number(headers.get('content-length')));
    }),
    { numRuns: 2_000 },
  );
});

test('no part of a request can start another line', () => {
  const request = {
    method: 'POST',
    path: '/',
    authority: 'a.test',
    headers: {},
    hasBody: false,
    upgrade: undefined,
  };
  assert.equal(requestHead(request), 'POST / HTTP/1.1\r\nhost: a.test\r\ncontent-length: 0\r\n\r\n');
  for (const change of [{ path: '/ HTTP/1.1' }, { authority: 'a\n' }, { headers: { a: ['1', '2\r\nb: 3'] } }])
    assert.throws(() => requestHead({ ...request, ...change }), /invalid character/);
});

// SPDX-License-Identifier: MPL-2.0
// Fuzzes the response parser against Node's HTTP client. If the ingress misjudged where a response ends, the rest would
// become the response to another client's request.

import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { ResponseParser } from './response-parser.ts';

/** An accepted response. `end` is the number of bytes that had arrived when it was complete. */
interface Reading {
  readonly status: number;
  readonly body: string;
  readonly end: number | 'close';
}

function readByParser(parts: readonly string[], method: string) {
  let status = 0;
  let body = '';
  let end = 0;
  let isOver = false;
  const onBody = (chunk?: Buffer): void => {
    body += chunk?.toString('latin1') ?? '';
  };
  const onHead = (code: number): void => {
    status = code;
  };
  const onEnd = (last?: Buffer): void => {
    onBody(last);
    isOver = true;
  };
  const parser = new ResponseParser(
    { onHead, onBody, onEnd, onSwitch: () => onHead(101) },
    method === 'HEAD',
  );
  const accepted = (at: Reading['end']) => ({
    reading: { status, body, end: at },
    isReusable: parser.isReusable,
  });
  try {
    for (const part of parts) {
      parser.push(Buffer.from(part, 'latin1'));
      end += part.length;
      if (status === 101) return undefined;
      if (isOver) return accepted(end);
    }
  } catch (error) {
    assert.match(String(error), /the response has/);
    return undefined;
  }
  return parser.close() ? accepted('close') : undefined;
}

async function readByNode(parts: readonly string[], method: string): Promise<Reading | undefined> {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  let response: IncomingMessage | undefined;
  let body = '';
  let end = 0;
  const sent = request({ method, createConnection: () => socket }, (received) => {
    response = received.on('error', () => {});
    received.on('data', (chunk: Buffer) => {
      body += chunk.toString('latin1');
    });
  });
  sent.on('error', () => {}).end();
  await setImmediate();
  try {
    for (const part of [...parts, null]) {
      if (socket.destroyed) break;
      socket.push(part, 'latin1');
      end += part?.length ?? 0;
      await setImmediate();
      if (response?.complete)
        return { status: response.statusCode ?? 0, body, end: part === null ? 'close' : end };
    }
    return undefined;
  } finally {
    socket.destroy();
  }
}

/** Splits a text into parts of the given sizes, and at the given offsets. */
function split(text: string, sizes: readonly number[], offsets: readonly number[] = []): string[] {
  const cuts = new Set(offsets.filter((at) => at < text.length));
  for (let at = 0, part = 0; at < text.length; at += sizes[part++ % sizes.length] ?? 1) cuts.add(at);
  return [...cuts].sort((a, b) => a - b).map((at, index, all) => text.slice(at, all[index + 1]));
}

const noise = fc.oneof(
  fc.constantFrom(...'\r\n\t :;,="\\+-019fx\0\x0b\x7f\xa0', '', '\r\n', '\r\n\r\n', '0\r\n\r\n'),
  fc.constantFrom('HTTP/1.1 200 OK\r\n', 'Content-Length: 1\r\n', 'Transfer-Encoding: chunked\r\n'),
);
const rarely = (...texts: string[]) =>
  fc.oneof({ arbitrary: fc.constant(''), weight: 4 }, { arbitrary: fc.constantFrom(...texts), weight: 1 });
const field = rarely(
  'A: b\r\n',
  'Content-Length: 0\r\n',
  'Content-Length: 3\r\n',
  'Transfer-Encoding: chunked\r\n',
  'Transfer-Encoding: gzip\r\n',
  'Connection: close\r\n',
  'Connection: keep-alive\r\n',
  'Connection: upgrade\r\nUpgrade: a\r\n',
);
const responses = fc
  .record({
    interim: rarely('100', '102', '103', '199'),
    version: fc.constantFrom('1.1', '1.1', '1.1', '1.0'),
    status: fc.constantFrom(200, 200, 200, 204, 205, 304, 404),
    framing: fc.constantFrom('chunks', 'chunks', 'length', 'none'),
    fields: fc.record({ interim: field, head: field, trailer: field }),
    padding: rarely(' ', '\t'),
    extension: rarely(';a', ';a=b', ';a="b c"', ';a="b\n"', ' ', ';'),
    chunks: fc.array(fc.string({ unit: noise, maxLength: 3 }), { maxLength: 3 }),
    edits: fc.array(fc.tuple(fc.noBias(fc.nat()), fc.nat(2), noise), { maxLength: 2 }),
  })
  .map(({ interim, version, status, framing, fields, padding, extension, chunks, edits }) => {
    const content = chunks.join('');
    const framed = chunks.map((each) => each && `${each.length.toString(16)}${extension}\r\n${each}\r\n`);
    let text = interim && `HTTP/1.1 ${interim} Wait\r\n${fields.interim}\r\n`;
    text += `HTTP/${version} ${status} Text\r\n${fields.head}`;
    text += {
      chunks: `Transfer-Encoding: chunked${padding}\r\n\r\n${framed.join('')}0\r\n${fields.trailer}\r\n`,
      length: `Content-Length: ${content.length}${padding}\r\n\r\n${content}`,
      none: `\r\n${content}`,
    }[framing];
    for (const [at, removed, added] of edits)
      text = text.slice(0, at % text.length) + added + text.slice((at % text.length) + removed);
    return text;
  });

test("a response ends where Node's client ends it, and one that Node rejects ends its connection", async () => {
  const seen = { both: 0, onlyOurs: 0, reused: 0 };
  const methods = fc.constantFrom('GET', 'GET', 'GET', 'HEAD');
  const partSizes = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 });
  await fc.assert(
    fc.asyncProperty(responses, methods, partSizes, async (text, method, sizes) => {
      const ours = readByParser([...text], method);
      if (!ours) return;
      const { end } = ours.reading;
      // The last byte arrives alone, so that an end at any other byte shows.
      const parts = split(text, sizes, end === 'close' ? [] : [end - 1, end]);
      assert.deepEqual(readByParser(parts, method), ours);
      const nodes = await readByNode(parts, method);
      seen[nodes ? 'both' : 'onlyOurs']++;
      if (ours.isReusable) seen.reused++;
      if (nodes) assert.deepEqual(ours.reading, nodes);
      else if (ours.isReusable) {
        // A repeated length leaves no doubt (RFC 9110 8.6), so Node must agree once it is stated only once.
        const once = text.replace(
          /(?<=^content-length:\s*(\d+)\s.*)^content-length(?=:\s*\1\s)/gims,
          (name, _length, at) =>
            at < Number(end) - ours.reading.body.length ? 'x'.repeat(name.length) : name,
        );
        assert.deepEqual(await readByNode([...once], method), ours.reading);
      }
    }),
    { numRuns: 5_000 },
  );
  assert.ok(Math.min(...Object.values(seen)) > 50, JSON.stringify(seen));
});

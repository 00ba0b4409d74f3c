// SPDX-License-Identifier: MPL-2.0
// For any text, the parser returns a job or an error message.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type Input, JobSpec } from '@serai/api';
import fc from 'fast-check';
import { AppError, seededRandom } from '#base';
import { formatHcl, parseJob, toApiJob } from '#jobspec';
import { canonicalizeJob } from '#model';
import { anyUnicodeCharacter } from '#testing';
import { arbitraryInput } from '../arbitrary-object.ts';

const runs = { numRuns: 200 };
const random = seededRandom(1);
const everything = readFileSync(
  new URL('../../golden/jobspec/everything.nomad.hcl', import.meta.url),
  'utf8',
);

/** Returns the parsed job, or an error message that names the file. */
function outcome(source: string): unknown {
  try {
    return parseJob({ source, filename: 'fuzz.nomad' }, { random }).job;
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    assert.equal(error.code, 'invalid');
    assert.ok(error.message.length > 0);
    return undefined;
  }
}

const tokens = fc.constantFrom(
  'job',
  'group',
  'task',
  'variable',
  'locals',
  'dynamic',
  'content',
  'for_each',
  '"a"',
  '"${',
  '}',
  '{',
  '[',
  ']',
  '(',
  ')',
  '=',
  '==',
  '<<EOF',
  'EOF',
  '\n',
  ',',
  '.',
  '*',
  '1',
  '-',
  'null',
  'true',
  'for',
  'in',
  ':',
  '=>',
  '...',
  '?',
  '#',
  '/*',
  '%{',
  '"',
  'config',
  'meta',
  'var.a',
  'local.a',
  'file("x")',
  '\\',
  '\u{1f600}',
  '\0',
);

test('any sequence of words and brackets is parsed without crashing', () => {
  fc.assert(
    fc.property(fc.array(tokens, { maxLength: 60 }), (words) => void outcome(words.join(' '))),
    runs,
  );
});

test('arbitrary text is parsed without crashing', () => {
  fc.assert(
    fc.property(fc.string({ unit: anyUnicodeCharacter(fc), maxLength: 200 }), (text) => void outcome(text)),
    runs,
  );
});

test('a job file with deleted or duplicated parts is parsed without crashing', () => {
  const place = fc.nat(everything.length);
  fc.assert(
    fc.property(place, place, fc.boolean(), (a, b, double) => {
      const from = Math.min(a, b);
      const to = Math.max(a, b);
      const piece = double ? everything.slice(from, to).repeat(2) : '';
      outcome(everything.slice(0, from) + piece + everything.slice(to));
    }),
    { numRuns: 60 },
  );
});

/**
 * Serializes a job without whitespace. Unknown references stay in the job as written, so their whitespace may change.
 */
function withoutBlanks(job: unknown): string {
  return JSON.stringify(job).replace(/\s/g, '');
}

test('formatting preserves the meaning of any file that parses', () => {
  fc.assert(
    fc.property(fc.array(tokens, { maxLength: 12 }), (words) => {
      const source = `job "x" {\n  name = ${words.join(' ')}\n}\n`;
      const before = outcome(source);
      if (before !== undefined)
        assert.equal(withoutBlanks(outcome(formatHcl(source))), withoutBlanks(before));
    }),
    runs,
  );
});

test("every job round-trips through the API's JSON", () => {
  fc.assert(
    fc.property(arbitraryInput(JobSpec), (value) => {
      const spec = { ...(value as Input<JobSpec>), ID: 'web' };
      const source = JSON.stringify(toApiJob(spec));
      const again = parseJob({ source, filename: 'fuzz.json' }, { random });
      assert.equal(again.format, 'json');
      assert.deepEqual(withoutServerFields(again.job), withoutServerFields(spec));
    }),
    runs,
  );
});

/** Removes a service's namespace, which the servers set and which is not part of the API's job. */
function withoutServerFields(spec: Input<JobSpec>): unknown {
  return JSON.parse(
    JSON.stringify(canonicalizeJob(spec)),
    function reviver(this: object, key, value: unknown) {
      return key === 'Namespace' && 'OnUpdate' in this ? undefined : value;
    },
  );
}

// SPDX-License-Identifier: MPL-2.0
// Parsing corrupted copies of real job files yields a job or an error with a location, within a bounded number of
// steps.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError, seededRandom } from '#base';
import { defaultLimits } from '#hcl';
import { formatHcl, parseJob } from '#jobspec';
import { canonicalizeJob, validateJob } from '#model';

const random = seededRandom(1);
const folder = new URL('../../golden/jobspec/corpus/', import.meta.url);
const files = readdirSync(folder)
  .filter((name) => name.endsWith('.hcl'))
  .map((name) => readFileSync(new URL(name, folder), 'utf8'));

/** Far more than any of the files needs, and far less than a hostile file could consume. */
const limits = { ...defaultLimits, steps: 200_000, stringLength: 200_000, collectionLength: 5_000 };

/** Returns the result of parsing a text. Throws unless it is a job or one of the parser's own errors. */
function outcome(source: string): string {
  try {
    const { job } = parseJob({ source, filename: 'fuzz.nomad' }, { random, limits });
    return JSON.stringify(validateJob(canonicalizeJob(job)));
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    assert.equal(error.code, 'invalid');
    assert.match(error.message, /\S/);
    return error.message;
  }
}

function formatted(source: string): string | undefined {
  try {
    return formatHcl(source);
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    return undefined;
  }
}

const pieces = fc.constantFrom(
  ...['"', '{', '}', '[', ']', '(', ')', '${', '%{', '~}', '<<EOF\n', '<<-EOF\n', '\nEOF\n', '\n', '=', ','],
  ...[
    '...',
    '/*',
    '*/',
    '#',
    '\\',
    '\\u00',
    'null',
    '-1',
    '1e999',
    '""',
    '\0',
    '\u{feff}',
    '\ud83d',
    'e\u0301',
  ],
  ...[
    'dynamic "x" {\n for_each = range(9999999)\n content {}\n}\n',
    'variable "v" {}\n',
    '${var.x}',
    'file("x")',
  ],
);

const damage = fc.record({
  place: fc.double({ min: 0, max: 1, noNaN: true }),
  cut: fc.oneof(fc.constant(0), fc.nat(5), fc.nat(200)),
  insert: fc.oneof(fc.constant(''), pieces, fc.string({ maxLength: 4 })),
  repeat: fc.constantFrom(1, 1, 1, 2, 50),
});

const damaged = fc
  .tuple(fc.constantFrom(...files), fc.array(damage, { minLength: 1, maxLength: 6 }))
  .map(([file, changes]) =>
    changes.reduce((text, { place, cut, insert, repeat }) => {
      const at = Math.floor(place * text.length);
      return text.slice(0, at) + insert.repeat(repeat) + text.slice(at + cut);
    }, file),
  );

test('the unmodified corpus files are formatted, except for four invalid ones', () => {
  assert.ok(files.length > 10);
  // Four of the files are invalid because of quoted argument names, a comma between arguments or a duplicate argument.
  assert.equal(files.filter((file) => formatted(file) === undefined).length, 4);
});

test('a corrupted file yields a job or a diagnostic', () => {
  fc.assert(
    fc.property(damaged, (text) => void outcome(text)),
    { numRuns: 250 },
  );
});

test('formatting a corrupted file is idempotent whenever it succeeds', () => {
  fc.assert(
    fc.property(damaged, (text) => {
      const once = formatted(text);
      if (once !== undefined) assert.equal(formatted(once), once);
    }),
    { numRuns: 150 },
  );
});

test('reordered lines yield a job or a diagnostic', () => {
  const swapped = fc.tuple(fc.constantFrom(...files), fc.nat(400), fc.nat(400)).map(([file, a, b]) => {
    const lines = file.split('\n');
    const i = a % lines.length;
    const j = b % lines.length;
    [lines[i], lines[j]] = [lines[j] ?? '', lines[i] ?? ''];
    return lines.join('\n');
  });
  fc.assert(
    fc.property(swapped, (text) => void outcome(text)),
    { numRuns: 150 },
  );
});

test('parsing is deterministic', () => {
  fc.assert(
    fc.property(damaged, (text) => assert.equal(outcome(text), outcome(text))),
    { numRuns: 40 },
  );
});

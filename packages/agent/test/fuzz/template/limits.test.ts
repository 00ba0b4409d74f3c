// SPDX-License-Identifier: MPL-2.0
// Generated hostile templates end with a result or an error that names them, within the time limit, without growing the
// caller's memory, and the evaluator stays usable. `npm run fuzz` runs more of them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError, systemClock } from '#base';
import { EvaluatorPool } from '#template';
import { repetitions } from '#testing';
import { maxRenderedBytes } from '../../../src/template/evaluator/limits.ts';
import { evaluatorEntry, requestOf } from '../../fixtures/template/evaluator.ts';

/** A tenth of the requested inputs, because many templates run until the time limit. */
const numRuns = Math.ceil(
  Number(process.env['SERAI_FUZZ_INPUTS'] ?? repetitions({ quick: 50, full: 100 })) / 10,
);
const seed = process.env['SERAI_FUZZ_SEED'];
const timeoutMs = 1_000;
/** Generous, because a request may include the start of a process on a busy machine. */
const slackMs = 60_000;

const size = fc.constantFrom(3, 40, 5_000, 900_000, 16_000_000);
const start = fc.oneof(
  fc.constantFrom('"x"', 'sprig_list 1', 'sprig_dict "k" 1'),
  size.chain((n) =>
    fc.constantFrom(
      `loop ${n}`,
      `sprig_repeat ${n} "a"`,
      `sprig_randAlpha ${n}`,
      `sprig_until ${n}`,
      `sprig_split "" (sprig_repeat ${n} "x")`,
      `parseJSON (print (sprig_repeat ${n} "[") (sprig_repeat ${n} "]"))`,
    ),
  ),
);
const growth = fc.constantFrom(
  '$a',
  'sprig_list $a $a',
  'sprig_dict "l" $a "r" $a',
  'sprig_set (sprig_dict) "k" $a | sprig_merge (sprig_dict "l" $a)',
  'print $a $a',
  'toJSON (sprig_list $a)',
  'sprig_concat (sprig_list $a) (sprig_list $a)',
  'sprig_deepCopy (sprig_list $a $a)',
  'printf "%q" $a',
);
const use = fc.constantFrom(
  '$a',
  'toJSON $a',
  'toYAML $a',
  'spew_sdump $a',
  'sprig_b32enc (print $a)',
  'sprig_uniq (sprig_list $a (sprig_deepCopy $a))',
  'sprig_has $a (sprig_list (sprig_list $a))',
  'regexMatch "(a*){1,900}b" (print $a)',
  'regexReplaceAll "a*?" "$0$0" (print $a)',
  'nomadVar (print $a)',
  'sockaddr (print $a)',
  'sprig_wrapWith 1 (print $a) (print $a)',
  'template "twice" $a',
);
const hostile = fc
  .tuple(start, fc.constantFrom(0, 20, 40, 5_000), growth, use)
  .map(
    ([first, rounds, next, last]) =>
      '{{ define "twice" }}{{ template "twice" . }}{{ template "twice" . }}{{ end }}' +
      `{{ $a := ${first} }}{{ range loop ${rounds} }}{{ $a = ${next} }}{{ end }}{{ ${last} }}`,
  );

test('hostile templates finish within the limits and leave the evaluator usable', async (t) => {
  const pool = new EvaluatorPool({ entry: evaluatorEntry, timeoutMs }, { clock: systemClock });
  t.after(() => pool.stop());
  const owner = { namespace: 'a', job: 'j', signal: new AbortController().signal };
  const heapBefore = process.memoryUsage().heapUsed;
  const property = fc.asyncProperty(hostile, async (text) => {
    const startMs = systemClock.monotonicMs();
    try {
      assert.ok((await pool.render(requestOf(text), owner)).bytes.length <= maxRenderedBytes);
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      assert.match(error.message, /^template: local\/x:/);
      assert.doesNotMatch(error.message, /internal error/);
      assert.ok(['invalid', 'timeout'].includes(error.code), error.message);
    }
    assert.ok(systemClock.monotonicMs() - startMs < timeoutMs + slackMs);
    assert.ok(process.memoryUsage().heapUsed - heapBefore < 128 * 2 ** 20);
  });
  await fc.assert(property, { numRuns, endOnFailure: true, ...(seed ? { seed: Number(seed) } : {}) });
  // The short time limit may expire on a busy machine.
  const ordinary = () => pool.render(requestOf('{{ add 1 2 }}'), owner);
  const { bytes } = await ordinary().catch(ordinary).catch(ordinary);
  assert.equal(Buffer.from(bytes).toString(), '3');
});

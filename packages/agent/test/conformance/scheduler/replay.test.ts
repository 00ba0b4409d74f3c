// SPDX-License-Identifier: MPL-2.0
// Serai's server against the recorded results of Nomad 1.11.3. After a change to the cases, record them again:
// `npm run conformance scheduler`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { seraiCluster } from './cluster.ts';
import { comparePlans, compareSequences } from './compare.ts';
import { planDifferences, sequenceDifferences } from './known-differences.ts';
import { observers, recorded } from './parts.ts';

const parts = [
  { part: 'plans', compare: comparePlans, known: planDifferences, leastCompared: 600 },
  { part: 'sequences', compare: compareSequences, known: sequenceDifferences, leastCompared: 2_000 },
] as const;

for (const { part, compare, known, leastCompared } of parts)
  test(`generated ${part} have the same results as in Nomad`, { timeout: 600_000 }, async (t) => {
    const { unexplained, explained, compared } = compare(
      recorded(part),
      await observers[part](await seraiCluster(t)),
    );
    assert.deepEqual(
      unexplained,
      [],
      'fix it, or explain it in docs/compatibility.md and known-differences.ts',
    );
    assert.deepEqual(
      known.filter((each) => !explained.has(each)).map(({ row }) => row),
      [],
      'these differences no longer occur',
    );
    assert.ok(compared >= leastCompared, `known differences leave only ${compared} comparisons`);
  });

test('docs/compatibility.md has a row for every explained difference', () => {
  const page = readFileSync(new URL('../../../../../docs/compatibility.md', import.meta.url), 'utf8');
  const rows = [...planDifferences, ...sequenceDifferences].map(({ row }) => row);
  assert.deepEqual(
    rows.filter((row) => !page.includes(`\n| ${row}`)),
    [],
  );
});

test('a task that runs once more than in Nomad fails the comparison', () => {
  const runs = recorded('sequences');
  const [first, ...rest] = runs[0]?.['seed-0'] ?? [];
  const { unexplained } = compareSequences(runs, {
    ...runs[0],
    'seed-0': [{ ...first, runs: '[0]×9' }, ...rest],
  });
  assert.match(unexplained.join('\n'), /^seed-0 \(service: run\): runs: [^\n]*$/);
});

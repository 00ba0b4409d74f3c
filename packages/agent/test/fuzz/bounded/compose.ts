// SPDX-License-Identifier: MPL-2.0
// Compose files whose aliases, merge keys, `extends` and variables refer to each other many times over.

import assert from 'node:assert/strict';
import fc from 'fast-check';
import { AppError } from '#base';
import { maxExpandedSize, readCompose } from '../../../src/compose/read/document.ts';
import { parseEnvFile } from '../../../src/compose/read/env-file.ts';

const shape = fc.record({
  /** How each anchor repeats the previous one. */
  link: fc.constantFrom('list', 'map', 'merge', 'self'),
  levels: fc.constantFrom(0, 1, 2, 8, 40),
  width: fc.constantFrom(1, 2, 30),
  leaf: fc.constantFrom('x', '$V', '${V}${V}${V}', '${U:-${U:-$V$V}}', '$constructor', 'x'.repeat(20_000)),
  /** Number of lines in the env file that double `V`. */
  doublings: fc.constantFrom(0, 0, 10, 18, 40),
  services: fc.constantFrom(1, 15, 300),
  base: fc.constantFrom('first', 'previous', 'next', 'file'),
});
type Shape = typeof shape extends fc.Arbitrary<infer T> ? T : never;

function composeText({ link, levels, width, leaf, services, base }: Shape): string {
  const lines = [`x-0: &a0 { k: "${leaf}" }`];
  for (let i = 1; i <= levels; i++) {
    const aliases = Array.from({ length: width }, () => `*a${link === 'self' ? i : i - 1}`);
    const entries = aliases.map((alias, k) => `k${k}: ${alias}`);
    const list = `[${aliases.join(', ')}]`;
    const value = link === 'map' ? `{ ${entries.join(', ')} }` : link === 'merge' ? `{ <<: ${list} }` : list;
    lines.push(`x-${i}: &a${i} ${value}`);
  }
  lines.push('services:', `  s0: { image: a, labels: *a${levels} }`);
  for (let i = 1; i <= services; i++) {
    const from = {
      first: 's0',
      previous: `s${i - 1}`,
      next: `s${(i % services) + 1}`,
      file: '{ file: f, service: s0 }',
    };
    lines.push(`  s${i}: { extends: ${from[base]}, dns: ["${leaf.slice(0, 30)}"] }`);
  }
  return lines.join('\n');
}

function staysBounded(input: Shape): void {
  const text = composeText(input);
  let reads = 0;
  const readFile = (): string => {
    reads += 1;
    return text;
  };
  let length = 0;
  try {
    const values = parseEnvFile(`V=ab\n${'V=$V$V\n'.repeat(input.doublings)}`, '.env');
    const scope = { values, onMissing: () => {} };
    const file = readCompose({ text, filename: 'c.yaml', scope, profiles: [], readFile });
    // `services` shares its objects with `allServices`.
    length = JSON.stringify({ ...file, services: undefined }).length;
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
  }
  assert.ok(length <= maxExpandedSize, `the result has ${length} characters`);
  assert.ok(reads <= 1, `the extended file was read ${reads} times`);
}

export async function check(options: Pick<fc.Parameters, 'seed' | 'numRuns'>): Promise<void> {
  fc.assert(fc.property(shape, staysBounded), options);
}
